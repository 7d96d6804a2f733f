// `node:timers/promises`. A wait also ends, with an error, at the deadline of its call.

import { findCall } from "../call.ts";
import { abortError } from "../errors.ts";
import * as timers from "./timers.ts";

interface TimerOptions {
  readonly signal?: AbortSignal | undefined;
}

export function setTimeout<Value = void>(
  delayMs = 1,
  value?: Value,
  options: TimerOptions = {},
): Promise<Value | undefined> {
  const signals = [options.signal, findCall()?.context.signal].filter((signal) => signal !== undefined);
  return new Promise((resolve, reject) => {
    const finish = (): void => {
      timer.close();
      for (const signal of signals) signal.removeEventListener("abort", finish);
      const aborted = signals.find((signal) => signal.aborted);
      if (aborted === undefined) resolve(value);
      else reject(abortError(aborted));
    };
    const timer = timers.setTimeout(finish, delayMs);
    for (const signal of signals) signal.addEventListener("abort", finish);
    if (signals.some((signal) => signal.aborted)) finish();
  });
}

export function setImmediate<Value = void>(value?: Value): Promise<Value | undefined> {
  return new Promise((resolve) => timers.setImmediate(() => resolve(value)));
}

export async function* setInterval<Value = void>(
  delayMs = 1,
  value?: Value,
  options: TimerOptions = {},
): AsyncGenerator<Value | undefined> {
  for (;;) yield await setTimeout(delayMs, value, options);
}

export const scheduler = {
  wait: (delayMs: number, options?: TimerOptions) => setTimeout(delayMs, undefined, options),
  yield: () => setImmediate(),
};

export default { setTimeout, setImmediate, setInterval, scheduler };
