// The lease by which a command of several steps marks its work on a resource as planned. The lease is a transient
// attribute of the command's node, so it enters neither the history nor a backup. Its value is the time at which it
// ends, in ms since the epoch.

import type { Element } from "../../kernel/cib/element.ts";
import { resourceIds } from "../cib/resources.ts";
import { configSection } from "../cib/sections.ts";
import { nodeStates, transientSets } from "../cib/status-section.ts";
import { REPORT_PREFIX } from "./resource-report.ts";

export const PLANNED_PREFIX = "systole-planned-";
/**
 * The attribute that lists the resources whose planned operation a node has seen in two polls. It cannot collide with a
 * lease, because ".slow" is not a valid id.
 */
export const SLOW_OPERATIONS = `${PLANNED_PREFIX}.slow`;
export const SLOW_POLL_MS = 2_000;

/** The lease of a command that was killed ends after this time. */
export const PLANNED_LEASE_MS = 60_000;

/** The resources with a slow operation, and those whose agent is copying data in the background. */
export function ongoingWork(cib: Element): Record<"slow" | "copying", string[]> {
  const sets = nodeStates(cib).flatMap(transientSets);
  const pairs = sets.flatMap(({ children }) => children.map(({ attributes }) => attributes));
  const slow = pairs.flatMap(({ name, value = "" }) => (name === SLOW_OPERATIONS ? value.split(" ") : []));
  const reports = pairs.filter(({ value = "" }) => /"detail":"(copying|rewinding|loading)"/.test(value));
  return { slow, copying: reports.map(({ name = "" }) => name.slice(REPORT_PREFIX.length)) };
}

/** The resources with a valid lease, and all others of their groups and clones. */
export function leasedResources(cib: Element, epochMs: number): string[] {
  const pairs = nodeStates(cib).flatMap((state) => transientSets(state).flatMap(({ children }) => children));
  const leased = pairs.flatMap(({ attributes: { name = "", value } }) =>
    name.startsWith(PLANNED_PREFIX) && epochMs < Number(value) ? name.slice(PLANNED_PREFIX.length) : [],
  );
  if (leased.length === 0) return [];

  const families = configSection(cib, "resources")?.children.map(resourceIds) ?? [];
  return families.filter((ids) => ids.some((id) => leased.includes(id))).flat();
}
