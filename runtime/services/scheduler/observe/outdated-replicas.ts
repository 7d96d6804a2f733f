// The replicas of a bundle that run with an earlier configuration. decide/rollouts.ts says which of them wait.

import { RESTART_REQUESTED } from "../../../model/edits/restart.ts";
import type { RowDraft, ServiceDraft } from "./drafts.ts";
import { containerOf } from "./queries.ts";
import type { Fact, Row } from "./state.ts";

/** Its container must be recreated, and can wait. With another address or port, no member could reach it meanwhile. */
export function isOutdated(row: Row): boolean {
  const changed = row.instances.filter(({ active }) => active.some(isDeferrable));
  const parts = changed.map(({ primitive }) => primitive.implicit);
  return parts.includes("container") && !parts.includes("connection");
}

/** `kept` are the ids of the containers that wait. */
export function observeReplicas(services: readonly ServiceDraft[], kept: ReadonlySet<string> | undefined): void {
  const bundles = services.filter(({ definition }) => definition.kind === "bundle");
  for (const row of bundles.flatMap(({ rows }) => rows).filter(isOutdated)) {
    if (kept?.has(containerOf(row)?.id ?? "")) hideChanges(row);
    else forgiveContent(row);
  }
}

/** Also those of the resource inside: its new parameters may need the new image. */
function hideChanges({ instances }: RowDraft): void {
  for (const fact of instances.flatMap(({ facts }) => facts).filter(isDeferrable)) fact.changed = undefined;
}

/** A failure in the old container must not ban the resource from the new one. */
function forgiveContent({ instances }: RowDraft): void {
  if (instances.some(({ frozen }) => frozen !== undefined)) return;

  const content = instances.find(({ primitive }) => primitive.implicit === undefined);
  for (const fact of content?.facts ?? []) if (fact.failCount > 0) fact.forgiven ??= "parameters-changed";
}

function isDeferrable({ changed, agentChanged, history }: Fact): boolean {
  if (changed === undefined || agentChanged === true) return false;
  return !history?.children.some(({ attributes }) => attributes["op-digest"] === RESTART_REQUESTED);
}
