// Prepares the process of a node or of a remote node's daemon for running services, and ends it at a bug.

import { once } from "node:events";
import { writeSync } from "node:fs";
import { escapeControls } from "../model/one-line.ts";
import { withDeadline } from "../os/deadline.ts";
import { EXIT, errorText, systemCode } from "../os/errors.ts";
import { openFileHelper } from "../os/files/helper-process.ts";
import { Mounts } from "../os/files/mounts.ts";
import { isolateForeignFiles } from "../os/files/resource-files.ts";
import { type Log, type ProcessLog, stackOf } from "../os/log.ts";
import { exitImmediately } from "../os/native.ts";
import { nativeModule } from "../os/native-module.ts";
import { adoptOrphans } from "../os/orphans.ts";
import { useControlGroups } from "../os/processes/control-groups.ts";
import { watchMarks } from "../os/processes/lost-marks.ts";
import { claimNode } from "../os/processes/marks.ts";
import { killInterruptedPrograms } from "../os/processes/running-programs.ts";
import { useForklessSpawn } from "../os/programs/spawn.ts";
import type { GrantedPriority } from "../os/scheduling-priority.ts";
import { prepareControlGroups } from "../plugin-host/mod.ts";
import type { MachineSettings } from "./config/config.ts";
import { isDelegated } from "./diagnostics/own-unit.ts";

/** Exit codes after a forced stop: 128 plus the signal number, as in shells. */
export const STOP_SIGNALS = { SIGTERM: 143, SIGINT: 130 } as const;

/** Time for files and sockets to close before the exit. */
const CLOSE_TIMEOUT_MS = 2_000;

const POWER_DOMAIN = "SYSTOLE_POWER_DOMAIN";

/** Processes that agents start inherit this node's power domain, if any; see plugins/fence/process-power.ts. */
export function childEnvironment(): Readonly<Record<string, string>> {
  const domain = process.env[POWER_DOMAIN];
  return domain === undefined ? {} : { [POWER_DOMAIN]: domain };
}

/**
 * Loads the native module, makes the exit immediate, and reports an exception during the start. Call first.
 * @throws SystoleError `native-module`
 */
export function guardStart(): void {
  nativeModule();
  // Whatever the reason for the exit, another thread may be inside a native library.
  process.on("exit", exitImmediately);
  process.on("uncaughtExceptionMonitor", reportFailedStart);
}

export interface PreparedProcess {
  /** Programs of an earlier process's unfinished operations may still run. */
  readonly hasPrograms: boolean;
  /** Call after the start. */
  onStarted(log: ProcessLog): void;
}

/**
 * Sets up the start and the tracking of processes and the file helper, and kills what an earlier process has left
 * unfinished. Call before the node starts, because its start already looks at the log files of running services.
 */
export async function prepareProcess(stateDirectory: string): Promise<PreparedProcess> {
  useForklessSpawn((await import("../os/programs/posix-spawn.ts")).openPosixSpawn());
  const hasDelegation = await isDelegated();
  if (hasDelegation) useControlGroups();
  const interrupted = await killInterruptedPrograms(stateDirectory);

  const isTracked = claimNode(stateDirectory) !== undefined;
  adoptOrphans();
  watchMarks();
  await prepareControlGroups(async () => hasDelegation);

  let opened: ProcessLog | undefined;
  const callHelper = openFileHelper((text) => opened?.write("warn", text, { code: "file-helper" }));
  isolateForeignFiles({ mounts: new Mounts(["/", "/usr", process.execPath, stateDirectory]), callHelper });

  const onStarted = (log: ProcessLog): void => {
    opened = log;
    for (const pid of interrupted.pids) {
      const text = `Process ${pid} and its descendants ${interrupted.haveEnded ? "were killed" : "got SIGKILL, but not all have ended"}: an agent was running it when the previous node process ended.`;
      log.write("warn", text, { code: "program-interrupted" });
    }
    handleBugs(log);
  };
  return { hasPrograms: !isTracked || !interrupted.haveEnded, onStarted };
}

export async function closeInTime(close: () => Promise<void>): Promise<void> {
  await withDeadline(CLOSE_TIMEOUT_MS, (signal) => Promise.race([close(), once(signal, "abort")]));
}

export function exitForBug(log: ProcessLog, error: unknown): never {
  const text = `${stackOf(error)} The node exits now, and its peers fence it unless it restarts in time. Please report this with the log.`;
  log.writeLast("error", text, { code: "bug" });
  process.exit(EXIT.bug);
}

/** Prints the error of a failed start. The immediate exit of `guardStart` comes before Node.js would print it. */
function reportFailedStart(error: unknown): void {
  const cause = systemCode(error) === "" ? stackOf(error) : errorText(error);
  writeSync(process.stderr.fd, escapeControls(`systole: The node cannot start: ${cause}\n`));
}

function handleBugs(log: ProcessLog): void {
  process.off("uncaughtExceptionMonitor", reportFailedStart);
  process.on("uncaughtException", (error) => exitForBug(log, error));
  process.on("unhandledRejection", (error) => exitForBug(log, error));
}

export function logPriority(log: Log, settings: MachineSettings, { problem }: GrantedPriority): void {
  if (problem !== undefined && settings.warnWithoutPriority) log.write("warn", problem, { code: "priority-denied" });
  if (!settings.realTimePriority) {
    const text = 'This node does not raise its priority, because "realTimePriority" is false.';
    log.write("info", text, { code: "ordinary-priority" });
  }
}
