// Candidate changes of resource and cluster options, one for each option.

import { childrenNamed, type Element, element } from "../../../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../../../kernel/messages.ts";
import { commandLine } from "../../../../model/command-line.ts";
import { propertyEdits } from "../../../../model/edits/cluster.ts";
import { defaultsTarget, metaTarget } from "../../../../model/edits/meta.ts";
import { deleteOption, type OptionTarget, readOption, setOption } from "../../../../model/edits/options.ts";
import { type AnyNode, type ResourcePlace, stepTo } from "../../../../model/edits/plan.ts";
import { startEdits } from "../../../../model/edits/resource.ts";
import { isTrue } from "../../../../model/values/text.ts";
import { type Candidate, offer, type Proposal, withWeight } from "./candidate.ts";
import type { Neighbour } from "./neighbours.ts";

/** Meta attributes that can keep a resource off a node, or pin it to another. */
const BLOCKING_OPTIONS = [
  "is-managed",
  "maintenance",
  "clone-max",
  "clone-node-max",
  "resource-stickiness",
  "multiple-active",
];

/** The resource and its ancestors, with their paths. */
function layers(place: ResourcePlace): { readonly element: Element; readonly path: CibPath }[] {
  const outer = place.parents.map((parent, i) => ({
    element: parent,
    path: place.path.slice(0, place.path.length - place.parents.length + i),
  }));
  return [{ element: place.element, path: place.path }, ...outer];
}

export function resourceOptions(cib: Element, neighbour: Neighbour): Proposal[] {
  const list: Proposal[] = [];
  for (const { element: part, path } of layers(neighbour.place)) {
    const id = part.attributes["id"] ?? "";
    const home = metaTarget({ element: part, path });
    const role = readOption(home, "target-role")?.toLowerCase();
    if (role === undefined || role === "stopped") {
      const started = startEdits(cib, id);
      const edits = "refused" in started ? deleteOption(home, "target-role") : started.edits;
      if (edits.length > 0) {
        list.push({ edits, text: `let ${id} run (target-role)`, command: commandLine("resource", "start", id) });
      }
    }
    for (const option of BLOCKING_OPTIONS) {
      const value = readOption(home, option);
      if (value === undefined) continue;
      const command = commandLine("resource", "update", id, "--meta", `${option}=`);
      list.push({ edits: deleteOption(home, option), text: `delete ${option}=${value} of ${id}`, command });
    }
  }
  return list;
}

/** Proposals to raise the instance limits of an enclosing clone or bundle. */
export function instanceLimitOptions(cib: Element, neighbour: Neighbour): Proposal[] {
  return layers(neighbour.place).flatMap(({ element: part, path }) => moreInstances(cib, part, path));
}

function moreInstances(cib: Element, part: Element, path: CibPath): Proposal[] {
  const id = part.attributes["id"] ?? "";
  if (part.name === "bundle") {
    const engine = part.children.find((child) => child.attributes["replicas"] !== undefined);
    if (engine === undefined) return [];
    const replicas = String(Number(engine.attributes["replicas"]) + 1);
    const edit: CibEdit = { edit: "set", path: [...path, stepTo(engine)], attributes: { replicas } };
    return [{ edits: [edit], text: `raise the replicas of ${id} to ${replicas}`, widens: true }];
  }
  if (part.name !== "clone" && part.name !== "master") return [];
  const home = metaTarget({ element: part, path });
  // Anonymous instances cannot share a node.
  const unique = isTrue(readOption(home, "globally-unique"));
  return ["clone-max", ...(unique ? ["clone-node-max"] : [])].flatMap((option): Proposal[] => {
    const now = readOption(home, option);
    if (now === undefined && option === "clone-max") return [];
    return raised(cib, home, id, option).map((proposal) => ({ ...proposal, widens: true }));
  });
}

function raised(cib: Element, home: OptionTarget, id: string, option: string): Proposal[] {
  const more = Number(readOption(home, option) ?? 1) + 1;
  if (Number.isNaN(more)) return [];
  const command = commandLine("resource", "update", id, "--meta", `${option}=${more}`);
  return [{ edits: setOption(cib, home, option, String(more)), text: `raise ${option} of ${id} to ${more}`, command }];
}

/** Proposals to delete a target-role that prevents promotion. */
export function promotedRole(neighbour: Neighbour): Proposal[] {
  return layers(neighbour.place).flatMap(({ element: part, path }): Proposal[] => {
    const id = part.attributes["id"] ?? "";
    const home = metaTarget({ element: part, path });
    const role = readOption(home, "target-role");
    if (role === undefined || ["started", "promoted"].includes(role.toLowerCase())) return [];
    const command = commandLine("resource", "update", id, "--meta", "target-role=");
    return [{ edits: deleteOption(home, "target-role"), text: `delete target-role=${role} of ${id}`, command }];
  });
}

