// The composition root: builds a running node from its configuration. Start reading here.
//
//   configuration -> log, state directory, key -> store -> node machine (kernel and services) -> network thread
//                 -> plugins -> the host that drives it all -> observers -> control API

import { join } from "node:path";
import { type Access, OWNER } from "./api/access.ts";
import { AclGate } from "./api/acl/gate.ts";
import { boothAtStart, watchForBooth } from "./api/booth-access.ts";
import type { Invitations } from "./api/invitations.ts";
import type { RemoteInvitations } from "./api/joining/remote-invitations.ts";
import type { JoinServer } from "./api/joining/server.ts";
import { type NodeApiDeps, nodeApi } from "./api/node-api.ts";
import { attachMachineChecks, attachObservers } from "./api/observers/attach.ts";
import { JobRunner } from "./api/observers/job-runner.ts";
import { observeMetrics } from "./api/observers/metrics-server.ts";
import { startRemoteService } from "./api/remote/service.ts";
import { type ApiServerOptions, openApiServer } from "./api/server.ts";
import { statusOf } from "./api/status-report.ts";
import { ViewFormation } from "./api/view-formation.ts";
import { versionOf } from "./kernel/cib/version.ts";
import { STARVATION_FACTOR } from "./kernel/membership/contract.ts";
import { longestLeaveMs } from "./kernel/membership/leave-time.ts";
import { given } from "./kernel/objects.ts";
import { FEATURE_LEVEL } from "./kernel/release.ts";
import { isLarge } from "./model/capacity.ts";
import { NodeLosses } from "./model/status/losses.ts";
import type { NodeConfig } from "./node/config/config.ts";
import { KeyFiles } from "./node/config/key-files.ts";
import { NodeSettings } from "./node/config/node-settings.ts";
import { pluginSettings } from "./node/config/plugin-settings.ts";
import { reloadConfig } from "./node/config/reload.ts";
import { refuseUnstoppableServices } from "./node/config/sandbox-check.ts";
import { refuseForeignManager } from "./node/diagnostics/foreign-cluster-manager.ts";
import { checkMachine } from "./node/diagnostics/health-check.ts";
import { KnownSecrets } from "./node/diagnostics/known-secrets.ts";
import type { collectNodeReport } from "./node/diagnostics/node-report.ts";
import { trackingFindings } from "./node/diagnostics/own-unit.ts";
import { Redactor } from "./node/diagnostics/redactor.ts";
import {
  endIfCopy,
  endIfOutdated,
  followVirtualIps,
  guardVirtualIps,
  restartForOlderPeers,
  watchPeers,
} from "./node/essential-listeners.ts";
import { EventLog } from "./node/events/event-log.ts";
import { FencingMemoryFile } from "./node/fencing/memory-file.ts";
import { startFileService } from "./node/files/service.ts";
import { restoreRecords } from "./node/lost-records.ts";
import { clusterView, createMachine, type NodeStart } from "./node/machine.ts";
import { openNetwork } from "./node/network/address-wait.ts";
import { networkStart } from "./node/network/worker-settings.ts";
import { NodeHost } from "./node/node-host.ts";
import type { NodeEnd } from "./node/node-host-deps.ts";
import { Observers } from "./node/observers.ts";
import { scheduleOutputExpiry } from "./node/output-expiry.ts";
import { Planner } from "./node/planner/planner.ts";
import type { RemoteKeys } from "./node/remote/keys.ts";
import type { CheckedNode } from "./node/remote/links.ts";
import { Run } from "./node/restarts.ts";
import { serveLogLevel } from "./node/rpc/log-level.ts";
import { loadSecretFiles, startSecretService } from "./node/secrets/service.ts";
import { ProblemFile } from "./node/store/problem-file.ts";
import { openStore, STORE_DIRECTORY } from "./node/store/store.ts";
import { TicketFile } from "./node/store/ticket-file.ts";
import { SystemdStatus, statusLine } from "./node/systemd-status.ts";
import { epochMs, nowMs } from "./os/clock.ts";
import { type Log, logFailedRequest, openLog, type ProcessLog } from "./os/log.ts";
import type { Workload } from "./os/processes/v8-flags.ts";
import { type ServiceManager, takeServiceManager } from "./os/sd-notify.ts";
import { lockStateDirectory } from "./os/state-directory.ts";
import { findGroups } from "./os/system-names.ts";
import { realTimers } from "./os/timers.ts";
import { buildVersion } from "./os/version.ts";
import { type Audit, openAudit } from "./plugin-host/audit.ts";
import type { PluginHost } from "./plugin-host/contracts.ts";
import { createPluginHost } from "./plugin-host/mod.ts";
import type { MachineResult } from "./protocol/peer/health-check.ts";
import { machineObservers } from "./services/observers.ts";

