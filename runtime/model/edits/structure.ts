// `resource group`, `ungroup`, `clone`, `promotable`, `unclone`: restructure existing resources.

import { applyEdits } from "../../kernel/cib/edits.ts";
import {
  childNamed,
  childrenNamed,
  type Element,
  element,
  withAttributes,
  withChildren,
} from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { isClone } from "../cib/resources.ts";
import { mapChildren, RESOURCES } from "../cib/sections.ts";
import type { CloneMeta } from "../clone-requirements.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { isPromotedRole, isTrue, isUnpromotedRole } from "../values/text.ts";
import { plural } from "../values/wording.ts";
import { adviceOf, advisedId } from "./advised-timeouts.ts";
import { type GroupPlace, joinGroup } from "./create.ts";
import { metaTarget } from "./meta.ts";
import { pairSet, refusedId } from "./new-elements.ts";
import { deleteOption, readOption, setOption } from "./options.ts";
import {
  type EditResult,
  findResource,
  type IdMaker,
  idMaker,
  plan,
  type Refused,
  type ResourcePlace,
  resourcePlaces,
} from "./plan.ts";
import { constraintsOn, renameEdits } from "./references.ts";
import { deletionRoot } from "./remove.ts";

/** Appends resources to a group in the given order, creating the group if needed. */
export function groupEdits(cib: Element, group: GroupPlace, ids: readonly string[]): EditResult {
  const members: Element[] = [];
  const edits: CibEdit[] = [];
  for (const id of new Set(ids)) {
    const place = findResource(cib, id);
    if ("refused" in place) return place;
    const isReordered =
      place.parents.at(-1)?.attributes["id"] === group.id && (group.before ?? group.after) !== undefined;
    const refusal = isReordered ? undefined : refusedMember(place, group.id);
    if (refusal !== undefined) return refusal;
    members.push(place.element);
    edits.push({ edit: "delete", path: place.path });
  }
  const names = members.map(({ attributes }) => `"${attributes["id"]}"`).join(", ");
  const summary = `${names} ${plural(members.length, "is", "are")} in the group "${group.id}" now.`;
  const notes = ["A group runs on one node. It starts in its order, and stops in the opposite order."];
  if (resourcePlaces(cib).has(group.id)) {
    const remainder = applyEdits(cib, edits);
    const joined = joinGroup(remainder.ok ? remainder.cib : cib, group, members);
    return "refused" in joined ? joined : plan([...edits, ...joined.edits], summary, notes);
  }
  const refusal = refusedId(cib, group.id, "group");
  if (refusal !== undefined) return refusal;
  const created = element("group", { id: group.id }, members);
  return plan([...edits, { edit: "put", parent: RESOURCES, element: created }], summary, notes);
}

function refusedMember({ element: one, parents }: ResourcePlace, group: string): Refused | undefined {
  const id = one.attributes["id"];
  if (one.name !== "primitive") {
    return { refused: `"${id}" is a ${one.name}, and a group can hold only primitives.`, code: "not-a-member" };
  }
  const parent = parents.at(-1);
  if (parent === undefined) return undefined;
  const around = parent.attributes["id"];
  if (around === group) return { refused: `"${id}" is in the group "${group}" already.`, code: "exists" };
  const next = parent.name === "group" ? `systole resource ungroup ${id}` : `systole resource unclone ${id}`;
  return { refused: `"${id}" is in the ${parent.name} "${around}". Take it out first: ${next}`, code: "taken" };
}

/** Removes a member from its group, or dissolves a group. The members become top-level resources. */
export function ungroupEdits(cib: Element, id: string): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;

  const parent = place.parents.at(-1);
  const group = place.element.name === "group" ? place.element : parent;
  if (group?.name !== "group") return { refused: `"${id}" is not in a group.`, code: "no-group" };

  const isWhole = group === place.element;
  const around = isWhole ? parent : place.parents.at(-2);
  const name = group.attributes["id"] ?? "";
  if (around !== undefined) {
    return { refused: `The group "${name}" is cloned. Run "systole resource unclone ${name}" first.`, code: "cloned" };
  }

  const all = childrenNamed(group, "primitive");
  const members = isWhole ? all : [place.element];
  const puts = members.map((member): CibEdit => ({ edit: "put", parent: RESOURCES, element: member }));
  const isEmptied = members.length === all.length;
  const named = isEmptied ? constraintsOn(cib, name) : [];
  const [only] = members;
  if (named.length > 0 && members.length > 1) {
    const text = `Constraints refer to the whole group "${name}" (${named.join(", ")}), so it was not dissolved. Remove them first.`;
    return { refused: text, code: "needed" };
  }

  const renames = isEmptied ? renameEdits(cib, name, only?.attributes["id"] ?? "") : [];
  const path = isEmptied && !isWhole ? place.path.slice(0, -1) : place.path;
  const summary = isEmptied ? `The group "${name}" is dissolved.` : `"${id}" is no longer in the group "${name}".`;
  return plan([{ edit: "delete", path }, ...puts, ...renames], summary);
}

const isPromoted = ({ attributes }: Element): boolean => isPromotedRole(attributes["role"]);
const isUnpromoted = ({ attributes }: Element): boolean => isUnpromotedRole(attributes["role"]);
const isMonitor = ({ attributes }: Element): boolean => attributes["name"] === "monitor";

