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
   * The edit starts or manages. It cannot harm a fence device, so it also applies to a group that has one beside its
   * services. With `all`, it also applies to each member, whose own setting would override its group's.
   */
  readonly isEnabling?: boolean;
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
  const namesOf = (resource: ResourceStatus): string[] => {
    const parents = outermost.has(resource) ? resourcePlaces(cib).get(resource.id)?.parents : [];
    return [resource.id, ...(parents ?? []).map(idOf)];
  };

  const includesMembers = tag !== undefined || ids.length > 0 || (all === true && wanted.isEnabling === true);
  const found = (includesMembers ? resources.flatMap(withMembers) : resources).filter(
    (one) =>
      (patterns.length === 0 || patterns.some((pattern) => namesOf(one).some((id) => pattern.test(id)))) &&
      (members === undefined || namesOf(one).some((id) => members.members.includes(id))) &&
      (type === undefined || withMembers(one).some(({ agent = "" }) => agent === type || agent.endsWith(`:${type}`))) &&
      (place === undefined || activitiesIn(one).some((at) => at.node === place.name && at.role !== "Stopped")),
  );

  if (found.length > 0) return found.map(({ id }) => id);
  return { refused: 'No resource matches. "systole resource list" shows all.' };
}

/** A group that contains a fence device stands for its other members. */
function servicesIn(resource: ResourceStatus, wanted: EditSelection): ResourceStatus[] {
  const hasDevice = withMembers(resource).some(({ agent = "" }) => agent.startsWith("stonith:"));
  if (!hasDevice) return [resource];

  const services = resource.members.flatMap((member) => servicesIn(member, wanted));
  return wanted.isEnabling && services.length > 0 ? [{ ...resource, members: [] }, ...services] : services;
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

  const outermost = new Set(outermostResources(cib, ids));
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
    // "Already enabled" would be false for a member whose group this command starts.
    if (created.edits.length === 0 && !outermost.has(id)) continue;

    const changed = applyEdits(now, created.edits);
    if (!changed.ok) return { refused: changed.reason, code: changed.code };
    now = changed.cib;
    parts.push(created);
  }

  return joinPlans(parts, parts.map(({ summary }) => summary).join("\n"));
}
