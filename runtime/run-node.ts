// Process entry point of `systole node CONFIG`: handles signals, the exit reason and the exit code.

import { existsSync, readdirSync, writeSync } from "node:fs";
import { resolve } from "node:path";
import type { RunningNode } from "./main.ts";
import { isDelegated } from "./node/diagnostics/own-unit.ts";
import { EXIT, errorText, systemCode } from "./os/errors.ts";
import { clearExitReason, saveExitReason } from "./os/exit-reason.ts";
import { openFileHelper } from "./os/files/helper-process.ts";
import { Mounts } from "./os/files/mounts.ts";
import { isolateForeignFiles } from "./os/files/resource-files.ts";
import { exitImmediately, nativeProblem } from "./os/native.ts";
import { adoptOrphans } from "./os/orphans.ts";
import { killNodeProcesses } from "./os/processes/kill-all.ts";
import { watchMarks } from "./os/processes/lost-marks.ts";
import { claimNode } from "./os/processes/marks.ts";
import { SpawnerProcess } from "./os/programs/spawner/spawner-process.ts";
import { resourceStarts } from "./os/programs/spawner/start-queue.ts";
import { raisePriority } from "./os/scheduling-priority.ts";
import { prepareControlGroups } from "./plugin-host/mod.ts";

/** Time for files and sockets to close before the exit. */
const CLOSE_TIMEOUT_MS = 2_000;

/** Exit codes after a forced stop: 128 plus the signal number, as in shells. */
const SIGNALS = { SIGTERM: 143, SIGINT: 130 } as const;

/**
 * Runs a node until it stops. The first SIGTERM or SIGINT stops it gracefully, a second one at once. SIGHUP reopens its log and audit file.
 * `audit` overrides the configured audit file.
 * @returns the exit code; the process must exit now.
 * @throws SystoleError when it cannot start.
 */
export async function runNode(configFile: string, audit?: string): Promise<number> {
  // Whatever the reason for the exit, the network thread may be inside a native library.
  process.on("exit", exitImmediately);
  process.on("uncaughtExceptionMonitor", reportFailedStart);
  const { caseTwinError, loadConfig } = await import("./node/config/config.ts");
  const config = loadConfig(configFile);
  // Before loading the rest, which takes seconds at normal priority on a busy machine.
  const priority = raisePriority(config);
  const { startNode } = await import("./main.ts");
  const twins = caseTwinError(config);
  if (twins !== undefined && !hasRun(config.stateDirectory)) throw twins;
  claimNode(config.stateDirectory);
  adoptOrphans();
  watchMarks();
  await prepareControlGroups(isDelegated);
  const logFileProblemsTo = isolateFiles(config.stateDirectory);
  let node = await startNode(audit === undefined ? config : { ...config, audit: resolve(audit) });
  if (twins !== undefined) node.log.write("warn", twins.message, { code: twins.code });
  if (priority.problem !== undefined && config.warnWithoutPriority)
    node.log.write("warn", priority.problem, { code: "priority-denied" });
  if (!config.realTimePriority)
    node.log.write("info", 'This node does not raise its priority, because "realTimePriority" is false.', {
      code: "ordinary-priority",
    });
  clearExitReason(config.socket);
  const onRestarted = handleSignals(node);
  handleBugs(node);
  allowSpawner(node);
  logFileProblemsTo(node);

  let end = await node.ended;
  while (end.restarts === true) {
    node.log.write("warn", end.text, { code: "clock-set" });
    node = await node.restart();
    onRestarted(node);
    end = await node.ended;
  }

  const { code, text, withServices } = end;
  if (code === EXIT.ok) node.log.write("info", text, { code: "ended", exit: code });
  else node.log.writeLast("error", text, { code: "ended", exit: code });
  if (code === EXIT.config) saveExitReason(config.socket, text);
  if (withServices) await killNodeProcesses(config.stateDirectory);
  // A failed node must not linger: its peers rely on its silence.
  if (code === EXIT.ok) await closeInTime(node);
  node.log.flush();
  return code;
}

function hasRun(stateDirectory: string): boolean {
  return existsSync(stateDirectory) && readdirSync(stateDirectory).length > 0;
}

/** Returns a function that hands the signals to the next incarnation. */
function handleSignals(first: RunningNode): (next: RunningNode) => void {
  let node = first;
  process.on("SIGHUP", () => {
    node.reopenFiles();
    node.log.write("info", "SIGHUP: the log file and the audit file were reopened.", { code: "log-reopened" });
  });
  let stopping = false;
  for (const [signal, code] of Object.entries(SIGNALS)) {
    process.on(signal, () => {
      if (!stopping) {
        stopping = true;
        node.log.write(
          "info",
          `${signal}: resources move away, then this node stops. The same again stops it at once.`,
          { code: "stopping" },
        );
        node.shutdown();
        return;
      }
      node.log.write(
        "warn",
        `${signal} again: this node exits at once; its peers will fence it if it still had resources.`,
        { code: "stopping" },
      );
      node.log.flush();
      process.exit(code);
    });
  }

  return (next) => {
    node = next;
    if (stopping) node.shutdown();
  };
}

/** The immediate exit comes before Node.js would print the error. */
function reportFailedStart(error: unknown): void {
  const cause = systemCode(error) === "" ? stackOf(error) : errorText(error);
  writeSync(process.stderr.fd, `systole: The node cannot start: ${cause}\n`);
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : errorText(error);
}

function handleBugs(node: RunningNode): void {
  const end = (error: unknown): void => {
    const text = `${stackOf(error)} The node exits now, and its peers fence it. Please report this with the log.`;
    node.log.writeLast("error", text, { code: "bug" });
    process.exit(EXIT.bug);
  };
  process.off("uncaughtExceptionMonitor", reportFailedStart);
  process.on("uncaughtException", end);
  process.on("unhandledRejection", end);
}

async function closeInTime(node: RunningNode): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, CLOSE_TIMEOUT_MS);
  });
  await Promise.race([node.close(), late]);
  clearTimeout(timer);
}

/** The spawner needs a native call to die with the node. */
function allowSpawner({ log }: RunningNode): void {
  if (nativeProblem() !== undefined) return;
  resourceStarts.useSpawner({
    open: (onEnd) => new SpawnerProcess(onEnd),
    onProblem: (text) => log.write("warn", text, { code: "spawner-ended" }),
  });
}

/** Before the start, which already looks at the log files of running services. Returns a function that passes the log. */
function isolateFiles(stateDirectory: string): (node: RunningNode) => void {
  let log: RunningNode["log"] | undefined;
  const callHelper = openFileHelper((text) => log?.write("warn", text, { code: "file-helper" }));
  isolateForeignFiles({ mounts: new Mounts(["/", "/usr", process.execPath, stateDirectory]), callHelper });

  return (node) => {
    log = node.log;
  };
}