/** Adds a monitor for the promoted role, which a monitor without a role does not cover. */
function withPromotedMonitor(primitive: Element, fresh: IdMaker): Element {
  return withOperations(primitive, (operations) => {
    const monitors = operations.filter(isMonitor);
    const [first] = monitors;
    if (first === undefined || monitors.some(isPromoted)) return operations;
    const longest = Math.max(...monitors.map(({ attributes }) => parseIntervalMs(attributes["interval"])));
    // Two monitors of one resource cannot have the same interval.
    const interval = `${longest / 1_000 + 1}s`;
    const id = fresh(advisedId(`${primitive.attributes["id"]}-monitor-promoted`, adviceOf(first)));
    return [...operations, withChildren(withAttributes(first, { id, interval, role: "Promoted" }), [])];
  });
}

/**
 * Removes the monitor of the promoted role, unless there is no other monitor, and the roles of the remaining
 * operations. A monitor for another role never runs.
 */
function withoutMonitorRoles(primitive: Element): Element {
  return withOperations(primitive, (operations) => {
    const monitors = operations.filter(isMonitor);
    const kept = monitors.filter((monitor) => !isPromoted(monitor));
    const plain = kept.length === 0 ? monitors : kept;
    return operations
      .filter((operation) => !isMonitor(operation) || plain.includes(operation))
      .map((operation) =>
        isPromoted(operation) || isUnpromoted(operation) ? withAttributes(operation, { role: undefined }) : operation,
      );
  });
}

function withOperations(primitive: Element, change: (operations: readonly Element[]) => readonly Element[]): Element {
  const section = childNamed(primitive, "operations");
  if (section === undefined) return primitive;
  const next = withChildren(section, change(childrenNamed(section, "op")));
  return mapChildren(primitive, (child) => (child === section ? next : child));
}

export function cloneEdits(cib: Element, id: string, promotable: boolean, needed: CloneMeta = {}): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;

  const clone = [place.element, ...place.parents].find(isClone);
  if (clone !== undefined) return promotionEdits(cib, clone, promotable);
  const parent = place.parents.at(-1);
  if (parent !== undefined) {
    const around = parent.attributes["id"];
    return {
      refused: `"${id}" is in the ${parent.name} "${around}". Clone "${around}" as a whole.`,
      code: "member",
    };
  }

  const fresh = idMaker(cib);
  const whole = fresh(`${id}-clone`);
  const pairs = Object.entries({ ...needed, ...(promotable && { promotable: "true" }) });
  const meta = pairSet("meta_attributes", `${whole}-meta_attributes`, pairs, fresh);
  const own = promotable ? withPromotedMonitor(place.element, fresh) : place.element;
  const created = element("clone", { id: whole }, [...meta, own]);

  const edits: CibEdit[] = [
    { edit: "delete", path: place.path },
    { edit: "put", parent: RESOURCES, element: created },
  ];
  const what = promotable ? "promotable clone" : "clone";
  return plan(edits, `"${id}" runs on every node now, as the ${what} "${whole}".`);
}

function promotionEdits(cib: Element, clone: Element, promotable: boolean): EditResult {
  const id = clone.attributes["id"] ?? "";
  const place = findResource(cib, id);
  if ("refused" in place) return place;
  const optionTarget = metaTarget(place);
  const isMaster = clone.name === "master";
  if ((isMaster || isTrue(readOption(optionTarget, "promotable"))) === promotable) {
    return plan([], `"${id}" is ${promotable ? "promotable" : "an ordinary clone"} already.`);
  }
  if (isMaster) {
    const refused = `"${id}" is a <master> element, which is always promotable. Unclone it first, then clone it again.`;
    return { refused, code: "refused" };
  }

  const fresh = idMaker(cib);
  const puts = childrenNamed(clone, "primitive")
    .map((primitive) => (promotable ? withPromotedMonitor(primitive, fresh) : withoutMonitorRoles(primitive)))
    .map((primitive): CibEdit => ({ edit: "put", parent: place.path, element: primitive }));
  const option = promotable
    ? setOption(cib, optionTarget, "promotable", "true")
    : deleteOption(optionTarget, "promotable");
  const summary = promotable ? `"${id}" is now promotable.` : `"${id}" is no longer promotable.`;
  return plan([...puts, ...option], summary);
}

/** The id of the enclosing clone, or of the resource itself if it is a clone. */
export function enclosingClone(cib: Element, id: string): string | undefined {
  const place = findResource(cib, id);
  if ("refused" in place) return undefined;
  return [place.element, ...place.parents].find(isClone)?.attributes["id"];
}

/** Replaces a clone by its child, which inherits its constraints. */
export function uncloneEdits(cib: Element, id: string): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;
  const clone = [place.element, ...place.parents].find(isClone);
  if (clone === undefined) return { refused: `"${id}" is not cloned.`, code: "no-clone" };
  const inner = clone.children.find(({ name }) => name === "primitive" || name === "group");
  const whole = clone.attributes["id"] ?? "";
  const around = deletionRoot(cib, whole);
  if (inner === undefined || "refused" in around) return { refused: `"${whole}" is empty.`, code: "empty" };
  const own = inner.attributes["id"] ?? "";
  const edits: CibEdit[] = [
    { edit: "delete", path: around.path },
    { edit: "put", parent: RESOURCES, element: withoutMonitorRoles(inner) },
    ...renameEdits(cib, whole, own),
  ];
  return plan(edits, `"${own}" runs on one node only now. The clone "${whole}" is gone.`);
}
