// Process entry point of `systole node CONFIG`: handles signals, the exit reason and the exit code.

import { existsSync, readdirSync } from "node:fs";
import { resolve } from "node:path";
import type { RunningNode } from "./main.ts";
import { closeInTime, guardStart, logPriority, prepareProcess, STOP_SIGNALS } from "./node/node-process.ts";
import { EXIT } from "./os/errors.ts";
import { clearExitReason, saveExitReason } from "./os/exit-reason.ts";
import { killNodeProcesses } from "./os/processes/kill-all.ts";
import { followWorkload } from "./os/processes/own-memory.ts";
import { raisePriority } from "./os/scheduling-priority.ts";

/**
 * Runs a node until it stops. The first SIGTERM or SIGINT stops it gracefully, a second one at once. SIGHUP reloads it.
 * `audit` overrides the configured audit file.
 * @returns the exit code; the process must exit now.
 * @throws SystoleError when it cannot start.
 */
export async function runNode(configFile: string, audit?: string): Promise<number> {
  guardStart();
  const { caseTwinError, loadConfig } = await import("./node/config/config.ts");
  const config = loadConfig(configFile);
  // Raise the priority before loading the other modules, which takes seconds at normal priority on a busy machine.
  const priority = raisePriority(config);
  const { startNode } = await import("./main.ts");
  const twins = caseTwinError(config);
  if (twins !== undefined && !hasRun(config.stateDirectory)) throw twins;

  const { onStarted, hasPrograms } = await prepareProcess(config.stateDirectory);
  const { bindToCorosync, resumeWithCorosync } = await import("./node/corosync-unit.ts");
  const unbound = await bindToCorosync(config);
  let node = await startNode(audit === undefined ? config : { ...config, audit: resolve(audit) }, hasPrograms);

  if (twins !== undefined) node.log.write("warn", twins.message, { code: twins.code });
  if (unbound !== undefined) node.log.write("warn", unbound, { code: "corosync-unit" });
  logPriority(node.log, config, priority);
  followWorkload(() => node.workload());
  clearExitReason(config.socket);
  const onRestarted = handleSignals(node);
  onStarted(node.log);

  let end = await node.ended;
  while (end.restartCode !== undefined) {
    node.log.write("warn", end.text, { code: end.restartCode });
    node = await node.restart();
    onRestarted(node);
    end = await node.ended;
  }

  const { code, text, withServices } = end;
  if (code === EXIT.ok) node.log.write("info", text, { code: "ended", exit: code });
  else node.log.writeLast("error", text, { code: "ended", exit: code });
  if (code === EXIT.config) saveExitReason(config.socket, text, end.isRemoved);
  if (withServices) await killNodeProcesses(config.stateDirectory);
  // A failed node must not linger: its peers rely on its silence.
  if (code === EXIT.ok) {
    await closeInTime(node.close);
    const warning = await resumeWithCorosync(config);
    if (warning !== undefined) node.log.write("warn", warning, { code: "corosync-unit" });
  }
  node.log.flush();
  return code;
}

/** Whether a node has run with this state directory. If so, names that differ only in case are just a warning. */
function hasRun(stateDirectory: string): boolean {
  return existsSync(stateDirectory) && readdirSync(stateDirectory).length > 0;
}

/** Returns a function that hands the signals to the next incarnation. */
function handleSignals(first: RunningNode): (next: RunningNode) => void {
  let node = first;
  process.on("SIGHUP", () => {
    node.reload();
    node.log.write("info", "SIGHUP: the log file and the audit file were reopened, and the node's file was read.", {
      code: "log-reopened",
    });
  });
  let stopping = false;
  for (const [signal, code] of Object.entries(STOP_SIGNALS)) {
    process.on(signal, () => {
      if (!stopping) {
        stopping = true;
        node.log.write(
          "info",
          `${signal}: managed resources move away, then this node stops. A second signal stops it at once.`,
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
