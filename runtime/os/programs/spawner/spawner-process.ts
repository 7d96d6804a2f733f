// The node's end of one spawner, a helper process that starts programs for a busy node (start-queue.ts). This sends it
// starts, tracks its children, and ends it when it is idle or stuck.

import { errorText } from "../../errors.ts";
import { type Helper, startHelper } from "../../processes/helpers.ts";
import { allPids, processFacts, trySignal } from "../../processes/proc.ts";
import { grantedPriority } from "../../scheduling-priority.ts";
import { type Child, type ChildRequest, killGroup } from "../child.ts";
import { type FromSpawner, PROTOCOL, type ToSpawner } from "./protocol.ts";
import { RemoteChild } from "./remote-child.ts";
import { NotBegunError, type OnSpawnerEnd, type Spawner, SpawnerLostError } from "./start-queue.ts";

/**
 * Enough starts to keep the spawner busy during a long turn of the node's event loop. Further starts wait in the node,
 * where they can still be aborted.
 */
const MAX_PENDING_STARTS = 8;
/** An idle spawner ends after this time: the usual interval of monitors, and a little more. */
const IDLE_MS = 12_000;
/**
 * A spawner that reports no start for this long is stuck. A spawn takes milliseconds, unless the file system of its
 * program hangs. This is less than the default timeout of operations.
 */
const STUCK_MS = 10_000;

interface PendingStart {
  readonly request: ChildRequest;
  resolve(child: Child): void;
  reject(error: Error): void;
}

export class SpawnerProcess implements Spawner {
  readonly #helper: Helper<ToSpawner>;
  readonly #onEnd: OnSpawnerEnd;
  readonly #pending = new Map<number, PendingStart>();
  readonly #children = new Map<number, RemoteChild>();
  readonly #idleTimer: NodeJS.Timeout;
  /** Runs from the last answer, or from the first start since. */
  readonly #stuckTimer: NodeJS.Timeout;
  #state: "starting" | "ready" | "stuck" | "ended" = "starting";
  #lastId = 0;
  /** The spawner is known not to have begun the pending starts from this id on. */
  #notBegunFrom = Number.POSITIVE_INFINITY;
  /** Pending starts and unfinished programs. Only these keep the node alive. */
  #awaited = 0;
  #leftoverPipes = 0;

  constructor(onEnd: OnSpawnerEnd, { idleMs = IDLE_MS, stuckMs = STUCK_MS } = {}) {
    this.#onEnd = onEnd;
    // The spawner raises its own priority, and gives its children the settings with which it was started.
    const args = [PROTOCOL, `${process.pid}`, grantedPriority()?.cpu ?? "ordinary"];
    this.#helper = startHelper("spawner", { args }, (message: FromSpawner) => this.#receive(message));
    // Deferred, so that the spawner's last messages are read first.
    this.#helper.process.once("exit", (code, signal) => setImmediate(() => this.#end(signal ?? `exit code ${code}`)));
    this.#helper.process.once("error", (error) => this.#end(errorText(error)));
    this.#idleTimer = setTimeout(() => this.#endIfIdle(), idleMs).unref();
    this.#stuckTimer = setTimeout(() => this.#checkProgress(), stuckMs).unref();
    this.#await(0);
  }

  get isReady(): boolean {
    return this.#state === "ready";
  }

  get isFull(): boolean {
    return this.#pending.size >= MAX_PENDING_STARTS;
  }

  start(request: ChildRequest): Promise<Child> {
    this.#lastId += 1;
    const id = this.#lastId;
    if (this.#pending.size === 0) this.#stuckTimer.refresh();
    this.#await(1);
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { request, resolve, reject });
      this.#helper.send({ id, kind: "start", request });
    });
  }

  #checkProgress(): void {
    const [oldest] = this.#pending.keys();
    // Read its messages once more first, in case this process was stalled.
    setImmediate(() => {
      if (oldest !== undefined && this.#pending.has(oldest) && this.isReady) this.#kill();
    });
  }

  /** Kills the spawner, and the processes that it has started but not reported yet. */
  #kill(): void {
    this.#state = "stuck";
    // Stopped first: it must start no more, but remain the parent by which its unreported children are found.
    this.#helper.process.kill("SIGSTOP");
    const reported = new Set([...this.#children.values()].map(({ pid }) => pid));
    const unreported = allPids().filter(
      (pid) => !reported.has(pid) && processFacts(pid)?.parent === this.#helper.process.pid,
    );
    // The spawner begins its starts in order, and while it is stopped, even a child that has exited stays as a zombie.
    // So the number of unreported children tells how many of the pending starts have begun.
    this.#notBegunFrom = [...this.#pending.keys()][unreported.length] ?? Number.POSITIVE_INFINITY;
    for (const pid of unreported) {
      // Signal the pid too: a child has no process group of its own until shortly before its program is loaded.
      trySignal(pid, "SIGKILL");
      killGroup(pid, "SIGKILL");
    }
    this.#helper.process.kill("SIGKILL");
  }

  /** Adds to the count of awaited starts and programs. The spawner keeps the node alive only while that is above 0. */
  #await(change: number): void {
    this.#awaited += change;
    for (const handle of [this.#helper.process, this.#helper.channel]) {
      if (this.#awaited > 0) handle?.ref();
      else handle?.unref();
    }
  }

  #receive(message: FromSpawner): void {
    if (this.#state === "ended" || this.#state === "stuck") return;
    this.#idleTimer.refresh();
    if (message.kind === "ready") {
      this.#state = "ready";
      return;
    }
    if (message.kind === "leftover-pipes") {
      this.#leftoverPipes += message.change;
      return;
    }
    const { id } = message;
    if (message.kind === "started" || message.kind === "failed") {
      this.#settle(message);
      return;
    }
    const child = this.#children.get(id);
    child?.receive(message);
    if (message.kind !== "finished") return;
    this.#children.delete(id);
    if (child?.isProgram) this.#await(-1);
  }

  #settle(message: Extract<FromSpawner, { kind: "started" | "failed" }>): void {
    const { id } = message;
    const start = this.#pending.get(id);
    if (start === undefined) return;
    this.#pending.delete(id);
    this.#stuckTimer.refresh();
    this.#await(-1);
    if (message.kind === "failed") {
      start.reject(Object.assign(new Error(message.message), { code: message.code }));
      return;
    }
    const child = new RemoteChild(start.request, message, (toChild) => this.#helper.send({ id, ...toChild }));
    this.#children.set(id, child);
    if (child.isProgram) this.#await(1);
    start.resolve(child);
  }

  /** Ends an idle spawner. It stays while one of its services runs, because only a parent learns an exit status. */
  #endIfIdle(): void {
    if (!this.isReady || this.#pending.size > 0 || this.#children.size > 0 || this.#leftoverPipes > 0) return;
    this.#helper.process.kill("SIGKILL");
    this.#end(undefined);
  }

  #end(problem: string | undefined): void {
    if (this.#state === "ended") return;
    const wasStuck = this.#state === "stuck";
    this.#state = "ended";
    for (const timer of [this.#idleTimer, this.#stuckTimer]) clearTimeout(timer);
    this.#await(-this.#awaited);
    this.#onEnd(wasStuck ? "it was stuck in the start of a process" : problem);
    for (const [id, { reject }] of this.#pending)
      reject(id >= this.#notBegunFrom ? new NotBegunError() : new SpawnerLostError());
    for (const child of this.#children.values()) void child.lose();
  }
}
