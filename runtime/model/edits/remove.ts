// `resource delete`: removes a resource with the constraints, levels and tags that refer to it, and reports its
// dependents.

import { childrenNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten } from "../cib/moment.ts";
import { propertiesIn } from "../cib/properties.ts";
import { fenceDevicesOf, isResource, resourceIds } from "../cib/resources.ts";
import { CONSTRAINTS, configSection, constraintsOf, RESOURCE_ATTRIBUTES } from "../cib/sections.ts";
import { commandLine } from "../command-line.ts";
import { type EditResult, findResource, plan, type Refused, type ResourcePlace, stepTo } from "./plan.ts";

/** A resource with dependents is deleted only with `force`. */
export function deleteEdits(cib: Element, id: string, force = false): EditResult {
  const top = deletionRoot(cib, id);
  if ("refused" in top) return top;
  const ids = new Set(resourceIds(top.element));
  const constraints = fromConstraints(cib, ids);
  const levels = fromLevels(cib, ids);
  const losses = [...groupDependents(top), ...constraints.losses, ...levels.losses, ...lastDeviceLoss(cib, ids)];
  if (losses.length > 0 && !force) {
    const ungroup = commandLine("resource", "ungroup", id);
    const remedy =
      groupDependents(top).length === 0 ? "" : ` To keep the other members running, first run "${ungroup}".`;
    const text = `"${id}" has dependents, so nothing was changed: ${losses.join("; ")}.${remedy} Use --force to delete it anyway.`;
    return { refused: text, code: "needed" };
  }
  const others = [...ids].filter((one) => one !== id);
  const gone = [...others.map((one) => `"${one}"`), ...constraints.gone, ...levels.gone];
  const notes = gone.length === 0 ? [] : [`Deleted with it: ${gone.join(", ")}.`];
  const edits = [
    ...constraints.edits,
    ...levels.edits,
    ...fromTags(cib, ids),
    { edit: "delete", path: top.path } as const,
  ];
  return plan(edits, `"${id}" is deleted.`, notes);
}

/** The element to delete: the resource, or the enclosing clone or group if that would become empty. */
export function deletionRoot(cib: Element, id: string): ResourcePlace | Refused {
  const place = findResource(cib, id);
  if ("refused" in place) return place;
  let { element, path, parents } = place;
  for (let above = parents.at(-1); above !== undefined; above = parents.at(-1)) {
    const isEmptied = above.name !== "bundle" && above.children.filter(isResource).length === 1;
    if (!isEmptied) break;
    element = above;
    path = path.slice(0, -1);
    parents = parents.slice(0, -1);
  }
  return { element, path, parents, isFenceDevice: place.isFenceDevice && element === place.element };
}

/** Describes the members that follow a resource in its group. Each group member depends on the members before it. */
function groupDependents({ element, parents }: ResourcePlace): string[] {
  const group = parents.at(-1);
  if (group?.name !== "group") return [];
  const members = group.children.filter(isResource);
  const behind = members.slice(members.indexOf(element) + 1).map(({ attributes }) => `"${attributes["id"]}"`);
  if (behind.length === 0) return [];
  return [`${behind.join(", ")} after it in the group "${group.attributes["id"]}"`];
}

interface Removal {
  readonly edits: readonly CibEdit[];
  /** Descriptions of the deleted elements. */
  readonly gone: readonly string[];
  /** Descriptions of the affected dependents. */
  readonly losses: readonly string[];
}

function fromConstraints(cib: Element, ids: ReadonlySet<string>): Removal {
  const edits: CibEdit[] = [];
  const gone: string[] = [];
  const losses: string[] = [];
  for (const constraint of constraintsOf(cib)) {
    const left = withoutRefs(constraint, ids);
    const isNamed = RESOURCE_ATTRIBUTES.some((name) => ids.has(constraint.attributes[name] ?? ""));
    if (!isNamed && left === constraint) continue;
    const dependents = dependentsOf(constraint, left, ids);
    const id = constraint.attributes["id"] ?? "";
    if (dependents !== undefined) losses.push(`${dependents} (constraint ${id})`);
    const refs = left.children.flatMap((set) => childrenNamed(set, "resource_ref"));
    // A colocation or ordering needs at least two resources.
    const isEnough = refs.length > (constraint.name === "rsc_location" || constraint.name === "rsc_ticket" ? 0 : 1);
    if (!isNamed && isEnough) {
      edits.push({ edit: "put", parent: CONSTRAINTS, element: left });
      continue;
    }
    gone.push(`constraint ${id}`);
    edits.push({ edit: "delete", path: [...CONSTRAINTS, stepTo(constraint)] });
  }
  return { edits, gone, losses };
}

