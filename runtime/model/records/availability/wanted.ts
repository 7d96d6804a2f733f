// Whether the configuration asks for a resource to run. The availability record (record.ts) uses this to tell a planned
// stop from an outage.

import type { Element } from "../../../kernel/cib/element.ts";
import { memoize } from "../../../kernel/objects.ts";
import { configurationAt } from "../../cib/configuration.ts";
import { lastWritten } from "../../cib/moment.ts";
import { baseId } from "../../cib/resources.ts";
import { Configured } from "../../status/configured.ts";
import type { ResourceStatus } from "../../status/schema.ts";
import { runToCompletion } from "../../steps.ts";
import { groupOf } from "./groups.ts";

const enabledIn = memoize(({ tree }: Configured) => new Set(tree.flatMap(enabledIds)));

export function configuredIn(cib: Element): Configured {
  return runToCompletion(Configured.of(configurationAt(cib, lastWritten(cib))));
}

/** True if a resource is disabled, but belongs to a group whose first member is to run. */
export function isLeftOut(configured: Configured, resource: string): boolean {
  const [first] = groupOf(configured.tree, resource)?.members ?? [];
  return first !== undefined && isWanted(configured, first.id) && !isWanted(configured, resource);
}

/** False if it is disabled or deleted. */
export function isWanted(configured: Configured, resource: string): boolean {
  const ids = enabledIn(configured);
  const id = baseId(resource);
  // A bundle has implicit resources, whose ids begin with its own.
  const isOfBundle = ({ kind, id: bundle }: ResourceStatus) =>
    kind === "bundle" && ids.has(bundle) && id.startsWith(`${bundle}-`);
  return ids.has(id) || configured.tree.some(isOfBundle);
}

/**
 * The ids of a resource and its members, as far as they are to run. The members of a group that follow a disabled
 * member are stopped on purpose, too.
 */
function enabledIds({ id, disabled, members }: ResourceStatus): string[] {
  if (disabled) return [];
  const disabledAt = members.findIndex((member) => member.disabled);
  return [id, ...members.slice(0, disabledAt < 0 ? undefined : disabledAt).flatMap(enabledIds)];
}
