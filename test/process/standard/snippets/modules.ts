// The snippets of each module, by its name without `node:`.

import type { Snippets } from "./snippet.ts";
import { TIMERS_PROMISES } from "./timers.ts";

export const MODULES: Readonly<Record<string, Snippets>> = {
  "timers/promises": TIMERS_PROMISES,
};
