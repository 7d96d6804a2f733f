// Resolves a command's resource selection: ids, * patterns, and filters such as --tag or --node.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { idOf } from "../cib/elements.ts";
import { activitiesIn, withMembers } from "../status/kinds.ts";
import type { ResourceStatus } from "../status/schema.ts";
import { clusterStatus } from "../status.ts";
import {
  type EditPlan,
  type EditResult,
  findAnyNode,
  findResource,
  joinPlans,
  type Refused,
  resourcePlaces,
} from "./plan.ts";
import { findTag } from "./tag.ts";

/** All given conditions must match. */
export interface Selection {
  readonly ids: readonly string[];
  readonly all?: true;
  /** Currently active on this node. */
  readonly node?: string;
  /** The agent's type or full name: nginx, ocf:heartbeat:IPaddr2. */
  readonly type?: string;
  readonly tag?: string;
}

interface EditSelection extends Selection {
  /**
   * Set for an edit that starts or manages resources. It tests whether a resource itself has the setting that the edit
   * undoes, and `all` then also selects such members of groups and clones. Such an edit cannot harm a fence device, so
   * it also applies to a group that has a device beside its services.
   */
  readonly undoes?: ((resource: Element) => boolean) | undefined;
}

/** The selected ids without duplicates: in configuration order, or in the given order if all are plain ids. */
export function selectResources(cib: Element, wanted: EditSelection): readonly string[] | Refused {
  const { ids, all, node, type, tag } = wanted;
  const isPlain = !ids.some((id) => id.includes("*"));
  const isFiltered = all === true || node !== undefined || type !== undefined || tag !== undefined;
  if (!isFiltered && isPlain) return [...new Set(ids)];

  const members = tag === undefined ? undefined : findTag(cib, tag);
  if (members !== undefined && "refused" in members) return members;
  const place = node === undefined ? undefined : findAnyNode(cib, node);
  if (place !== undefined && "refused" in place) return place;
  for (const id of ids) {
    const found = id.includes("*") ? undefined : findResource(cib, id);
    if (found !== undefined && "refused" in found) return found;
  }

  const patterns = ids.map((id) => new RegExp(`^${id.split("*").map(escapeRegExp).join(".*")}$`));
  const resources = clusterStatus(cib).resources.flatMap((resource) => servicesIn(resource, wanted));
  const outermost = new Set(resources);
  // A member that `servicesIn` has taken out of its group is also selected by the ids of the group and its clone.
  const namesOf = (resource: ResourceStatus): string[] => {
    const parents = outermost.has(resource) ? resourcePlaces(cib).get(resource.id)?.parents : [];
    return [resource.id, ...(parents ?? []).map(idOf)];
  };

  // A member of a group or clone is a candidate only for ids and tags, or if `all` must undo its own setting.
  const isCandidate = (resource: ResourceStatus): boolean => {
    if (tag !== undefined || ids.length > 0 || outermost.has(resource)) return true;
    const element = resourcePlaces(cib).get(resource.id)?.element;
    return all === true && element !== undefined && wanted.undoes?.(element) === true;
  };

  const candidates = resources.flatMap(withMembers).filter(isCandidate);
  const found = candidates.filter(
    (one) =>
      (patterns.length === 0 || patterns.some((pattern) => namesOf(one).some((id) => pattern.test(id)))) &&
      (members === undefined || namesOf(one).some((id) => members.members.includes(id))) &&
      (type === undefined || withMembers(one).some(({ agent = "" }) => agent === type || agent.endsWith(`:${type}`))) &&
      (place === undefined || activitiesIn(one).some((at) => at.node === place.name && at.role !== "Stopped")),
  );

  if (found.length > 0) return found.map(({ id }) => id);
  return { refused: 'No resource matches. "systole resource list" shows all.' };
}

/**
 * Leaves fence devices out of a selection. A group that contains a device is replaced by its other members. With
 * `undoes`, the group itself stays too.
 */
function servicesIn(resource: ResourceStatus, wanted: EditSelection): ResourceStatus[] {
  const hasDevice = withMembers(resource).some(({ agent = "" }) => agent.startsWith("stonith:"));
  if (!hasDevice) return [resource];

  const services = resource.members.flatMap((member) => servicesIn(member, wanted));
  return wanted.undoes && services.length > 0 ? [{ ...resource, members: [] }, ...services] : services;
}

function escapeRegExp(text: string): string {
  return text.replace(/[^\w]/g, "\\$&");
}

/** Drops the resources whose ancestor is also selected. */
export function outermostResources(cib: Element, ids: readonly string[]): readonly string[] {
  const places = resourcePlaces(cib);
  const selected = new Set(ids);
  return ids.filter((id) => !(places.get(id)?.parents ?? []).some((parent) => selected.has(idOf(parent))));
}

/**
 * Applies an edit to each selected resource as one atomic change. A resource refused because of dependents is retried
 * after them.
 */
export function editEach(
  cib: Element,
  selection: EditSelection,
  make: (cib: Element, id: string, selected: readonly string[]) => EditResult,
): EditResult {
  const ids = selectResources(cib, selection);
  if ("refused" in ids) return ids;
  const [only = ""] = ids;
  if (ids.length === 1) return make(cib, only, ids);

  const parts: EditPlan[] = [];
  let now = cib;
  const left = [...ids];
  let postponed = 0;
  for (let id = left.shift(); id !== undefined; id = left.shift()) {
    const created = make(now, id, ids);
    if ("refused" in created) {
      if (created.code !== "needed" || postponed >= left.length) return created;
      postponed += 1;
      left.push(id);
      continue;
    }

    postponed = 0;
    const changed = applyEdits(now, created.edits);
    if (!changed.ok) return { refused: changed.reason, code: changed.code };
    now = changed.cib;
    parts.push(created);
  }

  return joinPlans(parts, parts.map(({ summary }) => summary).join("\n"));
}