export interface RunningNode {
  readonly log: ProcessLog;
  workload(): Workload;
  /** Reopens the log and the audit file after log rotation, and applies the settings that need no restart. */
  reload(): void;
  /** Moves resources away, leaves the view, and resolves `ended`. */
  shutdown(): void;
  /** Resolves when the node has ended. The process must then exit with that code (os/errors.ts). */
  readonly ended: Promise<NodeEnd>;
  /** Releases resources after `ended`. */
  close(): Promise<void>;
  /** Closes this incarnation and starts the next in this process, if its end asks for that. */
  restart(): Promise<RunningNode>;
}

/** The parts that belong to the process, and so are kept when it starts a new incarnation of the node. */
interface ProcessParts {
  readonly log: ProcessLog;
  readonly secrets: KnownSecrets;
  readonly hasPrograms: boolean;
  readonly manager: ServiceManager | undefined;
}

/** The functions that release what an incarnation has opened. They run in reverse order. */
type Closers = (() => Promise<void> | void)[];

function exitPromise() {
  let onEnd: (end: NodeEnd) => void = () => {};
  const ended = new Promise<NodeEnd>((resolve) => {
    onEnd = resolve;
  });
  return { ended, onEnd };
}

/**
 * Starts a node. `hasPrograms`: programs of an earlier process's unfinished operations may still run.
 * @throws SystoleError if the node cannot start; nothing is left running.
 */
export async function startNode(config: NodeConfig, hasPrograms = true): Promise<RunningNode> {
  const secrets = new KnownSecrets();
  const log = openLog({ node: config.self.name, ...config.log, redact: (text) => secrets.redact(text) });
  return await startIncarnation(config, { log, secrets, hasPrograms, manager: takeServiceManager(process.env) });
}

async function startIncarnation(config: NodeConfig, parts: ProcessParts): Promise<RunningNode> {
  const startedEpochMs = epochMs();
  const startedMs = nowMs();
  const keys = new KeyFiles(config.keyFile);
  // Fail on a missing key before touching anything.
  keys.read();
  const directory = lockStateDirectory(config.stateDirectory, startedEpochMs);
  const closers: Closers = [() => directory.release()];
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) await closer();
  };
  const restart = async (): Promise<RunningNode> => {
    await close();
    return await startIncarnation(config, parts);
  };

  try {
    const ticketFile = new TicketFile({
      ...config,
      warn: (text) => parts.log.write("error", text, { code: "tickets-unsaved" }),
    });
    const problemFile = new ProblemFile({
      ...config,
      warn: (text) => parts.log.write("warn", text, { code: "problems-unsaved" }),
    });
    closers.push(async () => void (await Promise.all([ticketFile.flush(), problemFile.flush()])));
    const start = {
      incarnation: directory.incarnation,
      startedEpochMs,
      ticketFile,
      tickets: await ticketFile.load(),
      problemFile,
      problems: await problemFile.load(),
      startedMs,
    };
    return { log: parts.log, close, restart, ...(await assemble(config, keys, start, parts, closers)) };
  } catch (error) {
    await close();
    throw error;
  }
}

/** The audit file, if configured, records every request and every use of a permission. */
function openConfiguredAudit({ audit: file }: NodeConfig, log: Log, closers: Closers): Audit | undefined {
  const audit = file === undefined ? undefined : openAudit(file, (text) => log.write("error", text, { code: "audit" }));
  closers.push(() => audit?.close());
  return audit;
}

