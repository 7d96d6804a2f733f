// Lists the CIB changes that might bring a resource to a node, least invasive first. The search in smallest-change.ts tests which of them help.

import { childNamed, childrenNamed, type Element, element } from "../../../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../../../kernel/messages.ts";
import { baseId, primitiveIds } from "../../../../model/cib/resources.ts";
import { CONSTRAINTS, configSection } from "../../../../model/cib/sections.ts";
import { commandLine } from "../../../../model/command-line.ts";
import { maintenanceEdits, onlineEdits, standbyEdits } from "../../../../model/edits/cluster.ts";
import { clearEdits, moveEdits } from "../../../../model/edits/move.ts";
import { type AnyNode, findAnyNode, stepTo } from "../../../../model/edits/plan.ts";
import { stopEdits } from "../../../../model/edits/resource.ts";
import { isTrue } from "../../../../model/values/text.ts";
import { type Candidate, offer, type Proposal, withWeight } from "./candidate.ts";
import {
  capacities,
  clusterOptions,
  defaultOptions,
  instanceLimitOptions,
  morePromoted,
  promotedRole,
  resourceOptions,
} from "./candidates-options.ts";
import { type Goal, isPromotable } from "./goal.ts";
import { type Neighbour, neighboursOf, referencedIds } from "./neighbours.ts";

/** Bounds the failed resources considered as the cause of an on-fail=standby. */
const MAX_FAILED = 4;

export function candidatesFor(
  cib: Element,
  neighbours: readonly Neighbour[],
  nodeName: string,
  goal: Goal,
): Candidate[] {
  const node = findAnyNode(cib, nodeName);
  const [own] = neighbours;
  if ("refused" in node || own === undefined) return [];
  if (goal === "absent") return against(cib, own, node);
  const state = nodeState(cib, node.id);
  const promoted = goal === "promoted";
  const [moves, others] = locations(cib, neighbours, node);
  // A remote node is named after its connection, and is online when that runs.
  const connection = neighboursOf(cib, node.name).slice(0, 1);
  const beside = neighbours.slice(1);
  return [
    ...withWeight(
      1,
      neighbours.flatMap((each) => clearFailures(each, node, state)),
    ),
    ...withWeight(1, nodeStates(cib, node, state)),
    ...(promoted ? withWeight(1, preference(cib, own, node, true)) : []),
    ...withWeight(1, preference(cib, own, node, false)),
    ...withWeight(1, moves),
    ...withWeight(1, promoted ? promotedRole(own) : leaving(cib, own, node)),
    ...withWeight(
      2,
      beside.filter((each) => isPromotable(cib, each.id)).flatMap((each) => preference(cib, each, node, true)),
    ),
    ...withWeight(
      2,
      beside.flatMap((each) => preference(cib, each, node, false)),
    ),
    ...withWeight(2, tickets(cib, neighbours)),
    ...withWeight(
      2,
      [...neighbours, ...connection].flatMap((each) => resourceOptions(cib, each)),
    ),
    ...withWeight(
      2,
      neighbours.flatMap((each) => clearHistory(each, node, state)),
    ),
    ...withWeight(
      2,
      neighbours.flatMap((each) => unblock(cib, each)),
    ),
    ...withWeight(
      2,
      beside.flatMap((each) => (isPromotable(cib, each.id) ? promotedRole(each) : [])),
    ),
    ...withWeight(2, failStandby(neighbours, node, state)),
    ...withWeight(2, joining(node, state)),
    ...withWeight(3, others),
    ...withWeight(4, defaultOptions(cib)),
    ...withWeight(4, relations(cib, neighbours)),
    ...withWeight(
      6,
      neighbours.flatMap((each) => instanceLimitOptions(cib, each)),
    ),
    ...withWeight(8, promoted ? morePromoted(cib, own) : []),
    ...clusterOptions(cib),
    ...withWeight(14, capacities(neighbours, node)),
  ];
}

/** Candidates that take a resource off a node. */
function against(cib: Element, own: Neighbour, node: AnyNode): Candidate[] {
  const list: Proposal[] = [];
  const { id, movable } = own;
  const text = `ban ${movable} from ${node.name}`;
  offer(
    list,
    moveEdits(cib, movable, { from: node.name }),
    text,
    commandLine("resource", "move", movable, "--from", node.name),
  );
  const stop: Proposal[] = [];
  offer(stop, stopEdits(cib, id), `stop ${id} (target-role)`, commandLine("resource", "stop", id));
  const standby: Proposal[] = [];
  offer(standby, standbyEdits(cib, node.name), `put ${node.name} in standby`, commandLine("standby", node.name));
  return [
    ...withWeight(1, list),
    ...withWeight(3, stop),
    ...withWeight(3, standby),
    ...withWeight(4, resourceOptions(cib, own)),
    ...withWeight(6, instanceLimitOptions(cib, own)),
    ...clusterOptions(cib),
  ];
}

