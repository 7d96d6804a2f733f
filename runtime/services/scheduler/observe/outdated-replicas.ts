// The replicas of a bundle, and the instances of a clone with files, that run with an earlier configuration.
// decide/rollouts.ts says which of them wait.

import { RESTART_REQUESTED } from "../../../model/edits/restart.ts";
import { isFileParameter, WITHDRAWN } from "../../../model/files/parameters.ts";
import type { Primitive } from "../define/definitions.ts";
import type { RowDraft, ServiceDraft } from "./drafts.ts";
import { containerOf } from "./queries.ts";
import type { Fact, Instance, Row } from "./state.ts";

/**
 * Whether the replica's container must be recreated, and can wait for its turn. It cannot wait if the connection has
 * changed too: with another address or port, no member could reach it meanwhile.
 */
export function isOutdated(row: Row): boolean {
  const changed = row.instances.filter(({ active }) => active.some(isDeferrable));
  const parts = changed.map(({ primitive }) => primitive.implicit);
  return parts.includes("container") && !parts.includes("connection");
}

/** The instances of a row that own files, and are to be reloaded or restarted. */
export function withOutdatedFiles({ instances, surplus }: Row): Instance[] {
  const hasFiles = ({ parameters, meta }: Primitive) =>
    meta.has(WITHDRAWN) || [...parameters.keys()].some(isFileParameter);
  return instances.filter(
    ({ active, frozen, primitive }) =>
      !surplus && frozen === undefined && active.some(isDeferrable) && hasFiles(primitive),
  );
}

/** Hides the changes of the rows that wait for their turn. `kept` are the ids of their containers or instances. */
export function observeReplicas(services: readonly ServiceDraft[], kept: ReadonlySet<string> | undefined): void {
  const rows = kept === undefined ? [] : services.flatMap((service) => service.rows);
  for (const row of rows.filter((one) => withOutdatedFiles(one).some(({ id }) => kept?.has(id)))) {
    hideChanges(row);
    // A monitor with the new parameters would seem to test the new files.
    for (const fact of row.instances.flatMap(({ facts }) => facts))
      fact.monitors = fact.monitors.map((monitor) => ({ ...monitor, changed: false }));
  }

  const bundles = services.filter(({ definition }) => definition.kind === "bundle");
  for (const row of bundles.flatMap(({ rows }) => rows).filter(isOutdated)) {
    if (kept?.has(containerOf(row)?.id ?? "")) hideChanges(row);
    else forgiveContent(row);
  }
}

/** Also hides the changes of the resource inside, because its new parameters may need the new image. */
function hideChanges({ instances }: RowDraft): void {
  for (const fact of instances.flatMap(({ facts }) => facts).filter(isDeferrable)) fact.changed = undefined;
}

/** A failure in the old container must not ban the resource from the new one. */
function forgiveContent({ instances }: RowDraft): void {
  if (instances.some(({ frozen }) => frozen !== undefined)) return;

  const content = instances.find(({ primitive }) => primitive.implicit === undefined);
  for (const fact of content?.facts ?? []) if (fact.failCount > 0) fact.forgiven ??= "parameters-changed";
}

/** Whether parameters have changed. A changed agent and a requested restart do not wait for a rollout. */
function isDeferrable({ changed, agentChanged, history }: Fact): boolean {
  if (changed === undefined || agentChanged === true) return false;
  return !history?.children.some(({ attributes }) => attributes["op-digest"] === RESTART_REQUESTED);
}
