// Snippets for the timers.

import * as promises from "node:timers/promises";
import { promisify } from "node:util";
import { failureOf, type Snippets } from "./snippet.ts";

const aborted = () => ({ signal: AbortSignal.abort("why") });

export const TIMERS: Snippets = {
  "arguments, order, and clearing by number": async () => {
    const fired: string[] = [];
    clearTimeout(Number(setTimeout(() => fired.push("cleared"), 1)));
    setImmediate((name) => fired.push(name), "immediate");
    process.nextTick(() => fired.push("tick"));
    await new Promise((resolve) => setImmediate(() => setTimeout(resolve, 5)));
    return fired;
  },
  "a promisified timer takes a signal": () =>
    Promise.all([
      failureOf(() => promisify(setTimeout)(60_000, "late", aborted()), "name", "cause"),
      failureOf(() => promisify(setImmediate)("soon", aborted()), "name", "cause"),
    ]),
};

export const TIMERS_PROMISES: Snippets = {
  "setTimeout setImmediate setInterval: signal": () =>
    Promise.all([
      failureOf(() => promises.setTimeout(60_000, "late", aborted()), "name", "cause"),
      failureOf(() => promises.setImmediate("soon", aborted()), "name", "cause"),
      failureOf(() => promises.setInterval(60_000, "late", aborted())[Symbol.asyncIterator]().next(), "name", "cause"),
    ]),
  "setTimeout setImmediate setInterval: ref": async () => {
    const alive = setInterval(() => undefined, 1);
    const values = [
      await promises.setTimeout(1, "a", { ref: false }),
      await promises.setImmediate("b", { ref: false }),
    ];
    for await (const value of promises.setInterval(1, "c", { ref: false })) if (values.push(value) === 4) break;
    clearInterval(alive);
    return values;
  },
};
