// Drains replaced plugin processes: closes each once its calls have finished.

import { poll } from "../../os/poll.ts";
import type { PluginProcess } from "../sandbox/plugin-process.ts";

/** The minimum time before a process is closed, so that a caller that has just obtained it finds it alive. */
const MIN_DRAIN_MS = 1_000;
/** Maximum delay, even if a call is still running. */
const MAX_DRAIN_MS = 600_000;
const DRAIN_POLL_MS = 250;

export class Drain {
  readonly #ending = new Set<Promise<void>>();
  #closed = false;

  add(pluginProcess: PluginProcess): void {
    const drained = this.#end(pluginProcess);
    this.#ending.add(drained);
    void drained.finally(() => this.#ending.delete(drained));
  }

  /** Stops waiting for calls. Resolves when all processes have exited. */
  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all(this.#ending);
  }

  async #end(pluginProcess: PluginProcess): Promise<void> {
    const startMs = performance.now();
    const waited = (): number => performance.now() - startMs;
    const isDrained = () => waited() >= MIN_DRAIN_MS && !pluginProcess.busy;
    await poll(() => this.#closed || isDrained(), { intervalMs: DRAIN_POLL_MS, timeoutMs: MAX_DRAIN_MS });
    await pluginProcess.close();
  }
}
