// Decides on a change of a running service's files: confirms it once the service runs with them, and takes it back at
// the service's first failure. Either ends the record of the former files (model/records/former-files.ts).

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import { momentAt } from "../../../model/cib/moment.ts";
import { baseId, isDisabled } from "../../../model/cib/resources.ts";
import { fileEdits } from "../../../model/edits/files.ts";
import { ownedFiles } from "../../../model/files/configured.ts";
import { FILE_PREFIX, fileOf } from "../../../model/files/parameters.ts";
import { isReload } from "../../../model/history/failed-reload.ts";
import { type FormerFiles, formerFiles, formerFilesEdit } from "../../../model/records/former-files.ts";
import { primitivesById } from "../../../model/records/preflight.ts";
import { isFailure, isUncalled } from "../../executor/history.ts";
import { isSurvivedReload } from "../../executor/run.ts";
import type { OperationResult } from "../../operation.ts";
import type { TransitionGraph } from "../../transition.ts";
import { type ControllerContext, configurationOf, nodeName } from "../effects.ts";
import { isManagedOn, takesFiles } from "../status/file-standing.ts";
import type { PendingOperations } from "../transition/pending-operations.ts";

/** A daemon may read its files only after it has reported its start. */
const OBSERVATION_MS = 1_000;

/** Whether the service has failed in an operation that had the new files. */
function blames(result: OperationResult, { parameters, excused }: FormerFiles): boolean {
  const { action, intervalMs, parameters: used } = result.operation;
  const readsFiles = action === "start" || action === "promote" || isReload(action) || intervalMs > 0;
  const hasFailed = (isFailure(result) && !isUncalled(result)) || isSurvivedReload(result);
  const hasNewFiles = Object.entries(parameters).some(([name, value]) => (used[name] ?? null) !== value);
  return readsFiles && hasFailed && hasNewFiles && !excused.includes(`${result.node}`);
}

/** A path that another resource owns by now stays with that one. */
function restoringEdits(cib: Element, id: string, { parameters }: FormerFiles) {
  const taken = new Set(ownedFiles(cib).flatMap(({ resource, path }) => (resource === id ? [] : FILE_PREFIX + path)));
  const entries = Object.entries(parameters).filter(([name]) => !taken.has(name));
  const restored = entries.flatMap(([name, value]) => fileOf(name, value ?? "") ?? []);
  const added = entries.flatMap(([name, value]) => (value === null ? name.slice(FILE_PREFIX.length) : []));
  const result = fileEdits(cib, id, restored, added, true);
  return "refused" in result ? [] : result.edits;
}

export class FileChanges {
  /** When the last start of each resource with an unconfirmed change has ended. */
  readonly #startedMs = new Map<string, number>();

  clear(): void {
    this.#startedMs.clear();
  }

  /** Call after a result is recorded, and before the plan that recovers from it. */
  result(result: OperationResult, context: ControllerContext): void {
    const { writer } = context;
    const { action, resource } = result.operation;
    const id = baseId(resource.id);
    const former = formerFiles(writer.working).get(id);
    if (former === undefined || !context.primary) return;

    if (action === "start") this.#startedMs.set(id, context.nowMs);
    // A person may have stopped an unmanaged service, which has not got the files.
    const node = nodeName(context.config, result.node);
    if (!blames(result, former) || !isManagedOn(writer.working, id, node, momentOf(context))) return;

    const operation = isReload(action) ? "reload" : action;
    const failure = `${operation} of ${id} on ${node}: ${result.reason || result.status}`;
    const edits = [...restoringEdits(writer.working, id, former), formerFilesEdit(writer.working, id, undefined)];
    writer.change(edits, `the new files of ${id} have failed, and are taken back`);
    this.#startedMs.delete(id);

    const text = `The new files of ${id} are taken back. Failed: ${failure}`;
    context.report({ kind: "note", code: "files-taken-back", text, severity: "warning", resource: id, node });
    context.replan(`the new files of ${id} were taken back`);
  }

  /** Confirms the changes for which this plan has nothing left to do. Returns when another plan is needed for one. */
  planned(graph: TransitionGraph, pending: PendingOperations, context: ControllerContext): number | undefined {
    const { writer, nowMs } = context;
    const ids = context.primary ? [...formerFiles(writer.working).keys()] : [];
    if (ids.length === 0) return undefined;

    const planned = graph.synapses.flatMap(({ action }) => action.primitive?.id ?? []);
    const busy = new Set([...planned, ...pending.all.map(({ operation }) => operation.resource.id)].map(baseId));
    let dueMs: number | undefined;
    for (const id of ids) {
      const resource = primitivesById(configurationOf(context)).get(id);
      const isWanted = resource !== undefined && !isDisabled(resource);
      if (isWanted && (busy.has(id) || !takesFiles(writer.working, id, momentOf(context)))) continue;

      const untilMs = (this.#startedMs.get(id) ?? Number.NEGATIVE_INFINITY) + OBSERVATION_MS;
      if (isWanted && untilMs > nowMs) {
        dueMs = earliest(dueMs, untilMs);
        continue;
      }
      writer.write([formerFilesEdit(writer.working, id, undefined)]);
      this.#startedMs.delete(id);
    }
    return dueMs;
  }
}

function momentOf({ epochMs, config }: ControllerContext) {
  return momentAt(epochMs, config.timeZoneOffsetMinutes);
}
