// Runs the scheduler for the main thread. A large CIB is planned in a worker thread, which starts on first use.
// A small cluster never has that thread: it would cost more time and memory than the plans.

import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Worker } from "node:worker_threads";
import { assert } from "../../kernel/assert.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isLarge } from "../../model/capacity.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { startWorker } from "../../os/threads.ts";
import type { Plan } from "../../services/messages.ts";
import type { Disturbance, Placement } from "../../services/scheduler/mod.ts";
import type { Synapse } from "../../services/transition.ts";
import { copyPieces } from "./copy.ts";
import { BUILD, optionsAt, reasonsOf, timedSchedule } from "./plans.ts";
import type { FromPlanner, ToPlanner } from "./protocol.ts";

/** A slower thread is terminated, because the kernel would soon kill the whole node for it (scheduling-priority.ts). */
export const REPLY_TIMEOUT_MS = 25_000;
/** After a failure, no thread is started for this long. */
export const RESTART_DELAY_MS = 600_000;

/** One worker thread. Once it has failed, every call rejects. */
class Thread {
  readonly #worker: Worker;
  readonly #failed = new AbortController();
  #copied: Element | undefined;

  constructor(worker: Worker) {
    this.#worker = worker;
    worker.on("error", (error) => this.#failed.abort(error));
    worker.on("exit", (code) => this.#failed.abort(new Error(`it ended with code ${code}`)));
  }

  async copy(cib: Element): Promise<void> {
    let isFirst = true;
    for (const steps of copyPieces(this.#copied, cib)) {
      if (!isFirst) await nextTurn();
      isFirst = false;
      this.#post({ type: "copy", steps });
    }
    this.#copied = cib;
  }

  async request(message: ToPlanner): Promise<FromPlanner> {
    this.#post(message);
    const receive = (signal: AbortSignal) =>
      once(this.#worker, "message", { signal }).finally(() => signal.throwIfAborted());
    const [reply] = await withDeadline(REPLY_TIMEOUT_MS, receive, this.#failed.signal);
    // Otherwise Node.js would deliver the next reply in the same turn of the event loop.
    await nextTurn();
    return reply;
  }

  #post(message: ToPlanner): void {
    this.#worker.postMessage(message);
  }

  async end(): Promise<void> {
    await this.#worker.terminate();
  }
}

/** Computes plans and explanations, one at a time. */
export class Planner {
  readonly #warn: (text: string, error: unknown) => void;
  readonly #start: () => Worker;
  readonly #serialize = concurrencyLimit(1);
  #thread: Thread | undefined;
  #isBroken = false;

  constructor(
    warn: (text: string, error: unknown) => void,
    start = () => startWorker("planner", { workerData: BUILD }),
  ) {
    this.#warn = warn;
    this.#start = start;
  }

  /** Whether this CIB is planned in the worker thread. */
  usesThread(cib: Element): boolean {
    return !this.#isBroken && isLarge(cib);
  }

  /** Undefined when the thread has failed. */
  async plan(cib: Element, nowEpochSeconds: number): Promise<Plan | undefined> {
    if (!isLarge(cib)) return timedSchedule(cib, optionsAt(nowEpochSeconds));
    return await this.#withCopy(cib, async (thread) => {
      const synapses: Synapse[] = [];
      let reply = await thread.request({ type: "plan", nowEpochSeconds });
      for (; reply.type === "synapses"; reply = await thread.request({ type: "more" }))
        synapses.push(...reply.synapses);
      assert(reply.type === "plan", "unexpected reply from the planner");
      const { graph } = reply.plan;
      return { ...reply.plan, graph: { ...graph, synapses: synapses.concat(graph.synapses) } };
    });
  }

  /** The effects of the plan at that time, with their causes. Empty if the thread has failed. */
  async explain(cib: Element, nowEpochSeconds: number): Promise<readonly Disturbance[]> {
    if (!isLarge(cib)) return reasonsOf(cib, nowEpochSeconds);
    const reply = await this.#withCopy(cib, (thread) => thread.request({ type: "explain", nowEpochSeconds }));
    return reply?.type === "reasons" ? reply.reasons : [];
  }

  /** Always computed in the thread, since any client may request it. Undefined when the thread has failed. */
  async placements(cib: Element, nowEpochSeconds: number): Promise<readonly Placement[] | undefined> {
    const reply = await this.#withCopy(cib, (thread) => thread.request({ type: "place", nowEpochSeconds }));
    return reply?.type === "placements" ? reply.placements : undefined;
  }

  /** Stops the thread after its current work, to free its memory. */
  stopThread(): Promise<void> {
    return this.#serialize(async () => {
      await this.#thread?.end();
      this.#thread = undefined;
    });
  }

  #withCopy<Result>(cib: Element, work: (thread: Thread) => Promise<Result>): Promise<Result | undefined> {
    return this.#serialize(async () => {
      if (this.#isBroken) return undefined;
      try {
        this.#thread ??= new Thread(this.#start());
        await this.#thread.copy(cib);
        return await work(this.#thread);
      } catch (error) {
        this.#giveUp(error);
        return undefined;
      }
    });
  }

  #giveUp(error: unknown): void {
    void this.stopThread();
    this.#isBroken = true;
    setTimeout(() => {
      this.#isBroken = false;
    }, RESTART_DELAY_MS).unref();
    this.#warn(
      `The planner thread has failed (${errorText(error)}). For ${RESTART_DELAY_MS / 60_000} minutes this node plans without it, answers more slowly, and notes no reasons for moves. Restart the node if this recurs.`,
      error,
    );
  }
}
