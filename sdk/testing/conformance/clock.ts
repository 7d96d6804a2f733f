// Virtual clock of one call. When the plugin is only waiting, the clock jumps to its next timer.
//
// `setTimeout`, `timers/promises`, `AbortSignal.timeout`, `Date.now()` and `performance.now()` follow this clock within
// the call. Otherwise a correct timeout in a plugin or library would look like a hang.

import { AsyncLocalStorage, createHook } from "node:async_hooks";

/** Internals of a Node.js timer, which has no public way to fire early. A timer without them runs in real time. */
interface NodeTimer {
  _idleTimeout: number;
  readonly _destroyed: boolean;
  refresh(): void;
}

interface Timer {
  readonly dueMs: number;
  readonly fires: (() => void) | NodeTimer;
  /**
   * The timer is most likely the pause before a retry, so the clock waits only briefly for the thread pool before it
   * fires.
   */
  readonly isPause?: boolean;
}

function isNodeTimer(value: object): value is NodeTimer {
  return "_idleTimeout" in value && "_destroyed" in value && "refresh" in value;
}

const current = new AsyncLocalStorage<CallClock>();
const open = new Set<CallClock>();
let restoreClocks = (): void => undefined;

const hook = createHook({
  init(_id, type, _trigger, resource) {
    if (type === "Timeout" && isNodeTimer(resource)) current.getStore()?.adopt(resource);
    else if (type === "ZLIB" || type.endsWith("REQUEST")) current.getStore()?.noteThreadPool();
  },
});

/** Adds the running call's virtual time to `owner.now()`. Returns the undo function. */
function shift(owner: { now(): number }): () => void {
  const original = Object.getOwnPropertyDescriptor(owner, "now");
  const real = owner.now.bind(owner);
  const value = (): number => real() + (current.getStore()?.elapsedMs ?? 0);
  Object.defineProperty(owner, "now", { value, configurable: true, writable: true });
  return () =>
    void (original === undefined
      ? Reflect.deleteProperty(owner, "now")
      : Object.defineProperty(owner, "now", original));
}

/** This share of a timer passes in real time: it may be the timeout of a computation that the kit cannot see. */
const REAL_SHARE = 0.01;
const MAX_REAL_WAIT_MS = 250;

export class CallClock {
  elapsedMs = 0;
  readonly #limitMs: number;
  readonly #onAdvance: (ms: number) => Promise<void>;
  #timers: Timer[] = [];
  #usesThreadPool = false;

  /** `onAdvance`: advances the fake world by the same time. */
  constructor(limitMs: number, onAdvance: (ms: number) => Promise<void>) {
    this.#limitMs = limitMs;
    this.#onAdvance = onAdvance;
  }

  get remainingMs(): number {
    return this.#limitMs - this.elapsedMs;
  }

  /** Runs `work`, and all that it starts, on this clock, until `close`. */
  run<Result>(work: () => Result): Result {
    if (open.size === 0) {
      const undo = [shift(Date), shift(performance)];
      restoreClocks = () => undo.map((each) => each());
      hook.enable();
    }
    open.add(this);
    return current.run(this, work);
  }

  close(): void {
    if (!open.delete(this) || open.size > 0) return;
    hook.disable();
    restoreClocks();
  }

  wait(ms: number, isPause = false): Promise<void> {
    return new Promise(
      (fires) => void this.#timers.push({ dueMs: this.elapsedMs + Math.max(0, Math.ceil(ms)), fires, isPause }),
    );
  }

  /** Puts a timer that the plugin has created on this clock. */
  adopt(timer: NodeTimer): void {
    this.#timers.push({ dueMs: this.elapsedMs + timer._idleTimeout, fires: timer });
  }

  /**
   * Records whether the call has work in the thread pool, such as a key derivation. That work takes real time, so the
   * clock must not jump at once.
   */
  noteThreadPool(isUsed = true): void {
    this.#usesThreadPool = isUsed;
  }

  #next(): Timer | undefined {
    this.#timers = this.#timers.filter(({ fires }) => typeof fires === "function" || !fires._destroyed);
    return this.#timers.reduce<Timer | undefined>((a, b) => (a !== undefined && a.dueMs <= b.dueMs ? a : b), undefined);
  }

  /**
   * Real time for which the call must be idle before the clock may jump. Undefined if it has no timer. A jump while the
   * plugin still computes would fire its timeout too early, so:
   * - With work in the thread pool, the clock waits longest, unless the timer is only a pause.
   * - Without such work, a wait of the kit's own (`wait`) fires at once.
   * - Otherwise a small share of the timer passes in real time.
   */
  requiredIdleMs(): number | undefined {
    const next = this.#next();
    if (next === undefined) return undefined;
    if (this.#usesThreadPool && next.isPause !== true) return MAX_REAL_WAIT_MS;
    if (!this.#usesThreadPool && typeof next.fires === "function") return 0;
    return Math.min((next.dueMs - this.elapsedMs) * REAL_SHARE, MAX_REAL_WAIT_MS);
  }

  /** Jumps to the next timer and fires it. False if the limit comes first. */
  async advance(): Promise<boolean> {
    const next = this.#next();
    if (next === undefined) return true;
    const toMs = Math.max(this.elapsedMs, Math.min(next.dueMs, this.#limitMs));
    await this.#onAdvance(toMs - this.elapsedMs);
    this.elapsedMs = toMs;
    this.#usesThreadPool = false;
    if (next.dueMs >= this.#limitMs) return false;

    this.#timers = this.#timers.filter((timer) => timer !== next);
    if (typeof next.fires === "function") next.fires();
    else await this.#fire(next.fires);
    return true;
  }

  /** Fires a real timer early, by restarting it with a delay of 1 ms. */
  async #fire(timer: NodeTimer): Promise<void> {
    const delayMs = timer._idleTimeout;
    timer._idleTimeout = 1;
    timer.refresh();
    // Timers of equal length fire in creation order.
    await new Promise((resolve) => void setTimeout(resolve, 1));
    if (timer._idleTimeout === 1) timer._idleTimeout = delayMs;
    // An interval keeps running.
    if (!timer._destroyed) this.adopt(timer);
  }
}