/** The groups that may use the control socket. */
async function openAccess({ access }: NodeConfig): Promise<Access> {
  const [readOnly, change] = await findGroups([access.readOnly, access.change]);
  return given({ readOnly, change });
}

function memberPluginSettings(config: NodeConfig) {
  const { self, alertFolders, fenceFolders, dropInDirectory, arbiter } = config;
  return { ...pluginSettings(config, self.name), alertFolders, fenceFolders, dropInDirectory, ...given({ arbiter }) };
}

/** Opens the fault boundary around the code that only reports (node/observers.ts), and what that code shares. */
function openObservers({ log, secrets }: ProcessParts, closers: Closers) {
  const subscribers = new EventLog();
  const jobs = new JobRunner();
  const onChange = (): void => subscribers.changed();
  const observers = new Observers({ timers: realTimers, log, redact: (text) => secrets.redact(text), onChange });
  closers.push(
    () => void jobs.stopThread(),
    () => observers.close(),
  );
  return { observers, subscribers, jobs, onChange };
}

const nodeReport: typeof collectNodeReport = async (sources) =>
  (await import("./node/diagnostics/node-report.ts")).collectNodeReport(sources);

function observerFindings({ disabled }: Observers): MachineResult[] {
  return disabled.map(({ name, error }) => ({
    code: "observer-failed",
    topic: "cluster",
    text: `The observer "${name}" is disabled after an internal error: ${error}`,
    command: "systole report",
  }));
}

interface ServerDeps extends Omit<NodeApiDeps, "invitations" | "remoteInvitations" | "formation"> {
  readonly subscribers: EventLog;
  readonly jobs: JobRunner;
  readonly remoteKeys: RemoteKeys;
  readonly log: Log;
  readonly audit: Audit | undefined;
}

/** Opens the control socket, the join server and the metrics server. Returns a function that closes them. */
async function openServers(deps: ServerDeps, hello: ApiServerOptions["hello"]): Promise<() => Promise<void>> {
  const { host, config, redactor, log, audit, subscribers } = deps;
  let joinServer: JoinServer | undefined;
  const joiningDeps = async () => {
    const { JoinServer } = await import("./api/joining/server.ts");
    joinServer ??= new JoinServer(deps);
    return { ...deps, joinServer };
  };

  let loaded: Invitations | undefined;
  const invitations = async (): Promise<Invitations> => {
    const { Invitations } = await import("./api/invitations.ts");
    const joining = await joiningDeps();
    loaded ??= new Invitations(joining);
    return loaded;
  };
  let loadedRemote: RemoteInvitations | undefined;
  const remoteInvitations = async (): Promise<RemoteInvitations> => {
    const { RemoteInvitations } = await import("./api/joining/remote-invitations.ts");
    const joining = await joiningDeps();
    loadedRemote ??= new RemoteInvitations(joining);
    return loadedRemote;
  };

  const formation = new ViewFormation(host, realTimers);
  const handlers = nodeApi({ ...deps, invitations, remoteInvitations, formation });

  const api = await openApiServer({
    path: config.socket,
    hello,
    handlers,
    events: subscribers,
    onError: (error, method) => logFailedRequest(log, method, error),
    redactEvent: async (event) => ({ ...event, text: (await redactor.textRedactor(host.cib))(event.text) }),
    access: { ...(await openAccess(config)), ...given({ booth: await boothAtStart(host.cib) }) },
    acls: new AclGate(host),
    onCall: ({ role: _, ...call }) => audit?.write({ time: new Date().toISOString(), node: config.self.name, ...call }),
    warn: (text) => log.write("warn", text, { code: "access" }),
  });

  const stopWatching = watchForBooth(host, api, (text) => log.write("warn", text, { code: "access" }));
  const report = () => handlers.status({}, OWNER);
  deps.observers.attach("metrics", (scope) => observeMetrics(scope, { ...deps, report }));
  // Not attached as an observer, which may be disabled: a client would then go on showing an outdated status.
  const stopListening = host.events.listen({ changed: () => subscribers.changed() });

  return async () => {
    stopWatching();
    loaded?.close();
    loadedRemote?.close();
    stopListening();
    await api.close();
  };
}

