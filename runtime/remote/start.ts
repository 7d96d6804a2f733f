// Assembles the daemon of a remote node from its configuration.

import { given } from "../kernel/objects.ts";
import { pluginSettings } from "../node/config/plugin-settings.ts";
import type { RemoteConfig } from "../node/config/remote-config.ts";
import { refuseBeforeReset } from "../node/fencing/watchdog-device.ts";
import { restoreRecords } from "../node/lost-records.ts";
import { exitForBug } from "../node/node-process.ts";
import { scheduleRemoteOutputExpiry } from "../node/output-expiry.ts";
import { readRemoteKey } from "../node/remote/key-file.ts";
import { attributeRefusal } from "../node/remote/own-attributes.ts";
import { containerParameters } from "../node/remote/replica-containers.ts";
import { SharedPort } from "../node/remote/shared-port.ts";
import { acceptLinks } from "../node/remote/tls.ts";
import { machineBootId } from "../os/boot-id.ts";
import { epochMs, nowMs } from "../os/clock.ts";
import { errorText } from "../os/errors.ts";
import { listenError } from "../os/http/listen-error.ts";
import type { Log, ProcessLog } from "../os/log.ts";
import { lockStateDirectory } from "../os/state-directory.ts";
import { realTimers } from "../os/timers.ts";
import { buildVersion, releaseVersion } from "../os/version.ts";
import { type Audit, openAudit } from "../plugin-host/audit.ts";
import type { PluginEvent, PluginHost } from "../plugin-host/contracts.ts";
import { createPluginHost } from "../plugin-host/mod.ts";
import { RemoteDaemon } from "../services/remote/daemon.ts";
import { RemoteCluster } from "./cluster.ts";
import { type DaemonEnd, DaemonHost, redactReason } from "./daemon-host.ts";
import { Owner } from "./owner.ts";
import { OwnershipFile } from "./ownership-file.ts";
import { openToolSocket } from "./tool-socket.ts";
import { DaemonWatchdog } from "./watchdog.ts";

/** Refused connections are logged at most this often, because anyone who reaches the port can cause one. */
const REFUSAL_LOG_INTERVAL_MS = 10_000;
/** The timeout of a tool that an operator has called, not an agent. It covers the fence of a lost owner. */
const OPERATOR_TIMEOUT_MS = 60_000;

export interface RunningDaemon {
  /** A sentence about the connection to the cluster. */
  describeState(): string;
  reopenFiles(): void;
  shutdown(options: { readonly keepsServices: boolean }): void;
  readonly ended: Promise<DaemonEnd>;
  /** Releases resources after `ended`. */
  close(): Promise<void>;
}

/** The functions that release what the start has opened. They run in reverse order. */
type Closers = (() => Promise<void> | void)[];

interface Parts {
  readonly config: RemoteConfig;
  readonly log: ProcessLog;
  readonly owner: Owner;
  readonly cluster: RemoteCluster;
  readonly port: SharedPort;
  readonly host: () => DaemonHost;
}

