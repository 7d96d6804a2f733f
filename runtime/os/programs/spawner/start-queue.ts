// Queues the starts of resources' services and programs, and decides who spawns them. A spawn blocks its thread, so a
// node with many hands them to a helper process, the spawner. A small node spawns them itself, and saves that memory.
//
// The spawner can die, so it gets only what survives that: services, which can be found again, and the programs of
// calls that can be repeated.
//
// Fence agents, alert programs and sandboxes bypass the queue, so that they never wait behind resources.
//
// A thread would not do: a service inherits its mark (processes/marks.ts) as a resource limit of the whole process, and
// a hung thread cannot be killed.
//
// The node does without a spawner if native calls are missing, if the spawner may not read the node's descriptors, or
// if an upgrade has changed its protocol or Node.js. If a spawner is killed between starting a program and reporting
// it, that program runs to its end.

import { setImmediate as nextTurn } from "node:timers/promises";
import { errorText } from "../../errors.ts";
import { type Child, type ChildRequest, spawnChild } from "../child.ts";

export interface Spawner {
  readonly isReady: boolean;
  readonly isFull: boolean;
  /** Always settles: a spawner that is stuck is killed. */
  start(request: ChildRequest): Promise<Child>;
}

/** `problem`: why it ended, unless it was idle. */
export type OnSpawnerEnd = (problem: string | undefined) => void;

/** Whether the process had started is unknown. */
export class SpawnerLostError extends Error {
  constructor() {
    super("the node's spawner process has ended");
  }
}

/** The spawner has ended before it got to this start. */
export class NotBegunError extends Error {}

export interface SpawnerOptions {
  open(onEnd: OnSpawnerEnd): Spawner;
  onProblem(text: string): void;
  /** The spawner is used from this many running services, or programs within `BURST_MS`. */
  readonly threshold?: number;
}

/** So many spawns take about as long as the start of a spawner. A node with fewer resources keeps none. */
const THRESHOLD = 50;
const BURST_MS = 5_000;
/**
 * The pause after a spawner has failed. The cause, such as an upgrade or a lack of memory, is unlikely to go away
 * sooner.
 */
const RETRY_MS = 60_000;

interface Caller {
  readonly resource: string;
  readonly signal: AbortSignal;
  readonly isRepeatable?: boolean | undefined;
}

interface QueuedStart extends Caller {
  readonly request: ChildRequest;
  /** Takes it out of the queue, and settles it with the result. */
  begin(result: Promise<Child>): void;
}

export class StartQueue {
  /** The number of spawners that have died or were killed. */
  lostSpawners = 0;
  readonly #queue = new Set<QueuedStart>();
  /** Starts that the spawner has got, and whose callers have given up, with their resources. */
  readonly #abandoned = new Map<Promise<void>, string>();
  #options: SpawnerOptions | undefined;
  #spawner: Spawner | undefined;
  #retryAtMs = 0;
  /** The number of services that run or are queued. */
  #services = 0;
  #burst = { untilMs: 0, programs: 0, programsBefore: 0 };
  #hasSpawnedThisTurn = false;

  /** Without this, everything is spawned in this thread. */
  useSpawner(options: SpawnerOptions): void {
    this.#options = options;
    this.#retryAtMs = 0;
  }

  /**
   * Rejects with the system's error, with SpawnerLostError, or with the signal's reason if it aborts in the queue. A
   * later abort does not prevent the start, so the caller must check the signal.
   */
  async start(request: ChildRequest, caller: Caller): Promise<Child> {
    try {
      return await this.#enqueue(request, caller);
    } catch (error) {
      if (error instanceof NotBegunError) return await this.start(request, caller);
      throw error;
    }
  }

