// `node:timers` and the timer globals. A callback runs as part of the call that set it, and its exception fails that
// call.

import { findCall } from "../call.ts";
import { abortError } from "../errors.ts";
import { realGlobal } from "../real-global.ts";

type Callback = (...args: never[]) => unknown;

/** The callback bound to the running call. */
export function inCall(callback: Callback, args: readonly unknown[] = []): () => void {
  if (typeof callback !== "function") throw new TypeError("The callback must be a function.");
  const call = findCall();
  const run = (): void => void Reflect.apply(callback, undefined, args);
  return call === undefined ? run : () => call.guard(run);
}

/** Timers that were converted to a number, by which they can be cleared. */
const numbered = new Map<number, Timeout>();
let lastNumber = 0;

class Timeout {
  readonly #callback: Callback;
  readonly #args: readonly unknown[];
  readonly #delayMs: number;
  readonly #repeats: boolean;
  #disarm: (() => void) | undefined;
  #number: number | undefined;
  #cleared = false;
  #referenced = true;

  constructor(callback: Callback, args: readonly unknown[], delayMs: number, repeats: boolean) {
    this.#callback = callback;
    this.#args = args;
    this.#delayMs = delayMs;
    this.#repeats = repeats;
    this.refresh();
  }

  /** Restarts the delay within the current call: libraries keep one timer for all their work. */
  refresh(): this {
    this.#disarm?.();
    const call = findCall();
    // A call that has used a standard API sets no timer after its end, or a client library would reconnect for ever.
    // The timers of a call that has used none keep running after its end.
    if (this.#cleared || (call?.ended === true && call.usedStandardApi)) return this;

    const run = inCall(this.#callback, this.#args);
    const fire = (): void => {
      if (!this.#repeats) this.#disarm?.();
      run();
    };
    const handle = (this.#repeats ? realGlobal.setInterval : realGlobal.setTimeout)(fire, this.#delayMs);

    const forget = call?.onEnd(() => {
      if (call.usedStandardApi) this.#disarm?.();
    });
    this.#disarm = () => {
      realGlobal.clearTimeout(handle);
      forget?.();
      if (this.#number !== undefined) numbered.delete(this.#number);
    };
    return this;
  }

  close(): this {
    this.#cleared = true;
    this.#disarm?.();
    return this;
  }

  ref(): this {
    this.#referenced = true;
    return this;
  }

  unref(): this {
    this.#referenced = false;
    return this;
  }

  hasRef(): boolean {
    return this.#referenced;
  }

  [Symbol.toPrimitive](): number {
    if (this.#number === undefined) {
      lastNumber += 1;
      this.#number = lastNumber;
      numbered.set(lastNumber, this);
    }
    return this.#number;
  }
}

export type { Timeout };

export function setTimeout(callback: Callback, delayMs = 1, ...args: unknown[]): Timeout {
  return new Timeout(callback, args, delayMs, false);
}

export function setInterval(callback: Callback, delayMs = 1, ...args: unknown[]): Timeout {
  return new Timeout(callback, args, delayMs, true);
}

export function clearTimeout(timer: unknown): void {
  (timer instanceof Timeout ? timer : numbered.get(Number(timer)))?.close();
}

export const clearInterval = clearTimeout;

/**
 * Unlike a timeout, an immediate is not cancelled when its call ends: a library's scheduler would wait for it for ever.
 */
export function setImmediate(callback: Callback, ...args: unknown[]): NodeJS.Immediate {
  return realGlobal.setImmediate(inCall(callback, args));
}

export function clearImmediate(immediate: NodeJS.Immediate | undefined): void {
  realGlobal.clearImmediate(immediate);
}

export function queueMicrotask(callback: Callback): void {
  realGlobal.queueMicrotask(inCall(callback));
}

export interface TimerOptions {
  readonly signal?: AbortSignal | undefined;
}

/** Resolves with `value` after the delay. Rejects when one of the signals fires. */
export function delay<Value>(delayMs: number, value: Value, ...given: (AbortSignal | undefined)[]): Promise<Value> {
  const signals = given.filter((signal) => signal !== undefined);
  return new Promise((resolve, reject) => {
    const finish = (): void => {
      timer.close();
      for (const signal of signals) signal.removeEventListener("abort", finish);
      const aborted = signals.find((signal) => signal.aborted);
      if (aborted === undefined) resolve(value);
      else reject(abortError(aborted));
    };
    const timer = setTimeout(finish, delayMs);
    for (const signal of signals) signal.addEventListener("abort", finish);
    if (signals.some((signal) => signal.aborted)) finish();
  });
}

export async function nextTurn<Value>(value?: Value, { signal }: TimerOptions = {}): Promise<Value | undefined> {
  await new Promise((resolve) => setImmediate(resolve));
  if (signal?.aborted === true) throw abortError(signal);
  return value;
}

const PROMISIFIED = Symbol.for("nodejs.util.promisify.custom");
Object.assign(setTimeout, {
  [PROMISIFIED]: (delayMs = 1, value?: unknown, options?: TimerOptions) => delay(delayMs, value, options?.signal),
});
Object.assign(setImmediate, { [PROMISIFIED]: nextTurn });

export default { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate };
