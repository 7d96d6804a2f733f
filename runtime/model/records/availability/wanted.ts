// Whether the configuration asks for a resource to run.

import { memoize } from "../../../kernel/objects.ts";
import { baseId } from "../../cib/resources.ts";
import type { Configured } from "../../status/configured.ts";
import type { ResourceStatus } from "../../status/schema.ts";

const enabledIn = memoize(({ tree }: Configured) => new Set(tree.flatMap(enabledIds)));

/** False if it is disabled or deleted. */
export function isWanted(configured: Configured, resource: string): boolean {
  const ids = enabledIn(configured);
  const id = baseId(resource);
  // A bundle has implicit resources, whose ids begin with its own.
  const isOfBundle = ({ kind, id: bundle }: ResourceStatus) =>
    kind === "bundle" && ids.has(bundle) && id.startsWith(`${bundle}-`);
  return ids.has(id) || configured.tree.some(isOfBundle);
}

/** The members of a group that follow a disabled one are stopped on purpose, too. */
function enabledIds({ id, disabled, members }: ResourceStatus): string[] {
  if (disabled) return [];
  const disabledAt = members.findIndex((member) => member.disabled);
  return [id, ...members.slice(0, disabledAt < 0 ? undefined : disabledAt).flatMap(enabledIds)];
}
