// `resource create`: builds a primitive, its group or clone, and its location constraints.

import { childNamed, type Element, element, withChildren } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { agentOf, primitiveIds } from "../cib/resources.ts";
import { RESOURCES } from "../cib/sections.ts";
import { isVirtualIpPlugin } from "../cib/virtual-ips.ts";
import type { CloneMeta } from "../clone-requirements.ts";
import { didYouMean } from "../nearest.ts";
import { FOLLOW_CARRIER } from "../records/carrier.ts";
import { RESOURCE_META } from "../validate/options.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { WATCHDOG } from "../watchdog.ts";
import { advisedId, defaultTimeouts, shortDefaultCautions, underDefaults } from "./advised-timeouts.ts";
import { pairSet, refusedId } from "./new-elements.ts";
import type { OperationSpec } from "./operation-syntax.ts";
import { changeOperations, MONITOR_TIMEOUT } from "./operations.ts";
import { refusedOption } from "./options.ts";
import {
  type EditResult,
  findAnyNode,
  findResource,
  type IdMaker,
  idMaker,
  plan,
  putConstraint,
  type Refused,
  resourcePlaces,
  withCautions,
} from "./plan.ts";

type Pair = readonly [name: string, value: string];

export interface NewResource {
  readonly id: string;
  /** `class`, `provider` and `type`. */
  readonly agent: Readonly<Record<string, string>>;
  readonly params: readonly Pair[];
  readonly meta: readonly Pair[];
  /** The interval of the monitor; absent for none. */
  readonly monitor?: string;
  /** The timeouts that the agent advises. */
  readonly timeouts: Readonly<Record<string, string>>;
  /** Overrides of the default operations. */
  readonly operations?: readonly OperationSpec[];
  readonly clone?: "clone" | "promotable";
  /** Clone meta attributes that the agent requires; `meta` overrides them. */
  readonly cloneMeta?: CloneMeta;
  readonly group?: GroupPlace;
  readonly disabled?: boolean;
  /** The only nodes where it may run, the preferred one first; empty for all. */
  readonly on: readonly string[];
  /** Without `on`: the node that wins a tie for its first start. */
  readonly home?: string;
  /** Accept unknown meta attributes. */
  readonly anyName?: boolean;
}

/** A position in a group: before or after a member, or at the end. */
export interface GroupPlace {
  readonly id: string;
  readonly before?: string;
  readonly after?: string;
}

const PREFERENCE = "100";
/** Meta attributes that belong on the clone, not on its child. */
const CLONE_META =
  /^(clone-(max|min|node-max)|(promoted|master)-(max|node-max)|globally-unique|interleave|notify|ordered|promotable)$/;

export function createEdits(cib: Element, request: NewResource): EditResult {
  const refusal = refusedId(cib, request.id) ?? refusedPairs(request);
  if (refusal !== undefined) return refusal;
  const fresh = idMaker(cib);
  fresh(request.id);
  const defaults = defaultTimeouts(childNamed(cib, "configuration"));
  const { id, agent, timeouts: advised, clone } = request;
  const usual = operationsOf({ ...request, timeouts: {}, advised: calledTimeouts(advised, clone) }, fresh);
  const changed = changeOperations(
    usual.map((operation) => underDefaults(operation, agent, defaults)),
    { set: request.operations ?? [] },
    { id, agent, advised, isPromotable: clone === "promotable", defaults, fresh },
  );
  if ("refused" in changed) return changed;
  const primitive = primitiveOf(cib, request, changed.operations, fresh);
  const placed = place(cib, request, primitive, fresh);
  if ("refused" in placed) return placed;
  const bound = locationEdits(cib, placed.whole, request, fresh);
  if ("refused" in bound) return bound;
  const summary = `"${id}" (${agentOf({ config: primitive })}) is added${placed.where}.`;
  const created = plan([...placed.edits, ...bound.edits], summary, [...placed.notes, ...bound.notes]);
  return withCautions(created, [...changed.cautions, ...shortDefaultCautions([primitive], defaults)]);
}

function refusedPairs({ params, meta, anyName = false }: NewResource): Refused | undefined {
  for (const [what, pairs] of [["parameter", params] as const, ["meta attribute", meta] as const]) {
    const names = pairs.map(([name]) => name);
    const twice = names.find((name, at) => names.indexOf(name) !== at);
    if (twice !== undefined) return { refused: `The ${what} "${twice}" is given twice. Give it once.`, code: "twice" };
  }
  for (const pair of meta) {
    const refusal = refusedOption(RESOURCE_META, "meta attribute", pair, anyName);
    if (refusal !== undefined) return { ...refusal, code: "invalid-option" };
  }
  return undefined;
}

