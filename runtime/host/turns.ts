// Work that has to take turns: with its like, or with everything else that this thread does.

import { setImmediate as nextTurn } from "node:timers/promises";
import type { Steps } from "../model/steps.ts";

/** Long work goes on for so long before sockets and timers get their turn. */
export const TURN_MS = 10;

/** Does long work, and lets other work come in between. */
export async function inTurns<Result>(steps: Steps<Result>, nowMs = () => performance.now()): Promise<Result> {
  for (let beganMs = nowMs(); ; ) {
    const step = steps.next();
    if (step.done) return step.value;
    if (nowMs() - beganMs < TURN_MS) continue;
    await nextTurn();
    beganMs = nowMs();
  }
}

/** Lets so many at a time; the others wait in order. */
export function turns(count: number): <Result>(start: () => Promise<Result>) => Promise<Result> {
  let free = count;
  const waiting: (() => void)[] = [];
  return async (start) => {
    if (free > 0) free -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await start();
    } finally {
      const next = waiting.shift();
      if (next === undefined) free += 1;
      else next();
    }
  };
}