/** Creates the state machine from what earlier processes have left. */
async function openMachine(
  config: NodeConfig,
  start: NodeStart,
  parts: ProcessParts,
  closers: Closers,
  startRecords: () => ReturnType<PluginHost["startRecords"]>,
) {
  const { log, hasPrograms } = parts;
  const store = await openStore(join(config.stateDirectory, STORE_DIRECTORY));
  closers.push(() => store.close());
  for (const { code, text } of store.initial.notes) log.write("warn", text, { code });

  const bootMemory = restoreRecords(config, config.self.name, log);
  refuseUnstoppableServices(config);
  const run = new Run(config, bootMemory, start.incarnation, hasPrograms);
  const fencingMemory = new FencingMemoryFile(config.stateDirectory, bootMemory);
  const planner = openPlanner(log, closers);
  const shared = openObservers(parts, closers);
  const { ended, onEnd } = exitPromise();

  const machine = createMachine(config, start, store.initial, planner, {
    observers: machineObservers(shared.observers),
    startRecords,
    fencingMemory: fencingMemory.saved,
    restart: run.report,
  });
  return { machine, store, run, bootMemory, fencingMemory, planner, ended, onEnd, ...shared };
}

function openPlanner(log: Log, closers: Closers): Planner {
  const planner = new Planner((text) => log.write("warn", text, { code: "planner" }));
  closers.push(() => void planner.stopThread());
  return planner;
}

function formatStarted({ self, cluster }: NodeConfig, { startedMs }: NodeStart): string {
  const tookMs = Math.round(nowMs() - startedMs);
  return `Node ${self.name} of cluster ${cluster} has started in ${tookMs} ms (Systole ${buildVersion()}).`;
}

/** Reports the node's state to systemd. Returns the function for a reload. */
function openService(
  { config, host, network, audit, observers }: Pick<ServerDeps, "observers" | "config" | "host" | "network" | "audit">,
  { log, manager }: ProcessParts,
  closers: Closers,
): () => void {
  const status = observers.attach("systemd-status", () => statusLine);
  const service =
    manager &&
    new SystemdStatus({
      manager,
      host,
      statusText: () => status.run((format) => format(host, config.nodes.length)),
      isNetworkResponsive: () => network.isResponsive(),
      givenUpMs: STARVATION_FACTOR * config.mainSilenceMs + config.detectionTimeoutMs,
    });
  closers.push(() => service?.close());
  serveLogLevel(host.rpc, log);
  return () => {
    log.reopen();
    audit?.reopen();
    reloadConfig(config, log);
    host.events.changed();
    service?.reloaded();
  };
}

/**
 * Opens and connects the parts of one incarnation, and starts it. The parts depend on each other, so some callbacks
 * name a part that is created further down.
 */