function isCloneMeta(name: string, { cloneMeta = {} }: NewResource): boolean {
  return CLONE_META.test(name) || Object.hasOwn(cloneMeta, name);
}

function primitiveOf(cib: Element, request: NewResource, operations: readonly Element[], fresh: IdMaker): Element {
  const { id, agent, params, clone, disabled } = request;
  const own = request.meta.filter(([name]) => clone === undefined || !isCloneMeta(name, request));
  // A new virtual IP gets follow-carrier=true. Making that the option's default would change what existing resources
  // do.
  const isVirtualIp = isVirtualIpPlugin(element("primitive", agent), cib);
  if (isVirtualIp && own.every(([name]) => name !== FOLLOW_CARRIER)) own.push([FOLLOW_CARRIER, "true"]);

  const meta = disabled
    ? [...own.filter(([name]) => name !== "target-role"), ["target-role", "Stopped"] as const]
    : own;
  return element("primitive", { id, ...agent }, [
    ...pairSet("instance_attributes", `${id}-instance_attributes`, params, fresh),
    ...pairSet("meta_attributes", `${id}-meta_attributes`, meta, fresh),
    ...(operations.length === 0 ? [] : [element("operations", {}, operations)]),
  ]);
}

interface WantedOperations extends Pick<NewResource, "id" | "agent" | "monitor" | "clone"> {
  /** By operation: the timeouts that the operator has chosen, and those that the agent advises. */
  readonly timeouts: Readonly<Record<string, string>>;
  readonly advised?: Readonly<Record<string, string>>;
}

/** The default operations. A promotable clone gets a monitor for each role, since a monitor covers only one. */
export function operationsOf(request: WantedOperations, fresh: IdMaker): Element[] {
  const { id, monitor, timeouts, advised = {}, clone } = request;
  const operation = (name: string, interval: string, role?: string): Element => {
    const advice = timeouts[name] === undefined ? (advised[name] ?? MONITOR_TIMEOUT) : undefined;
    const own = advisedId(`${id}-${name}${role === undefined ? "" : `-${role.toLowerCase()}`}`, advice);
    return element("op", { id: fresh(own), name, interval, timeout: timeouts[name] ?? advice, role });
  };
  const others = Object.keys({ ...advised, ...timeouts }).filter((name) => name !== "monitor");
  const operations = others.map((name) => operation(name, "0s"));
  // Each node monitors its own watchdog.
  if (monitor === undefined || request.agent["type"] === WATCHDOG) return operations;
  if (clone !== "promotable") return [...operations, operation("monitor", monitor)];

  // Two monitors of one resource cannot have the same interval.
  const staggered = `${(parseIntervalMs(monitor) + 1_000) / 1_000}s`;
  return [...operations, operation("monitor", monitor, "Promoted"), operation("monitor", staggered, "Unpromoted")];
}

/** The advised timeouts of the operations that the cluster will run. */
export function calledTimeouts(
  timeouts: Readonly<Record<string, string>>,
  clone: NewResource["clone"],
): Readonly<Record<string, string>> {
  const called = ["start", "stop", "monitor", "migrate_to", "migrate_from"];
  if (clone === "promotable") called.push("promote", "demote");

  // A plugin advises one timeout for both steps.
  const { migrate } = timeouts;
  const all = migrate === undefined ? timeouts : { ...timeouts, migrate_to: migrate, migrate_from: migrate };
  return Object.fromEntries(Object.entries(all).filter(([name]) => called.includes(name)));
}

interface Placed {
  readonly edits: readonly CibEdit[];
  /** The id of the new top-level resource. Undefined when joining an existing group. */
  readonly whole: string | undefined;
  readonly where: string;
  readonly notes: readonly string[];
}

function place(cib: Element, request: NewResource, primitive: Element, fresh: IdMaker): Placed | Refused {
  const { id, clone, group, meta } = request;
  if (clone !== undefined) {
    const own: Pair[] = meta.filter(([name]) => isCloneMeta(name, request) && name !== "promotable");
    if (clone === "promotable") own.push(["promotable", "true"]);
    own.push(...Object.entries(request.cloneMeta ?? {}).filter(([name]) => own.every(([set]) => set !== name)));
    const whole = fresh(`${id}-clone`);
    const created = element("clone", { id: whole }, [
      ...pairSet("meta_attributes", `${whole}-meta_attributes`, own, fresh),
      primitive,
    ]);
    const where = ` as the ${clone === "promotable" ? "promotable clone" : "clone"} "${whole}"`;
    return { edits: [{ edit: "put", parent: RESOURCES, element: created }], whole, where, notes: [] };
  }
  if (group !== undefined) return inGroup(cib, group, primitive);
  return { edits: [{ edit: "put", parent: RESOURCES, element: primitive }], whole: id, where: "", notes: [] };
}