  #enqueue(request: ChildRequest, caller: Caller): Promise<Child> {
    const { signal } = caller;
    signal.throwIfAborted();
    const started = new Promise<Child>((resolve, reject) => {
      const leave = (): void => {
        this.#queue.delete(queued);
        signal.removeEventListener("abort", onAbort);
      };
      const onAbort = (): void => {
        leave();
        reject(signal.reason);
      };
      const begin = (result: Promise<Child>): void => {
        leave();
        resolve(result);
      };
      const queued = { ...caller, request, begin };
      this.#queue.add(queued);
      signal.addEventListener("abort", onAbort);
    });
    if (request.role === "service") this.#countService(started);
    else this.#currentBurst().programs += 1;
    this.#dispatch();
    return started;
  }

  /**
   * The spawner still carries out a start whose caller has given up. This returns undefined if the resource has no such
   * start. Otherwise it resolves when these starts have settled, and their callers have seen the processes.
   */
  abandonedStarts(resource: string): Promise<unknown> | undefined {
    const own = [...this.#abandoned].filter(([, of]) => of === resource).map(([seen]) => seen);
    return own.length === 0 ? undefined : Promise.all(own);
  }

  #countService(started: Promise<Child>): void {
    const end = (): void => {
      this.#services -= 1;
    };
    this.#services += 1;
    started.then(({ exited }) => exited).then(end, end);
  }

  /** The numbers of programs that were queued in the present period of BURST_MS, and in the period before it. */
  #currentBurst(): { programs: number; programsBefore: number } {
    const nowMs = performance.now();
    const { untilMs, programs } = this.#burst;
    if (nowMs >= untilMs)
      this.#burst = {
        untilMs: nowMs + BURST_MS,
        programs: 0,
        programsBefore: nowMs < untilMs + BURST_MS ? programs : 0,
      };
    return this.#burst;
  }

  /**
   * The spawner, if it is to make this start. Undefined if the node spawns it itself: for a program that cannot be
   * repeated, below the threshold, and while no spawner is ready. This opens a spawner if the load calls for one, but
   * nothing waits for its start.
   */
  #spawnerFor({ request: { role }, isRepeatable = false }: QueuedStart): Spawner | undefined {
    const options = this.#options;
    if (options === undefined || (role === "program" && !isRepeatable)) return undefined;

    const { programs, programsBefore } = this.#currentBurst();
    // A service keeps the spawner alive, so a burst of programs is no reason to send one there.
    const load = role === "service" ? this.#services : Math.max(this.#services, programs, programsBefore);
    if (load < (options.threshold ?? THRESHOLD)) return undefined;
    if (this.#spawner === undefined && performance.now() >= this.#retryAtMs) this.#open(options);
    return this.#spawner?.isReady ? this.#spawner : undefined;
  }

  #open(options: SpawnerOptions): void {
    const onEnd = (problem: string | undefined): void => {
      this.#spawner = undefined;
      if (problem === undefined) return;
      this.lostSpawners += 1;
      this.#retryAtMs = performance.now() + RETRY_MS;
      options.onProblem(
        `The spawner process ended (${problem}). Services keep running, and the node starts processes itself.`,
      );
    };
    try {
      this.#spawner = options.open(onEnd);
    } catch (error) {
      onEnd(errorText(error));
    }
  }

  #dispatch(): void {
    for (const next of this.#queue) {
      const spawner = this.#spawnerFor(next);
      if (spawner === undefined ? this.#hasSpawnedThisTurn : spawner.isFull) return;
      next.begin(spawner === undefined ? this.#spawnHere(next) : this.#spawnIn(spawner, next));
    }
  }

  /** Spawns in this thread, at most once in each turn of the event loop, so that other work runs in between. */
  #spawnHere({ request }: QueuedStart): Promise<Child> {
    this.#hasSpawnedThisTurn = true;
    setImmediate(() => {
      this.#hasSpawnedThisTurn = false;
      this.#dispatch();
    });
    return spawnChild(request);
  }

  #spawnIn(spawner: Spawner, { request, resource, signal }: QueuedStart): Promise<Child> {
    const started = spawner.start(request);
    const onAbort = (): void => this.#abandon(resource, settled);
    const onSettled = (): void => {
      signal.removeEventListener("abort", onAbort);
      this.#dispatch();
    };
    const settled = started.then(onSettled, onSettled);
    signal.addEventListener("abort", onAbort);
    return started;
  }

  #abandon(resource: string, settled: Promise<void>): void {
    const seen = settled.then(async () => {
      await nextTurn();
      this.#abandoned.delete(seen);
    });
    this.#abandoned.set(seen, resource);
  }
}

/** Module state, because the thread that it protects serves the whole node. */
export const resourceStarts = new StartQueue();