/**
 * Removes the resources from a constraint's sets, and drops emptied sets. Returns the same object if nothing changes.
 */
function withoutRefs(constraint: Element, ids: ReadonlySet<string>): Element {
  const children = constraint.children.flatMap((set) => {
    if (set.name !== "resource_set") return [set];
    const refs = set.children.filter(({ attributes }) => !ids.has(attributes["id"] ?? ""));
    return refs.length === 0 && set.children.length > 0 ? [] : [withChildren(set, refs)];
  });
  return withChildren(constraint, children);
}

/** Describes the remaining resources that are colocated with, or ordered after, a deleted one. */
function dependentsOf(constraint: Element, left: Element, ids: ReadonlySet<string>): string | undefined {
  const { rsc, "with-rsc": other, first, then, score = "INFINITY", kind } = constraint.attributes;
  if (constraint.name === "rsc_colocation" && other !== undefined && rsc !== undefined) {
    return ids.has(other) && !ids.has(rsc) && !score.startsWith("-") ? `"${rsc}" runs with it` : undefined;
  }
  if (constraint.name === "rsc_order" && first !== undefined && then !== undefined) {
    const isNeeded = kind === undefined ? score !== "0" : kind === "Mandatory";
    return ids.has(first) && !ids.has(then) && isNeeded ? `"${then}" starts after it` : undefined;
  }
  if (constraint.name !== "rsc_colocation" && constraint.name !== "rsc_order") return undefined;
  const stay = left.children.flatMap((set) => childrenNamed(set, "resource_ref").map((ref) => ref.attributes["id"]));
  return stay.length === 0 ? undefined : `${stay.map((one) => `"${one}"`).join(", ")} in a resource set with it`;
}

/**
 * Describes the loss if `ids` has the last fence devices: with fencing on and no device, the cluster starts nothing.
 */
function lastDeviceLoss(cib: Element, ids: ReadonlySet<string>): string[] {
  const configuration = configurationAt(cib, lastWritten(cib));
  const devices = fenceDevicesOf(configuration);
  const isLast = devices.length > 0 && devices.every(({ id }) => ids.has(id));
  if (!isLast || !propertiesIn(configuration).fencingEnabled) return [];
  return ["without a fence device, the cluster starts nothing and moves nothing"];
}

function fromLevels(cib: Element, ids: ReadonlySet<string>): Removal {
  const topology = configSection(cib, "fencing-topology");
  const edits: CibEdit[] = [];
  const gone: string[] = [];
  const losses: string[] = [];
  for (const level of topology?.children ?? []) {
    const devices = (level.attributes["devices"] ?? "").split(",").map((device) => device.trim());
    const left = devices.filter((device) => !ids.has(device));
    if (left.length === devices.length) continue;
    const parent: CibPath = [{ name: "configuration" }, { name: "fencing-topology" }];
    const { id = "", target, index } = level.attributes;
    losses.push(`level ${index} of ${target ?? "some nodes"} uses it`);
    if (left.length > 0) {
      edits.push({ edit: "put", parent, element: withAttributes(level, { devices: left.join(",") }) });
    } else {
      gone.push(`fencing level ${id}`);
      edits.push({ edit: "delete", path: [...parent, stepTo(level)] });
    }
  }
  return { edits, gone, losses };
}

function fromTags(cib: Element, ids: ReadonlySet<string>): CibEdit[] {
  const parent: CibPath = [{ name: "configuration" }, { name: "tags" }];
  return (configSection(cib, "tags")?.children ?? []).flatMap((tag): CibEdit[] => {
    const refs = tag.children.filter(({ attributes }) => !ids.has(attributes["id"] ?? ""));
    if (refs.length === tag.children.length) return [];
    if (refs.length === 0) return [{ edit: "delete", path: [...parent, stepTo(tag)] }];
    return [{ edit: "put", parent, element: withChildren(tag, refs) }];
  });
}
