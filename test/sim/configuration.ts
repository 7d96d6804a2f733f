// The configuration of a simulated cluster: primitives, a group, a clone, a promotable clone, constraints and a fence
// device. It also has registers, to which operators write numbered values, so that a lost or reapplied change is
// detected.

import { childNamed, childrenNamed, type Element, element } from "../../runtime/kernel/cib/element.ts";
import type { CibPath } from "../../runtime/kernel/messages.ts";
import { UNFENCED } from "../../runtime/model/cib/unfenced-mode.ts";
import { ARBITER } from "../../runtime/services/controller/voters.ts";
import type { Random } from "../../runtime/sim/random.ts";
import type { Dials } from "./dials.ts";
import { operation, pairs } from "./elements.ts";
import { remoteSections } from "./remote/configuration.ts";
import { ANCHOR, GUEST_MACHINE, nodesWithResidents, residentOf } from "./remote/dials.ts";
import { agentsFor, PROMOTABLE, parametersElement } from "./resources/definitions.ts";

/** A node of the cluster. */
export interface NodeName {
  readonly id: number;
  readonly name: string;
}

export const FENCE_DEVICE = "power";
/** Registers that operators write. */
export const REGISTERS = 4;
/**
 * The first registers are properties that Systole knows not to affect plans. A change of the others causes a new plan.
 */
const REGISTERS_WITHOUT_PLAN = 2;

/** The set of properties that the cluster writes. */
const CLUSTER_PROPERTY_SET = "systole-cluster";

export const CLONED = "cache";
export const CLONE = "cache-everywhere";
export const PROMOTABLE_CLONE = "database-everywhere";
export const GROUP = "shop";
export const GROUP_MEMBERS = ["catalogue", "basket"] as const;

export function primitiveNames(dials: Dials): string[] {
  return Array.from({ length: dials.primitives }, (_, index) => `service${index + 1}`);
}

/** Resources that may be active on at most one node. */
export function singleResources(dials: Dials): string[] {
  const { remotes } = dials;
  const ofRemotes = remotes === undefined ? [] : [ANCHOR, ...(remotes.hasGuest ? [GUEST_MACHINE] : [])];
  return [...primitiveNames(dials), ...GROUP_MEMBERS, ...ofRemotes, ...nodesWithResidents(remotes).map(residentOf)];
}

function primitive(
  id: string,
  random: Random,
  operations: readonly Element[],
  meta: Readonly<Record<string, string>> = {},
): Element {
  const children = [element("operations", {}, operations), parametersElement(id, 1)];
  if (Object.keys(meta).length > 0) children.unshift(pairs("meta_attributes", `${id}-meta`, meta));
  return element("primitive", { id, ...random.fork(id).pick(agentsFor(id)) }, children);
}

function monitored(
  id: string,
  random: Random,
  monitorSeconds: number,
  meta: Readonly<Record<string, string>> = {},
): Element {
  const operations = [
    operation(id, "monitor", monitorSeconds, "5s"),
    operation(id, "start", 0, "10s"),
    operation(id, "stop", 0, "10s"),
  ];
  return primitive(id, random, operations, meta);
}

/** The initial document of a cluster: its nodes, and no resources. */
export function foundingCib(nodes: readonly NodeName[], register: string | undefined): Element {
  const configuration = element("configuration", {}, [
    element("crm_config", {}, arbiterVote(register)),
    nodesElement(nodes),
    element("resources"),
    element("constraints"),
  ]);
  return element("cib", { admin_epoch: "0", epoch: "1", num_updates: "0", "validate-with": "pacemaker-3.9" }, [
    configuration,
    element("status"),
  ]);
}

/** The committed vote of the arbiter with this register. */
function arbiterVote(register: string | undefined): Element[] {
  return register === undefined ? [] : [pairs("cluster_property_set", CLUSTER_PROPERTY_SET, { [ARBITER]: register })];
}

function nodesElement(nodes: readonly NodeName[], remotes: readonly Element[] = []): Element {
  const list = nodes.map(({ id, name }) => element("node", { id: `${id}`, uname: name }));
  return element("nodes", {}, [...list, ...remotes]);
}

