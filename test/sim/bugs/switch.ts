// Selects the active bug of a patched build. The switch is global, so that a test shares it with the bundles it loads.

import type { InjectedBug } from "./patches.ts";

declare global {
  var injectedBug: InjectedBug | undefined;
}

/** Activates a bug until `run` has ended. Runs must not overlap. Unpatched code is not affected. */
export async function withBug<Result>(
  bug: InjectedBug | undefined,
  run: () => Result | Promise<Result>,
): Promise<Result> {
  globalThis.injectedBug = bug;
  try {
    return await run();
  } finally {
    globalThis.injectedBug = undefined;
  }
}
