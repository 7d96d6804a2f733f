// Tracks how far this node has come with each service, for the result of a failed stop or monitor. Unlike the history,
// that outlasts a cleanup.

import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import type { ResourceIdentity } from "../calls.ts";
import type { Operation } from "../operation.ts";
import { ACTIVATING, PROGRESS_NOTE } from "./history.ts";
import type { ExitStatus } from "./ocf.ts";

export class ServiceProgress {
  /** Without those that have only been probed. */
  readonly #stages: Map<string, "start" | "running">;

  constructor(recorded: readonly ResourceIdentity[] = []) {
    this.#stages = new Map(recorded.map(({ id }) => [id, "start"]));
  }

  /** Takes note of a result, and returns the operation to report. */
  follow(operation: Operation, { rc, status }: ExitStatus): Operation {
    const { action, intervalMs, resource, meta } = operation;
    const stage = this.#stages.get(resource.id) ?? "probe";
    const result = status === "done" ? withoutDegradation(rc) : undefined;
    if (status === "cancelled") return operation;

    if (ACTIVATING.has(action) && stage === "probe") this.#stages.set(resource.id, "start");
    if (action === "monitor" && (result === OCF.ok || result === OCF.promoted))
      this.#stages.set(resource.id, "running");

    const isStopped = action === "stop" ? result === OCF.ok : action === "monitor" && result === OCF.notRunning;
    if (isStopped && intervalMs === 0) this.forget(resource.id);

    const isNoted =
      (action === "stop" || action === "monitor") && !isStopped && this.#stages.get(resource.id) !== "running";
    return isNoted ? { ...operation, meta: { ...meta, [PROGRESS_NOTE]: stage } } : operation;
  }

  forget(resource: string): void {
    this.#stages.delete(resource);
  }
}
