// Snippets for the timers.

import { setTimeout as sleep } from "node:timers/promises";
import { failureOf, type Snippets } from "./snippet.ts";

export const TIMERS_PROMISES: Snippets = {
  "setTimeout: signal": () => failureOf(() => sleep(60_000, "late", { signal: AbortSignal.abort() }), "name"),
};
