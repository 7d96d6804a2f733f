// Tracks the stage that each service has reached on this node: only probed, started, or seen running. Unlike the
// history, the stage outlasts a cleanup.
//
// Until the service is seen running, the results of its stops and monitors name the stage. The scheduler needs that to
// decide whether a failed stop spares the node (model/history/stop-rules.ts).

import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import type { ResourceIdentity } from "../calls.ts";
import { hasNotRun, type Operation } from "../operation.ts";
import { ACTIVATING, PROGRESS_NOTE } from "./history.ts";
import type { ExitStatus } from "./ocf.ts";

export class ServiceProgress {
  /** The stage, by resource id. A resource that has only been probed has no entry. */
  readonly #stages: Map<string, "start" | "running">;

  constructor(recorded: readonly ResourceIdentity[] = []) {
    this.#stages = new Map(recorded.map(({ id }) => [id, "start"]));
  }

  /** Updates the stage after a result. Returns the operation to report, with the stage as a note where it is needed. */
  follow(operation: Operation, { rc, status }: ExitStatus): Operation {
    const { action, intervalMs, resource, meta } = operation;
    const stage = this.#stages.get(resource.id) ?? "probe";
    const result = status === "done" ? withoutDegradation(rc) : undefined;
    if (hasNotRun({ rc, status })) return operation;

    if (ACTIVATING.has(action) && stage === "probe") this.#stages.set(resource.id, "start");
    if (action === "monitor" && (result === OCF.ok || result === OCF.promoted))
      this.#stages.set(resource.id, "running");

    const isStopped = action === "stop" ? result === OCF.ok : action === "monitor" && result === OCF.notRunning;
    if (isStopped && intervalMs === 0) this.forget(resource.id);

    // The note is a meta attribute of the operation, which history.ts copies to the history.
    const isNoted =
      (action === "stop" || action === "monitor") && !isStopped && this.#stages.get(resource.id) !== "running";
    return isNoted ? { ...operation, meta: { ...meta, [PROGRESS_NOTE]: stage } } : operation;
  }

  forget(resource: string): void {
    this.#stages.delete(resource);
  }
}
