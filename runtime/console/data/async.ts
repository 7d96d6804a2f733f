// Asynchronous work of the page.

import { type Inputs, useEffect } from "preact/hooks";

export const sleep = (durationMs: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, durationMs));

/**
 * Starts `work` whenever the inputs change. `ended` is aborted at their next change, or when the component unmounts.
 */
export function useAsyncEffect(work: (ended: AbortSignal) => Promise<void>, inputs: Inputs): void {
  useEffect(() => {
    const controller = new AbortController();
    void work(controller.signal);
    return () => controller.abort();
  }, inputs);
}