function inGroup(cib: Element, group: GroupPlace, primitive: Element): Placed | Refused {
  const found = resourcePlaces(cib).get(group.id);
  const beside = group.before ?? group.after;
  if (found === undefined) {
    const refusal = refusedId(cib, group.id, "group");
    if (refusal !== undefined) return refusal;
    if (beside !== undefined) return notAGroup(cib, group.id);
    const groups = [...resourcePlaces(cib)].flatMap(([id, { element: one }]) => (one.name === "group" ? [id] : []));
    const created = element("group", { id: group.id }, [primitive]);
    const notes = [`The group "${group.id}" is new.${didYouMean(group.id, groups)}`];
    const edits = [{ edit: "put", parent: RESOURCES, element: created } as const];
    return { edits, whole: group.id, where: ` to the group "${group.id}"`, notes };
  }
  const joined = joinGroup(cib, group, [primitive]);
  if ("refused" in joined) return joined;
  return { edits: joined.edits, whole: undefined, where: ` to the group "${group.id}"`, notes: [] };
}

/** The refusal for an id that names no group: the resource does not exist, or is of another kind. */
function notAGroup(cib: Element, id: string): Refused {
  const found = findResource(cib, id);
  return "refused" in found ? found : { refused: `"${id}" is not a group.`, code: "not-a-group" };
}

export function joinGroup(
  cib: Element,
  { id, before, after }: GroupPlace,
  members: readonly Element[],
): { readonly edits: readonly CibEdit[] } | Refused {
  const found = findResource(cib, id);
  if ("refused" in found) return found;
  const { element: group, path } = found;
  if (group.name !== "group") return notAGroup(cib, id);
  const beside = before ?? after;
  const at = group.children.findIndex((child) => child.attributes["id"] === beside);
  if (beside !== undefined && at < 0) {
    const ids = primitiveIds(group);
    const hint = didYouMean(beside, ids) || ` It has ${ids.join(", ")}.`;
    return { refused: `The group "${id}" has no member "${beside}".${hint}` };
  }
  const position = beside === undefined ? group.children.length : before === undefined ? at + 1 : at;
  const children = group.children.toSpliced(position, 0, ...members);
  return { edits: [{ edit: "put", parent: path.slice(0, -1), element: withChildren(group, children) }] };
}

/** Restricts a resource to some nodes, with a preference for the first. */
function locationEdits(
  cib: Element,
  whole: string | undefined,
  { on, home, group, clone }: NewResource,
  fresh: IdMaker,
): { readonly edits: readonly CibEdit[]; readonly notes: readonly string[] } | Refused {
  if (on.length === 0 && home !== undefined && whole !== undefined) {
    const preference = element("rsc_location", {
      id: fresh(`${whole}-prefers-${home}`),
      rsc: whole,
      node: home,
      score: "1",
    });
    const note = `It has local data, so it prefers ${home}, where this command runs. Use --on to choose another node.`;
    return { edits: [putConstraint(preference)], notes: [note] };
  }
  if (on.length === 0) return { edits: [], notes: [] };
  if (whole === undefined) {
    return {
      refused: `The members of the group "${group?.id}" run together, so --on cannot apply to just one of them.`,
    };
  }

  const names: string[] = [];
  for (const one of on) {
    const node = findAnyNode(cib, one);
    if ("refused" in node) return node;
    if (!names.includes(node.name)) names.push(node.name);
  }

  const edits: CibEdit[] = [putConstraint(onlyOn(whole, names, fresh))];
  const [first = "", ...others] = names;
  const list = names.join(", ");
  if (others.length === 0 || clone !== undefined) return { edits, notes: [`It runs only on ${list}.`] };

  const id = fresh(`${whole}-prefers-${first}`);
  edits.push(putConstraint(element("rsc_location", { id, rsc: whole, node: first, score: PREFERENCE })));
  return { edits, notes: [`It runs only on ${list}, and on ${first} whenever it can.`] };
}

/** A constraint that bans a resource from all other nodes, including future ones. */
export function onlyOn(resource: string, nodes: readonly string[], fresh: IdMaker): Element {
  const id = fresh(`${resource}-only-on-${nodes.join("-")}`);
  const expressions = nodes.map((value) =>
    element("expression", { id: fresh(`${id}-${value}`), attribute: "#uname", operation: "ne", value }),
  );
  const rule = element("rule", { id: fresh(`${id}-rule`), score: "-INFINITY", "boolean-op": "and" }, expressions);
  return element("rsc_location", { id, rsc: resource }, [rule]);
}