/** @throws SystoleError if the daemon cannot start; nothing is left running. */
export async function startDaemon(config: RemoteConfig, log: ProcessLog): Promise<RunningDaemon> {
  // Fail on a missing key before touching anything.
  readRemoteKey(config.keyFile);
  const directory = lockStateDirectory(config.stateDirectory, epochMs());
  const closers: Closers = [() => directory.release()];
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) await closer();
  };

  try {
    refuseBeforeReset(config.stateDirectory);
    return { ...(await assemble(config, log, directory.incarnation, closers)), close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function assemble(
  config: RemoteConfig,
  log: ProcessLog,
  incarnation: number,
  closers: Closers,
): Promise<Omit<RunningDaemon, "close">> {
  const { node } = config;
  const ownershipFile = new OwnershipFile(config.stateDirectory);
  const ownership = await ownershipFile.load((text) => log.write("warn", text, { code: "remote-unsaved" }));
  const owner = new Owner();
  const cluster = new RemoteCluster(node, owner);
  const port = portOf(config, log, () => host);
  const parts: Parts = { config, port, log, owner, cluster, host: () => host };

  const onAuditError = (text: string) => log.write("error", text, { code: "audit" });
  const audit = config.audit === undefined ? undefined : openAudit(config.audit, onAuditError);
  const plugins = openPlugins(parts, audit);
  closers.push(
    () => audit?.close(),
    () => plugins.close(),
    scheduleRemoteOutputExpiry({ plugins, timers: realTimers }),
  );

  const identity = { name: node, incarnation, boot: machineBootId(config.stateDirectory), version: releaseVersion() };
  const machine = new RemoteDaemon({ ...identity, ownership, recorded: () => plugins.startedResources() });
  let onEnd: (end: DaemonEnd) => void = () => {};
  const ended = new Promise<DaemonEnd>((resolve) => {
    onEnd = resolve;
  });
  const onBug = (error: unknown) => exitForBug(log, error);
  const watchdog = new DaemonWatchdog(config, log);
  const deps = { node, machine, plugins, owner, cluster, ownershipFile, watchdog };
  const host: DaemonHost = new DaemonHost({ ...deps, log, onBug, onEnd });

  const describeState = (): string => {
    const { member } = host;
    const connection =
      member === undefined ? `No member is connected on port ${config.listen.port}.` : `${member} is connected.`;
    return watchdog.problem === undefined ? connection : `${connection} ${watchdog.problem}`;
  };
  closers.push(await serveTools(parts, describeState));
  await port.open(config.listen.address).catch((error: unknown) => {
    throw listenError(error, { name: "the daemon", address: "0.0.0.0", ...config.listen });
  });
  closers.push(() => port.close());

  return {
    describeState,
    ended,
    shutdown: ({ keepsServices }) => host.input({ type: "shutdown", keepsServices }),
    reopenFiles: () => {
      log.reopen();
      audit?.reopen();
    },
  };
}

function openPlugins({ config, port, log, owner, cluster, host }: Parts, audit: Audit | undefined): PluginHost {
  const onEvent = ({ text: raw, plugin: _, ...event }: PluginEvent): void => {
    const { code, severity, resource } = event;
    const text = redactReason(raw);
    log.write(severity === "warning" ? "warn" : severity, text, { code, resource });
    owner.tell({ type: "event", ...event, text });
  };

  const accessOf = async (resource: string) => (await owner.request("replica", { resource })).access;

  return createPluginHost({
    ...pluginSettings(config, config.node),
    ...given({ audit }),
    bootMemory: restoreRecords(config, config.node, log),
    cluster,
    onEvent,
    log: ({ level, text, plugin, resource }) => log.write(level, text, { plugin, resource }),
    fetchBundle: (sha512) =>
      owner.request("bundle", { sha512 }).then(
        ({ bytes }) => bytes,
        () => "fetching" as const,
      ),
    onAttribute: (name, value, dampeningMs = 0) => {
      const text = attributeRefusal(cluster.attributes, name, value);
      if (text === undefined) host().setAttribute({ name, value, dampeningMs });
      else onEvent({ kind: "denied", code: "permission-denied", severity: "warning", text });
    },
    onRecheck: (resource, afterMs, isEvent) =>
      host().input({ type: "recheck", resource, afterMs, ...given({ isEvent }) }),
    onDiagnosis: (callId, text) => host().input({ type: "diagnosis", callId, text: redactReason(text) }),
    replaceRecord: (resource, expected, value) => cluster.replaceRecord(resource, expected, value),
    ocfParameters: (call, context) =>
      containerParameters(call, context, { config, accessOf, vacate: port.vacate.bind(port) }),
    readSecret: (name, resource) => cluster.readSecret(name, resource),
    readContents: (files, resource) => cluster.readContents(files, resource),
  });
}

/**
 * Opens the socket for Pacemaker's tools. A tool's attribute writes go through the daemon's state machine like a
 * plugin's, so they precede the call's outcome, and reach the next owner too.
 */
function serveTools({ config, log, owner, cluster, host }: Parts, describeState: () => string) {
  const { socket: path, node } = config;
  return openToolSocket({
    path,
    hello: { cluster: config.cluster, node, version: buildVersion(), pid: process.pid, startedEpochMs: epochMs() },
    describeState,
    warn: (text) => log.write("warn", text, { code: "access" }),
    runTool: async (call) => {
      const options = call.resource === undefined ? { timeoutMs: OPERATOR_TIMEOUT_MS } : {};
      const result = await owner.request("tool", { ...call, pending: cluster.pendingWrites() }, options);
      for (const write of result.writes) host().setAttribute(write);
      return result;
    },
  });
}

function portOf(config: RemoteConfig, log: Log, host: () => DaemonHost): SharedPort {
  let quietUntilMs = 0;
  const warn = (text: string): void => {
    if (nowMs() < quietUntilMs) return;
    quietUntilMs = nowMs() + REFUSAL_LOG_INTERVAL_MS;
    log.write("warn", text, { code: "access" });
  };

  const readKey = (): Uint8Array | undefined => {
    try {
      return readRemoteKey(config.keyFile);
    } catch (error) {
      warn(errorText(error));
      return undefined;
    }
  };

  const { port } = config.listen;
  return new SharedPort(port, (address) =>
    acceptLinks({
      ...config,
      listen: { port, ...given({ address }) },
      readKey,
      onLink: (socket) => host().accept(socket),
      onRefusal: (peer, reason) => warn(`The connection of ${peer} was refused: ${reason}.`),
    }),
  );
}
