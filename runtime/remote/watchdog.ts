// The watchdog device of a remote node.

import type { WatchdogDevice } from "../kernel/watchdog/types.ts";
import type { MachineSettings } from "../node/config/config.ts";
import { type ArmedWatchdog, armWatchdog } from "../node/fencing/watchdog-device.ts";
import type { Log } from "../os/log.ts";

type Settings = Pick<MachineSettings, "watchdog" | "stateDirectory">;

export class DaemonWatchdog {
  /** Why the watchdog could not be armed at the last attempt. */
  problem: string | undefined;
  readonly #settings: Settings;
  readonly #log: Log;
  #armed: ArmedWatchdog | undefined;

  constructor(settings: Settings, log: Log) {
    this.#settings = settings;
    this.#log = log;
  }

  arm(timeoutMs: number): WatchdogDevice {
    this.disarm();
    const armed = armWatchdog(this.#settings.watchdog, timeoutMs, this.#settings.stateDirectory);
    if ("problem" in armed) {
      this.problem = armed.problem;
      return armed;
    }

    this.#armed = armed;
    return { timeoutMs: armed.timeoutMs };
  }

  feed(): void {
    const text = this.#armed?.feed();
    if (text !== undefined) this.#log.write("warn", text, { code: "watchdog-unfed" });
  }

  disarm(): void {
    this.#armed?.disarm();
    this.#armed = undefined;
    this.problem = undefined;
  }
}