export const REGISTER_SET = "registers";

/** The registers, as a path; the operators' changes put nvpairs here. */
export const REGISTER_PATH: CibPath = [
  { name: "configuration" },
  { name: "crm_config" },
  { name: "cluster_property_set", id: REGISTER_SET },
];

/** A register with a value. */
export function registerElement(register: number, value: number): Element {
  const prefix = register < REGISTERS_WITHOUT_PLAN ? "systole-" : "";
  return element("nvpair", { id: `register-${register}`, name: `${prefix}register-${register}`, value: `${value}` });
}

/** The registers' values in a CIB; 0 where one was never written. */
export function readRegisters(cib: Element): number[] {
  let at: Element | undefined = cib;
  for (const step of REGISTER_PATH) {
    at = at?.children.find(
      (child) => child.name === step.name && (step.id === undefined || child.attributes["id"] === step.id),
    );
  }
  const values = new Array<number>(REGISTERS).fill(0);
  for (const child of at?.children ?? []) {
    const index = Number(child.attributes["id"]?.slice("register-".length));
    if (index >= 0 && index < REGISTERS) values[index] = Number(child.attributes["value"]);
  }
  return values;
}

/** The properties that the cluster maintains itself: the voters. A replacement of the configuration must keep them. */
export function clusterManagedProperties(cib: Element): readonly Element[] {
  const options = childNamed(childNamed(cib, "configuration"), "crm_config");
  return childrenNamed(options, "cluster_property_set").filter((set) => set.attributes["id"] === CLUSTER_PROPERTY_SET);
}

/** The first configuration that the operator applies, including the `kept` properties. */
export function fullConfiguration(
  dials: Dials,
  nodes: readonly NodeName[],
  random: Random,
  kept: readonly Element[],
): Element {
  const { fencing } = dials.setup;
  const options = pairs("cluster_property_set", "options", {
    ...(fencing === "none" ? { [UNFENCED]: "force" } : { "stonith-enabled": "true" }),
    "stonith-action": dials.stonithAction,
    "no-quorum-policy": dials.noQuorumPolicy,
    "cluster-recheck-interval": "60s",
    "enable-startup-probes": `${dials.startupProbes}`,
  });
  const services = primitiveNames(dials).map((id) =>
    monitored(id, random, random.pick([3, 5, 10]), {
      ...(random.chance(0.5) ? { "resource-stickiness": `${random.pick([1, 100])}` } : {}),
      ...(random.chance(0.3) ? { "migration-threshold": "3", "failure-timeout": "30s" } : {}),
      ...(random.chance(0.3) ? { priority: `${random.integer(1, 10)}` } : {}),
    }),
  );
  const promotable = element("clone", { id: PROMOTABLE_CLONE }, [
    pairs("meta_attributes", `${PROMOTABLE_CLONE}-meta`, { promotable: "true" }),
    primitive(PROMOTABLE, random, [
      operation(PROMOTABLE, "monitor", 10, "5s", "Unpromoted"),
      operation(PROMOTABLE, "monitor", 7, "5s", "Promoted"),
    ]),
  ]);
  const resources = [
    fenceDevice(dials),
    ...services,
    element(
      "group",
      { id: GROUP },
      GROUP_MEMBERS.map((id) => monitored(id, random, 10)),
    ),
    element("clone", { id: CLONE }, [monitored(CLONED, random, 10)]),
    promotable,
  ];
  const attracted = { plain: [...primitiveNames(dials), GROUP], promotable: PROMOTABLE_CLONE };
  const members = nodes.map(({ name }) => name);
  const remote = dials.remotes && remoteSections(dials.remotes, members, attracted, random.fork("remotes"));
  const isWanted = ({ attributes }: Element) => !Object.values(attributes).some((id) => dials.omitted?.includes(id));
  const allConstraints = [...constraints(dials, nodes, random), ...(remote?.constraints ?? [])];
  return element("configuration", {}, [
    element("crm_config", {}, [options, element("cluster_property_set", { id: REGISTER_SET }), ...kept]),
    nodesElement(nodes, remote?.nodes),
    element("resources", {}, [...resources, ...(remote?.resources ?? [])].filter(isWanted)),
    element("constraints", {}, allConstraints.filter(isWanted)),
    ...(dials.alerts === undefined ? [] : [alerts()]),
  ]);
}

