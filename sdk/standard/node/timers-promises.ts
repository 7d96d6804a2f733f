// `node:timers/promises`. A wait also ends, with an error, at the deadline of its call.

import { findCall } from "../call.ts";
import { delay, nextTurn as setImmediate, type TimerOptions } from "./timers.ts";

export { setImmediate };

export function setTimeout<Value = void>(
  delayMs = 1,
  value?: Value,
  options: TimerOptions = {},
): Promise<Value | undefined> {
  return delay(delayMs, value, options.signal, findCall()?.context.signal);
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