/** Proposals to allow more promoted instances, which not every service tolerates. */
export function morePromoted(cib: Element, neighbour: Neighbour): Proposal[] {
  const list: Proposal[] = [];
  for (const { element: part, path } of layers(neighbour.place)) {
    const id = part.attributes["id"] ?? "";
    const home = metaTarget({ element: part, path });
    if (part.name === "bundle") {
      const engine = part.children.find((child) => child.attributes["replicas"] !== undefined);
      const name = engine?.attributes["masters"] === undefined ? "promoted-max" : "masters";
      const most = String(Number(engine?.attributes[name] ?? 0) + 1);
      if (engine === undefined) continue;
      const edit: CibEdit = { edit: "set", path: [...path, stepTo(engine)], attributes: { [name]: most } };
      list.push({ edits: [edit], text: `raise ${name} of ${id} to ${most}` });
    }
    if (part.name !== "clone" && part.name !== "master") continue;
    for (const [option, old] of [
      ["promoted-max", "master-max"],
      ["promoted-node-max", "master-node-max"],
    ] as const) {
      list.push(...raised(cib, home, id, readOption(home, old) === undefined ? option : old));
    }
  }
  return list;
}

export function defaultOptions(cib: Element): Proposal[] {
  const home = defaultsTarget(cib);
  return ["target-role", ...BLOCKING_OPTIONS].flatMap((option): Proposal[] => {
    const value = readOption(home, option);
    if (value === undefined) return [];
    const command = commandLine("defaults", "delete", option);
    const text = `delete the default ${option}=${value} of all resources`;
    return [{ edits: deleteOption(home, option), text, command }];
  });
}

/** Proposals to raise a node's capacity by what the resource and its neighbours need. */
export function capacities(neighbours: readonly Neighbour[], node: AnyNode): Proposal[] {
  const { element: entry } = node;
  if (entry === undefined) return [];
  const needed = new Map<string, number>();
  const add = (part: Element): void => {
    for (const set of childrenNamed(part, "utilization")) {
      for (const { attributes } of childrenNamed(set, "nvpair")) {
        const name = attributes["name"] ?? "";
        needed.set(name, (needed.get(name) ?? 0) + (Number.parseInt(attributes["value"] ?? "0", 10) || 0));
      }
    }
    part.children.forEach(add);
  };
  for (const { place } of neighbours) add(place.element);
  const path = [{ name: "configuration" }, { name: "nodes" }, stepTo(entry)];
  return [...needed].flatMap(([name, amount]): Proposal[] => {
    const sets = childrenNamed(entry, "utilization");
    const pairs = sets.flatMap((set) => childrenNamed(set, "nvpair").map((pair) => ({ set, pair })));
    const found = pairs.find(({ pair }) => pair.attributes["name"] === name);
    const now = Number.parseInt(found?.pair.attributes["value"] ?? "0", 10) || 0;
    const value = String(now + amount);
    const text = `raise the capacity ${name} of ${node.name} from ${now} to ${value}, if the machine has that much`;
    const command = commandLine("attribute", "set", node.name, name, value, "--utilization");
    if (found !== undefined) {
      const edit: CibEdit = {
        edit: "set",
        path: [...path, stepTo(found.set), stepTo(found.pair)],
        attributes: { value },
      };
      return [{ edits: [edit], text, command }];
    }
    const pair = element("nvpair", { id: `nodes-${node.id}-utilization-${name}`, name, value });
    const [set] = sets;
    const newElement = element("utilization", { id: `nodes-${node.id}-utilization` }, [pair]);
    const edit: CibEdit =
      set === undefined
        ? { edit: "put", parent: path, element: newElement }
        : { edit: "put", parent: [...path, stepTo(set)], element: pair };
    return [{ edits: [edit], text, command }];
  });
}

/** Properties that can freeze or stop all resources. */
const TEMPORARY = ["maintenance-mode", "stop-all-resources", "is-managed-default"];
const PERMANENT = ["node-health-strategy", "shutdown-lock", "symmetric-cluster"];
/** Without these, nodes are overcommitted or resources run twice. */
const PROTECTIVE = ["placement-strategy", "no-quorum-policy"];

/** Proposals to delete cluster properties, the riskiest last. Disabling fencing is never proposed. */
export function clusterOptions(cib: Element): Candidate[] {
  const deleted = (names: readonly string[]): Proposal[] => {
    const list: Proposal[] = [];
    for (const name of names) {
      // Properties that other tools wrote are included, if they are known here.
      const command = commandLine("property", "delete", name);
      offer(list, propertyEdits(cib, name, undefined, true), `delete the property ${name}`, command);
    }
    return list;
  };
  return [
    ...withWeight(2, deleted(TEMPORARY)),
    ...withWeight(6, deleted(PERMANENT)),
    ...withWeight(20, deleted(PROTECTIVE)),
  ];
}