const DEVICE_TYPES = {
  // The unfenced mode accepts a device, and does not use it.
  none: "systole:dummy",
  power: "systole:dummy",
  watchdog: "systole:watchdog",
  sharedDisk: "systole:watchdog",
  storage: "fence_scsi",
} as const;

/** It has no list of hosts, so it serves nodes that are added later, too. */
export function fenceDevice({ setup: { fencing } }: Dials): Element {
  return element("primitive", { id: FENCE_DEVICE, class: "stonith", type: DEVICE_TYPES[fencing] }, [
    pairs("meta_attributes", `${FENCE_DEVICE}-meta`, fencing === "storage" ? { provides: "unfencing" } : {}),
    pairs("instance_attributes", `${FENCE_DEVICE}-parameters`, fencing === "sharedDisk" ? { disk: "/dev/shared" } : {}),
    element("operations", {}, [operation(FENCE_DEVICE, "monitor", 60, "20s")]),
  ]);
}

/** One recipient for all alerts, and one for node and fencing alerts. */
function alerts(): Element {
  const recipient = (id: string) => element("recipient", { id, value: "http://192.0.2.1/alerts" });
  const everything = ["select_nodes", "select_fencing", "select_resources", "select_attributes"];
  const some = everything.slice(0, 2);
  const list = [everything, some].map((selected, index) => {
    const select = element(
      "select",
      {},
      selected.map((name) => element(name)),
    );
    const id = `alert-${index + 1}`;
    return element("alert", { id, path: "systole:webhook" }, [select, recipient(`${id}-recipient`)]);
  });
  return element("alerts", {}, list);
}

function constraints(dials: Dials, nodes: readonly NodeName[], random: Random): Element[] {
  const names = primitiveNames(dials);
  const list: Element[] = [];
  const [first = "", second = "", third = ""] = names;
  list.push(
    element("rsc_location", {
      id: "where-1",
      rsc: first,
      node: random.pick(nodes).name,
      score: `${random.pick([50, 200])}`,
    }),
  );
  for (const { id, name } of random.fork("bans").shuffled(nodes).slice(0, dials.devices.bannedNodes)) {
    list.push(element("rsc_location", { id: `banned-${id}`, rsc: FENCE_DEVICE, node: name, score: "-INFINITY" }));
  }
  // No simulated agent sets a promotion score, so the constraints do.
  for (const { id, name } of nodes) {
    list.push(
      element("rsc_location", {
        id: `promoted-${id}`,
        rsc: PROMOTABLE_CLONE,
        role: "Promoted",
        node: name,
        score: `${random.integer(1, 100)}`,
      }),
    );
  }
  if (random.chance(0.5)) {
    list.push(element("rsc_colocation", { id: "with-1", rsc: second, "with-rsc": third, score: "INFINITY" }));
  }
  if (random.chance(0.5)) {
    // biome-ignore lint/suspicious/noThenProperty: the attribute's name in Pacemaker
    list.push(element("rsc_order", { id: "order-1", first: third, then: second, kind: "Mandatory" }));
  }
  if (random.chance(0.5)) {
    list.push(
      element("rsc_colocation", {
        id: "with-2",
        rsc: GROUP,
        "with-rsc": PROMOTABLE_CLONE,
        "with-rsc-role": "Promoted",
        score: "INFINITY",
      }),
      element("rsc_order", {
        id: "order-2",
        first: PROMOTABLE_CLONE,
        "first-action": "promote",
        // biome-ignore lint/suspicious/noThenProperty: the attribute's name in Pacemaker
        then: GROUP,
        "then-action": "start",
      }),
    );
  }
  return list;
}
