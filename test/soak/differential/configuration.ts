// The random initial configuration of a sequence. All scores differ, so that no placement depends on a tie-break.

import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import type { Random } from "../../../runtime/sim/random.ts";

export const NODES = ["n1", "n2", "n3"] as const;

/** Long enough for an overloaded machine. No operation is meant to time out. */
const TIMEOUT = "120s";

/**
 * Above every other score. Otherwise Pacemaker 2.1.5 swaps the instances of a clone between nodes for no reason, which
 * 3.0.2 does not.
 */
const STICKY = { "resource-stickiness": "100000" };

type Values = Readonly<Record<string, string | undefined>>;

/** A top-level resource. */
export interface Service {
  readonly id: string;
  readonly primitives: readonly string[];
  readonly isClone: boolean;
}

export interface Configuration {
  readonly services: readonly Service[];
  /** The sections of the CIB's configuration, except the nodes. */
  readonly sections: readonly Element[];
}

function pairs(name: string, id: string, values: Values): Element {
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  return element(
    name,
    { id },
    given.map(([key, value]) => element("nvpair", { id: `${id}-${key}`, name: key, value })),
  );
}

const meta = (id: string, values: Values): Element => pairs("meta_attributes", `${id}-meta`, values);

function primitive(random: Random, id: string, more: { scores?: string; migrates?: boolean } = {}): Element {
  const monitor = (interval: string, values: Values) =>
    element("op", { id: `${id}-monitor-${interval}`, name: "monitor", interval, timeout: TIMEOUT, ...values });
  const monitors =
    more.scores === undefined
      ? [monitor("2s", { "on-fail": random.chance(0.2) ? random.pick(["stop", "ignore"]) : undefined })]
      : [
          monitor("2s", { role: "Unpromoted" }),
          monitor("1s", { role: "Promoted", "on-fail": random.chance(0.25) ? "demote" : undefined }),
        ];
  return element("primitive", { id, class: "ocf", provider: "lab", type: "recorder" }, [
    pairs("instance_attributes", `${id}-parameters`, { fixed: "0", tunable: "0", scores: more.scores }),
    meta(id, {
      "migration-threshold": sometimes(random, 0.5, random.pick(["1", "2"])),
      "allow-migrate": more.migrates === true ? "true" : undefined,
    }),
    element("operations", {}, monitors),
  ]);
}

const sometimes = (random: Random, probability: number, value: string) =>
  random.chance(probability) ? value : undefined;

function group(random: Random, id: string, members: readonly string[]): Element {
  return element(
    "group",
    { id },
    members.map((member) => primitive(random, member)),
  );
}

const RESOURCES = {
  vm: (random: Random) => primitive(random, "vm", { migrates: random.chance(0.4) }),
  web: (random: Random) => group(random, "web", ["disk", "ip", "app"].slice(0, random.integer(2, 3))),
  "base-clone": (random: Random) =>
    element("clone", { id: "base-clone" }, [
      random.chance(0.25) ? group(random, "base", ["lock", "store"]) : primitive(random, "base"),
      meta("base-clone", {
        ...STICKY,
        "clone-max": sometimes(random, 0.3, "2"),
        notify: sometimes(random, 0.4, "true"),
        interleave: sometimes(random, 0.5, "true"),
      }),
    ]),
  "db-clone": (random: Random) => {
    const scores = random.shuffled(NODES).map((node, rank) => `${node}=${(rank + 1) * 10_000}`);
    return element("clone", { id: "db-clone" }, [
      primitive(random, "db", { scores: scores.join(",") }),
      meta("db-clone", { ...STICKY, promotable: "true", notify: "true", "clone-max": sometimes(random, 0.1, "2") }),
    ]);
  },
};

function primitivesOf(resource: Element): string[] {
  return resource.name === "primitive" ? [resource.attributes["id"] ?? ""] : resource.children.flatMap(primitivesOf);
}

/** Each resource has its own factor, so that sums over colocated resources differ too. */
function locations(random: Random, id: string, factor: number): Element[] {
  return random
    .shuffled(NODES)
    .map((node, rank) =>
      element("rsc_location", { id: `${id}-on-${node}`, rsc: id, node, score: `${(rank + 1) * factor}` }),
    );
}

function relations(random: Random, ids: readonly string[]): Element[] {
  const drawn = (first: string, second: string, probability: number) =>
    random.chance(probability) && ids.includes(first) && ids.includes(second);
  const colocation = (rsc: string, other: string, values: Values = {}) =>
    element("rsc_colocation", { id: `${rsc}-with-${other}`, rsc, "with-rsc": other, score: "INFINITY", ...values });
  const order = (first: string, second: string, values: Values = {}) =>
    // biome-ignore lint/suspicious/noThenProperty: the attribute has this name in the CIB
    element("rsc_order", { id: `${second}-after-${first}`, first, then: second, ...values });
  const found: Element[] = [];
  if (drawn("web", "db-clone", 0.6))
    found.push(
      colocation("web", "db-clone", { "with-rsc-role": "Promoted" }),
      order("db-clone", "web", { "first-action": "promote", "then-action": "start" }),
    );
  if (drawn("vm", "base-clone", 0.5)) found.push(colocation("vm", "base-clone"), order("base-clone", "vm"));
  else if (drawn("vm", "web", 0.5))
    found.push(colocation("vm", "web", { score: random.pick(["INFINITY", "-INFINITY"]) }), order("web", "vm"));
  return found;
}

export function drawConfiguration(random: Random): Configuration {
  const all = Object.values(RESOURCES).map((draw) => draw(random));
  const omitted = random.shuffled(all).slice(0, random.integer(0, 2));
  const resources = all.filter((resource) => !omitted.includes(resource));
  const services = resources.map((resource) => ({
    id: resource.attributes["id"] ?? "",
    primitives: primitivesOf(resource),
    isClone: resource.name === "clone",
  }));
  const ids = services.map(({ id }) => id);
  const device = element("primitive", { id: "power", class: "stonith", type: "fence_recorder" }, [
    pairs("instance_attributes", "power-parameters", { pcmk_host_list: NODES.join(",") }),
  ]);
  const properties = {
    "stonith-action": "off",
    "stonith-timeout": TIMEOUT,
    "start-failure-is-fatal": sometimes(random, 0.25, "false"),
    // On a busy machine Pacemaker would otherwise run one action at a time.
    "load-threshold": "10000%",
    "node-action-limit": "20",
  };
  const sections = [
    element("crm_config", {}, [pairs("cluster_property_set", "cib-bootstrap-options", properties)]),
    element("resources", {}, [device, ...resources]),
    element("constraints", {}, [
      ...["power", ...ids].flatMap((id, index) => locations(random, id, 3 ** (index + 1))),
      ...relations(random, ids),
    ]),
    element("rsc_defaults", {}, [
      meta("resource-defaults", { "resource-stickiness": random.pick(["0", "1", "2000"]) }),
    ]),
    element("op_defaults", {}, [meta("operation-defaults", { timeout: TIMEOUT })]),
  ];
  return { services, sections };
}