/** Bans the current node, for a resource that is pinned too strongly for a preference to move it. */
function leaving(cib: Element, { movable }: Neighbour, node: AnyNode): Proposal[] {
  const moved = moveEdits(cib, movable, {});
  if ("refused" in moved) return [];
  const [from] = moved.edits.flatMap((edit) => (edit.edit === "put" ? (edit.element.attributes["node"] ?? []) : []));
  if (from === undefined || from === node.name) return [];
  const command = commandLine("resource", "move", movable, "--from", from);
  return [{ edits: moved.edits, text: `ban ${movable} from ${from}`, command, instead: moveOf(movable) }];
}

/** Another resource's failure with on-fail=standby bans the node for as long as it is in the history. */
function failStandby(neighbours: readonly Neighbour[], node: AnyNode, state: Element | undefined): Proposal[] {
  const known = neighbours.flatMap(primitivesOf);
  return historyOf(state)
    .filter(({ entry }) => !isOf(entry.attributes["id"] ?? "", known))
    .filter(({ entry }) => entry.children.some(({ attributes }) => isFailure(attributes["rc-code"])))
    .map(({ entry, path }) => {
      const id = entry.attributes["id"] ?? "";
      const text = `clear the history of ${id} on ${node.name}`;
      const edits: CibEdit[] = [{ edit: "delete", path: [...statePath(node), ...path] }];
      return { edits, text, command: commandLine("resource", "cleanup", id, "--node", node.name) };
    })
    .slice(0, MAX_FAILED);
}

/** A node's resource histories, with their paths below <node_state>. */
function historyOf(state: Element | undefined): { readonly entry: Element; readonly path: CibPath }[] {
  return childrenNamed(state, "lrm").flatMap((lrm) =>
    childrenNamed(lrm, "lrm_resources").flatMap((section) =>
      childrenNamed(section, "lrm_resource").map((entry) => ({
        entry,
        path: [stepTo(lrm), { name: "lrm_resources" }, stepTo(entry)],
      })),
    ),
  );
}

function nodeState(cib: Element, id: string): Element | undefined {
  return childrenNamed(childNamed(cib, "status"), "node_state").find((state) => state.attributes["id"] === id);
}

function statePath(node: AnyNode): CibPath {
  return [{ name: "status" }, { name: "node_state", id: node.id }];
}

function transientPairs(
  node: AnyNode,
  state: Element | undefined,
): { readonly pair: Element; readonly path: CibPath }[] {
  return childrenNamed(state, "transient_attributes").flatMap((attributes) =>
    childrenNamed(attributes, "instance_attributes").flatMap((set) =>
      childrenNamed(set, "nvpair").map((pair) => ({
        pair,
        path: [...statePath(node), stepTo(attributes), stepTo(set), stepTo(pair)],
      })),
    ),
  );
}

function primitivesOf(neighbour: Neighbour): string[] {
  return primitiveIds(neighbour.place.element);
}

function isOf(id: string, primitives: readonly string[]): boolean {
  return primitives.includes(id) || primitives.includes(baseId(id));
}

