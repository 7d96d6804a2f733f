// The lease by which a command of several steps marks its work on a resource as planned. It is a transient attribute of
// the command's node, so it enters neither the history nor a backup. Its value is its end, in ms since the epoch.

import type { Element } from "../../kernel/cib/element.ts";
import { resourceIds } from "../cib/resources.ts";
import { configSection } from "../cib/sections.ts";
import { nodeStates, transientSets } from "../cib/status-section.ts";

export const PLANNED_PREFIX = "systole-planned-";

/** The mark of a command that was killed ends after this time. */
export const PLANNED_LEASE_MS = 60_000;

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
