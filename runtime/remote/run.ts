// Process entry point of `systole remote run`: handles signals, systemd's notifications and the exit code.

import { withoutMarked } from "../model/secrets.ts";
import type { RemoteConfig } from "../node/config/remote-config.ts";
import { closeInTime, guardStart, logPriority, prepareProcess, STOP_SIGNALS } from "../node/node-process.ts";
import { EXIT } from "../os/errors.ts";
import { openLog, type ProcessLog } from "../os/log.ts";
import { maintainPriority, raisePriority, yieldCpu } from "../os/scheduling-priority.ts";
import { type ServiceManager, takeServiceManager } from "../os/sd-notify.ts";
import { buildVersion } from "../os/version.ts";
import { type RunningDaemon, startDaemon } from "./start.ts";

/** How soon `systemctl status` shows a new owner. */
const STATUS_INTERVAL_MS = 2_000;
/** How long a new thread may have ordinary priority. Far below the kernel's limit for a thread that never blocks. */
const PRIORITY_INTERVAL_MS = 1_000;

/**
 * Runs the daemon until it stops. After SIGTERM or SIGINT the cluster moves its services away first, and a second one
 * stops it at once. SIGUSR2 stops it for a restart, and keeps the services. SIGHUP reopens its log and audit file.
 * @returns the exit code; the process must exit now.
 * @throws SystoleError when it cannot start.
 */
export async function runRemote(config: RemoteConfig): Promise<number> {
  guardStart();
  // The daemon needs priority as a member does: if load delays it, its node is fenced.
  const priority = raisePriority(config);
  if (priority.cpu !== "ordinary") setInterval(renewPriority, PRIORITY_INTERVAL_MS).unref();

  const manager = takeServiceManager(process.env);
  const { onStarted } = await prepareProcess(config.stateDirectory);
  const log = openLog({ node: config.node, ...config.log, redact: withoutMarked });
  const daemon = await startDaemon(config, log);
  onStarted(log);
  logPriority(log, config, priority);
  handleSignals(daemon, log, manager);

  const version = buildVersion();
  const started = `The remote node ${config.node} of cluster ${config.cluster} listens on port ${config.listen.port} (Systole ${version}).`;
  log.write("info", started, { code: "started", pid: process.pid, version });
  if (manager !== undefined) reportToSystemd(daemon, manager);

  const { code, text } = await daemon.ended;
  log.write(code === EXIT.ok ? "info" : "error", text, { code: "ended", exit: code });
  await closeInTime(daemon.close);
  log.flush();
  return code;
}

function renewPriority(): void {
  yieldCpu();
  maintainPriority();
}

function handleSignals(daemon: RunningDaemon, log: ProcessLog, manager: ServiceManager | undefined): void {
  process.on("SIGHUP", () => {
    daemon.reopenFiles();
    log.write("info", "SIGHUP: the log file and the audit file were reopened.", { code: "log-reopened" });
  });

  let isStopping = false;
  const stop = (text: string, keepsServices: boolean): void => {
    isStopping = true;
    log.write("info", text, { code: "stopping" });
    void manager?.notify(["STOPPING=1"]);
    daemon.shutdown({ keepsServices });
  };

  process.on("SIGUSR2", () => {
    if (!isStopping) stop("SIGUSR2: the daemon stops for a restart. Its services keep running.", true);
  });
  for (const [signal, code] of Object.entries(STOP_SIGNALS)) {
    process.on(signal, () => {
      if (!isStopping) return stop(`${signal}: services move away, then the daemon stops.`, false);

      const text = `${signal} during a stop: the daemon exits at once, and the cluster may fence this node.`;
      log.writeLast("warn", text, { code: "stopping" });
      process.exit(code);
    });
  }
}

function reportToSystemd(daemon: RunningDaemon, manager: ServiceManager): void {
  let reported: string | undefined;
  const report = async (): Promise<void> => {
    const state = daemon.describeState();
    const lines = [
      ...(reported === undefined ? ["READY=1"] : []),
      ...(state === reported ? [] : [`STATUS=${state}`]),
      ...(manager.watchdogMs === undefined ? [] : ["WATCHDOG=1"]),
    ];
    if (lines.length > 0 && (await manager.notify(lines))) reported = state;
  };

  void report();
  setInterval(report, Math.min(STATUS_INTERVAL_MS, (manager.watchdogMs ?? Number.POSITIVE_INFINITY) / 2)).unref();
}