function failCounts(node: AnyNode, state: Element | undefined, primitives: readonly string[]): CibEdit[] {
  return transientPairs(node, state).flatMap(({ pair, path }): CibEdit[] => {
    const match = /^fail-count-([^#]+)/.exec(pair.attributes["name"] ?? "");
    return match?.[1] !== undefined && isOf(match[1], primitives) ? [{ edit: "delete", path }] : [];
  });
}

function clearFailures(neighbour: Neighbour, node: AnyNode, state: Element | undefined): Proposal[] {
  const edits = failCounts(node, state, primitivesOf(neighbour));
  if (edits.length === 0) return [];
  const text = `clear the fail-count of ${neighbour.id} on ${node.name}`;
  return [{ edits, text, command: commandLine("resource", "cleanup", neighbour.id, "--node", node.name) }];
}

/** A hard failure remains in the history. */
function clearHistory(neighbour: Neighbour, node: AnyNode, state: Element | undefined): Proposal[] {
  const primitives = primitivesOf(neighbour);
  const edits = historyOf(state)
    .filter(({ entry }) => isOf(entry.attributes["id"] ?? "", primitives))
    .map(({ path }): CibEdit => ({ edit: "delete", path: [...statePath(node), ...path] }));
  if (edits.length === 0) return [];
  const text = `correct what failed on ${node.name}, then clear the history of ${neighbour.id} there`;
  return [{ edits, text, command: commandLine("resource", "cleanup", neighbour.id, "--node", node.name) }];
}

/** A failed stop blocks the resource, on whichever node it happened. It probably still runs there. */
function unblock(cib: Element, neighbour: Neighbour): Proposal[] {
  const primitives = primitivesOf(neighbour);
  const states = childrenNamed(childNamed(cib, "status"), "node_state");
  return states.flatMap((state): Proposal[] => {
    const { id = "", uname: name = id } = state.attributes;
    const edits = historyOf(state).flatMap(({ entry, path }): CibEdit[] => {
      const failed = entry.children.filter(
        ({ attributes }) => attributes["operation"] === "stop" && isFailure(attributes["rc-code"]),
      );
      const [first, ...others] = failed.map((operation) => [...statePath({ id, name }), ...path, stepTo(operation)]);
      if (first === undefined || !isOf(entry.attributes["id"] ?? "", primitives)) return [];
      const found = { operation: "monitor", "rc-code": "0" };
      return [
        { edit: "set", path: first, attributes: found },
        ...others.map((other): CibEdit => ({ edit: "delete", path: other })),
      ];
    });
    if (edits.length === 0) return [];
    const text = `clean up after the failed stop of ${neighbour.id} on ${name}`;
    const command = commandLine("resource", "cleanup", neighbour.id, "--node", name);
    return [{ edits: [...edits, ...failCounts({ id, name }, state, primitives)], text, command }];
  });
}

function isFailure(result: string | undefined): boolean {
  return !["0", "7", "8", undefined].includes(result);
}

function nodeStates(cib: Element, node: AnyNode, state: Element | undefined): Proposal[] {
  const list: Proposal[] = [];
  const { name } = node;
  offer(list, onlineEdits(cib, name), `take ${name} out of standby`, commandLine("online", name));
  offer(
    list,
    maintenanceEdits(cib, false, name),
    `end the maintenance of ${name}`,
    commandLine("maintenance", "off", "--node", name),
  );
  for (const { pair, path } of transientPairs(node, state)) {
    const attribute = pair.attributes["name"] ?? "";
    const value = pair.attributes["value"] ?? "";
    if (attribute === "standby" || attribute === "maintenance" || attribute.startsWith("#health")) {
      const command = commandLine("attribute", "delete", name, attribute, "--transient");
      list.push({
        edits: [{ edit: "delete", path }],
        text: `delete the attribute ${attribute}=${value} of ${name}`,
        command,
      });
    }
  }
  for (const set of childrenNamed(node.element, "instance_attributes")) {
    for (const pair of childrenNamed(set, "nvpair")) {
      const attribute = pair.attributes["name"] ?? "";
      if (!attribute.startsWith("#health")) continue;
      const own = { name: "node", id: node.id };
      const path = [{ name: "configuration" }, { name: "nodes" }, own, stepTo(set), stepTo(pair)];
      list.push({
        edits: [{ edit: "delete", path }],
        text: `delete the attribute ${attribute} of ${name}`,
        command: commandLine("attribute", "delete", name, attribute),
      });
    }
  }
  return list;
}

/** Proposes to bring back a node that is offline or shutting down. */
function joining(node: AnyNode, state: Element | undefined): Proposal[] {
  // A remote node is online when its connection runs.
  if (node.element === undefined || node.element.attributes["type"] === "remote") return [];
  const edits: CibEdit[] = transientPairs(node, state)
    .filter(({ pair }) => ["shutdown", "terminate"].includes(pair.attributes["name"] ?? ""))
    .map(({ path }) => ({ edit: "delete", path }));
  const member = { uname: node.name, in_ccm: "true", crmd: "online", join: "member", expected: "member" };
  const differs = Object.entries(member).some(([name, value]) => state?.attributes[name] !== value);
  if (state === undefined) {
    const newElement = element("node_state", { id: node.id, ...member });
    edits.push({ edit: "put", parent: [{ name: "status" }], element: newElement });
  } else if (differs) {
    edits.push({ edit: "set", path: statePath(node), attributes: member });
  }
  if (edits.length === 0) return [];
  return [{ edits, text: `start Systole on ${node.name}, so that it joins the cluster` }];
}

/** Moves and clears of one resource are mutually exclusive. */
const moveOf = (id: string) => `move ${id}`;

function preference(cib: Element, neighbour: Neighbour, node: AnyNode, promoted: boolean): Proposal[] {
  const id = neighbour.movable;
  const list: Proposal[] = [];
  const text = `prefer ${node.name} for ${promoted ? "the promoted instance of " : ""}${id} with INFINITY`;
  const command = commandLine("resource", "move", id, node.name, ...(promoted ? ["--promoted"] : []));
  offer(list, moveEdits(cib, id, { to: node.name, ...(promoted ? { promoted } : {}) }), text, command);
  return list.map((proposal) => ({ ...proposal, instead: moveOf(id) }));
}

function tickets(cib: Element, neighbours: readonly Neighbour[]): Proposal[] {
  const constraints = childrenNamed(configSection(cib, "constraints"), "rsc_ticket");
  const names = new Set<string>();
  for (const constraint of constraints) {
    const name = constraint.attributes["ticket"];
    const ids = referencedIds(cib, constraint);
    if (name !== undefined && neighbours.some((each) => each.ids.some((id) => ids.has(id)))) names.add(name);
  }
  const section = childNamed(childNamed(cib, "status"), "tickets");
  return [...names].flatMap((name): Proposal[] => {
    const state = childNamed(section, "ticket_state", name);
    const parent = [{ name: "status" }, { name: "tickets" }];
    const path = [...parent, { name: "ticket_state", id: name }];
    const list: Proposal[] = [];
    if (!isTrue(state?.attributes["granted"])) {
      const granted = { granted: "true" };
      const edit: CibEdit =
        state === undefined
          ? { edit: "put", parent, element: element("ticket_state", { id: name, ...granted }) }
          : { edit: "set", path, attributes: granted };
      list.push({ edits: [edit], text: `grant the ticket ${name} to this site` });
    }
    if (isTrue(state?.attributes["standby"])) {
      const edit: CibEdit = { edit: "set", path, attributes: { standby: "false" } };
      list.push({ edits: [edit], text: `take the ticket ${name} out of standby` });
    }
    return list;
  });
}

/** Proposals to clear moves, and to delete other location constraints that may be in the way. */
function locations(cib: Element, neighbours: readonly Neighbour[], node: AnyNode): [Proposal[], Proposal[]] {
  const all = childrenNamed(configSection(cib, "constraints"), "rsc_location");
  const concerned = all.filter((location) => {
    const ids = referencedIds(cib, location);
    const score = location.attributes["score"] ?? "";
    const prefersNode = location.attributes["node"] === node.name && !score.startsWith("-");
    const exclusive = location.attributes["resource-discovery"] === "exclusive";
    return (!prefersNode || exclusive) && neighbours.some((each) => each.ids.some((id) => ids.has(id)));
  });
  const moved = new Set<string>();
  const rest: Proposal[] = [];
  for (const location of concerned) {
    const isMove = /^cli-(ban|prefer)-/.test(location.attributes["id"] ?? "");
    const resource = isMove ? location.attributes["rsc"] : undefined;
    if (resource === undefined) rest.push(removal(location, "location"));
    else moved.add(resource);
  }
  const moves: Proposal[] = [];
  for (const id of moved) {
    offer(moves, clearEdits(cib, id), `clear the moves of ${id}`, commandLine("resource", "clear", id), moveOf(id));
  }
  return [moves, rest];
}

function removal(constraint: Element, kind: string): Proposal {
  const edit: CibEdit = { edit: "delete", path: [...CONSTRAINTS, stepTo(constraint)] };
  const id = constraint.attributes["id"] ?? "";
  const command = commandLine("constraint", "remove", id);
  return { edits: [edit], text: `delete the ${kind} ${id}`, command, deletes: id };
}

function relations(cib: Element, neighbours: readonly Neighbour[]): Proposal[] {
  const constraints = configSection(cib, "constraints");
  const list: Proposal[] = [];
  for (const [name, kind] of [
    ["rsc_colocation", "colocation"],
    ["rsc_order", "order"],
  ] as const) {
    for (const constraint of childrenNamed(constraints, name)) {
      const ids = referencedIds(cib, constraint);
      if (neighbours.some((each) => each.ids.some((id) => ids.has(id)))) list.push(removal(constraint, kind));
    }
  }
  return list;
}
