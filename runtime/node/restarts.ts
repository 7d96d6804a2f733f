// Prepares a member for a crash of its process: keeps the run log (services/run-log.ts), and has the network thread
// keep the crash notice (network/crash-notice.ts). The log is in the boot memory: a directory in a memory file system.

import { uptime } from "node:os";
import { Check } from "typebox/schema";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { RestartReport } from "../model/fencing/restarts.ts";
import { tryParseJson } from "../model/values/text.ts";
import { epochMs } from "../os/clock.ts";
import { EXIT } from "../os/errors.ts";
import type { BootMemory } from "../plugin-host/mod.ts";
import { attributesToInherit } from "../services/controller/maintenance/restarted.ts";
import {
  logAfterCleanStop,
  logAfterStart,
  mayRejoinAfterCrash,
  type RunLog,
  restartReportOf,
  runLogSchema,
} from "../services/run-log.ts";
import type { NodeConfig } from "./config/config.ts";
import { isWatchdogArmed, refuseBeforeReset } from "./fencing/watchdog-device.ts";
import type { NetworkLink } from "./network/worker-link.ts";
import type { NodeHost } from "./node-host.ts";
import type { NodeEnd } from "./node-host-deps.ts";

/** The file's name. It has no ".json", because such files in the boot memory belong to resources. */
const FILE = "runs";

/** The variable in which systole.service names the file of the crash notice. */
const NOTICE_VARIABLE = "SYSTOLE_CRASH_NOTICE";

export class Run {
  /** The report of this restart. Undefined if the log cannot be written. */
  readonly report: RestartReport | undefined;
  readonly #config: NodeConfig;
  readonly #memory: BootMemory;
  readonly #incarnation: Incarnation;
  #log: RunLog;

  /**
   * Notes the start of an incarnation. `hasPrograms`: programs of an earlier process's unfinished operations may still
   * run.
   * @throws SystoleError `watchdog` if an earlier process has left a watchdog armed that this one may not take over.
   */
  constructor(config: NodeConfig, memory: BootMemory, incarnation: Incarnation, hasPrograms: boolean) {
    this.#config = config;
    this.#memory = memory;
    this.#incarnation = incarnation;

    const stored = tryParseJson(memory.read(FILE) ?? "");
    const before = Check(runLogSchema, stored) ? stored : undefined;
    const inheritsWatchdog = before?.mayRejoin === true && isWatchdogArmed(config.stateDirectory);
    if (!inheritsWatchdog) refuseBeforeReset(config.stateDirectory);

    this.#log = logAfterStart(before, incarnation, uptime() * 1_000);
    const isLogged = this.#write(this.#log);
    // Only the report tells the peers that the watchdog has not reset this machine.
    if (!isLogged) refuseBeforeReset(config.stateDirectory);
    this.report = isLogged ? { ...restartReportOf(this.#log, hasPrograms, epochMs()), inheritsWatchdog } : undefined;
  }

  /** Keeps the log and the notice up to date, until the node has `ended`. */
  follow(host: NodeHost, network: NetworkLink, ended: Promise<NodeEnd>): void {
    const { self, transport } = this.#config;
    const noticeFile = transport.name === "udp" ? process.env[NOTICE_VARIABLE] : undefined;

    const changed = (): void => {
      const log = this.#log;
      const attributes = attributesToInherit(host.cib, self.id, this.#incarnation) ?? log.attributes ?? [];
      const mayRejoin = mayRejoinAfterCrash(log, host.standing, host.stopping);
      if (mayRejoin !== log.mayRejoin) network.post({ type: "notice-file", path: mayRejoin ? noticeFile : undefined });
      if (mayRejoin !== log.mayRejoin || attributes !== log.attributes) this.#write({ ...log, attributes, mayRejoin });
    };
    const stop = host.events.listen({ changed });

    void ended.then(({ code, withServices }) => {
      stop();
      if (code === EXIT.ok) this.#write(logAfterCleanStop(this.#log));
      else if (withServices) this.#write({ ...this.#log, attributes: [] });
    });
  }

  #write(log: RunLog): boolean {
    this.#log = log;
    return this.#memory.write(FILE, JSON.stringify(log));
  }
}
