// Runs the scheduler for the main thread. A large CIB is planned in a worker thread, which starts on first use.
// A small cluster never has that thread: it would cost more time and memory than the plans.

import type { Worker } from "node:worker_threads";
import type { Element } from "../../kernel/cib/element.ts";
import { isLarge } from "../../model/capacity.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { errorText } from "../../os/errors.ts";
import { startWorker } from "../../os/threads.ts";
import type { Plan } from "../../services/messages.ts";
import type { Synapse } from "../../services/transition.ts";
import { BUILD, optionsAt, timedSchedule } from "./plans.ts";
import { CibThread } from "./thread.ts";
import type { FromPlanner, ToPlanner } from "./worker.ts";

/**
 * A thread that takes longer is terminated. Linux would soon kill the whole node for a real-time thread that never
 * blocks (os/scheduling-priority.ts).
 */
export const REPLY_TIMEOUT_MS = 25_000;
/** After a failure, no thread is started for this long. */
export const RESTART_DELAY_MS = 600_000;

/** Computes plans, one at a time. */
export class Planner {
  readonly #warn: (text: string) => void;
  readonly #start: () => Worker;
  readonly #serialize = concurrencyLimit(1);
  #thread: CibThread<ToPlanner, FromPlanner> | undefined;
  #isBroken = false;

  constructor(warn: (text: string) => void, start = () => startWorker("planner", { workerData: BUILD })) {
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
    return await this.#serialize(async () => {
      try {
        return this.#isBroken ? undefined : await this.#planInThread(cib, nowEpochSeconds);
      } catch (error) {
        this.#giveUp(error);
        return undefined;
      }
    });
  }

  /** Stops the thread after its current work, to free its memory. */
  stopThread(): Promise<void> {
    return this.#serialize(async () => {
      await this.#thread?.channel.end();
      this.#thread = undefined;
    });
  }

  async #planInThread(cib: Element, nowEpochSeconds: number): Promise<Plan> {
    this.#thread ??= new CibThread(this.#start(), REPLY_TIMEOUT_MS);
    const synapses: Synapse[] = [];
    let reply = await this.#thread.request({ type: "plan", nowEpochSeconds }, cib);
    for (; reply.type === "synapses"; reply = await this.#thread.request({ type: "more" }))
      synapses.push(...reply.synapses);

    const { graph } = reply.plan;
    return { ...reply.plan, graph: { ...graph, synapses: synapses.concat(graph.synapses) } };
  }

  #giveUp(error: unknown): void {
    void this.stopThread();
    this.#isBroken = true;
    setTimeout(() => {
      this.#isBroken = false;
    }, RESTART_DELAY_MS).unref();
    this.#warn(
      `The planner thread has failed (${errorText(error)}). For ${RESTART_DELAY_MS / 60_000} minutes this node plans without it, and answers more slowly. Restart the node if this recurs.`,
    );
  }
}