async function assemble(
  config: NodeConfig,
  keys: KeyFiles,
  start: NodeStart,
  parts: ProcessParts,
  closers: Closers,
): Promise<Pick<RunningNode, "shutdown" | "ended" | "reload" | "workload">> {
  const { self, nodes, mainSilenceMs } = config;
  const { log, secrets } = parts;

  const opened = await openMachine(config, start, parts, closers, () => plugins.startRecords());
  const { machine, store, run, bootMemory, fencingMemory, planner, observers, ended, onEnd, ...shared } = opened;
  secrets.track(machine);
  const files = await loadSecretFiles(config, log, secrets);
  refuseForeignManager(machine.cib);

  const network = await openNetwork(config, parts, () =>
    networkStart(config, keys.read(), start.incarnation, FEATURE_LEVEL, machine.chain, machine.cib),
  );
  closers.push(() => network.close());

  const audit = openConfiguredAudit(config, log, closers);
  const losses = new NodeLosses();
  const cluster = clusterView(machine, losses);
  const redact = (text: string) => secrets.redact(text);
  const plugins: PluginHost = createPluginHost({
    ...memberPluginSettings(config),
    ...given({ audit }),
    fetchBundle: (sha512) => host.fetchBundle(sha512),
    log: ({ level, text, plugin, resource }) => log.write(level, text, { plugin, resource }),
    onEvent: (event) => host.emit(event),
    onAttribute: (name, value, dampeningMs) => host.attribute(name, value, dampeningMs),
    onRecheck: (resource, afterMs, isEvent) => host.agents.recheck(resource, afterMs, isEvent),
    onDiagnosis: (callId, text) => host.agents.diagnose(callId, secrets.redact(text)),
    replaceRecord: (resource, expected, value) => host.agents.replaceRecord(resource, expected, value),
    cluster,
    bootMemory,
    ocfParameters: (call, context) => remotes.containerParameters(call, context),
    readSecret: (name, owner) => clusterSecrets.replica.read(name, owner),
    readContents: (owned) => contents.read(owned.map(({ digest }) => digest)),
    storedSecrets: (name) => clusterSecrets.replica.revisions(name),
  });
  closers.push(() => plugins.close());
  plugins.trust.lockChanged(machine.cib);
  const redactor = new Redactor(plugins, secrets);

  const host: NodeHost = new NodeHost({
    machine,
    network,
    store,
    ticketFile: start.ticketFile,
    fencingMemory,
    plugins,
    log,
    observers,
    planner,
    nodes,
    mainSilenceMs,
    longestLeaveMs: longestLeaveMs(config),
    onEnd,
    self: self.id,
    version: buildVersion(),
    redact,
    performLinkEffect: (effect) => remotes.perform(effect),
    preflightAgeMs: () => reporting.preflightAgeMs(),
    findEvents: (query) => reporting.findEvents(query),
    checkHealth: async (cib, { asksScripts = false, renewsOnly }) => {
      const [findings] = await Promise.all([
        renewsOnly ? [] : checkMachine(config, cib),
        reporting.refreshPreflights(asksScripts),
        host.checkArbiter(),
      ]);
      return [...findings, ...trackingFindings(), ...clusterSecrets.replica.findings, ...observerFindings(observers)];
    },
    nodeReport: (cib) =>
      nodeReport({ config, plugins, redactor, cib, plans: reporting.recentPlans(), version: buildVersion() }),
    settings: new NodeSettings({ config, keys, network, plugins }),
  });

  const clusterSecrets = startSecretService({ self, config, host, machine, plugins, files });
  const attachedNodes = (): CheckedNode[] => remotes.attachedNodes();
  const { contents, close: closeContents } = startFileService({ ...config, host, plugins, attachedNodes });
  closers.push(clusterSecrets.close, closeContents);

  const { startedEpochMs, incarnation } = start;
  const here = { pid: process.pid, startedEpochMs, version: buildVersion() };
  const identity = { id: self.id, name: self.name, incarnation, featureLevel: FEATURE_LEVEL, ...here };
  const hello = { cluster: config.cluster, node: self.name, ...here };
  const served = { ...shared, observers, host, plugins, redactor, network, config, identity, log, audit, contents };
  const report = async () => statusOf(served, await network.report());
  const remotes = startRemoteService({ ...served, secrets: clusterSecrets, cluster, redact, report });
  const reporting = await attachObservers({ ...start, ...served, ...remotes, machine, secrets, report });
  // Plugins still emit events while they close.
  closers.push(() => observers.close({ except: "log" }));

  await network.surveyed;
  closers.push(remotes.close, await openServers({ ...served, ...clusterSecrets, reporting }, hello));
  closers.push(watchPeers(host, network, losses), restartForOlderPeers(host), endIfCopy(host));

  run.follow(host, network, ended);
  host.start();
  attachMachineChecks(served);
  closers.push(followVirtualIps({ self, host, remotes, log }), guardVirtualIps({ self, host, remotes, log }));
  closers.push(scheduleOutputExpiry({ host, plugins, timers: realTimers }), endIfOutdated(start, host, network));

  log.write("info", formatStarted(config, start), { code: "started", ...here });
  const reload = openService(served, parts, closers);
  const workload = () => ({ hasLargeWork: isLarge(host.cib), changes: versionOf(host.cib).epoch });
  return { ended, shutdown: () => host.shutdown(), reload, workload };
}
