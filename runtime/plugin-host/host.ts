// Assembles a node's plugin host from the loader, the sandbox processes and the call planners. README.md explains the
// terms, and follows one call through these parts.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { given } from "../kernel/objects.ts";
import { didYouMean } from "../model/nearest.ts";
import { isFenceAgent, KINDS } from "../model/plugin-kinds.ts";
import type { PluginDescription } from "../model/plugins/schema.ts";
import type { DropIn, PluginsStatus } from "../model/status/schema.ts";
import { unlessAborted, withDeadline } from "../os/deadline.ts";
import { realTimers } from "../os/timers.ts";
import type { DeviceCall, ResourceIdentity } from "../services/calls.ts";
import { isNative } from "../services/executor/ocf.ts";
import type { DeviceUse } from "../services/fencer/types.ts";
import { AgentCalls } from "./calls/agents.ts";
import { AlertCalls } from "./calls/alert-sinks.ts";
import { ArbiterCalls } from "./calls/arbiters.ts";
import { Bmcs } from "./calls/bmcs.ts";
import { createCalls, type Planners } from "./calls/calls.ts";
import { CheckCalls } from "./calls/checks.ts";
import { planDeviceCall } from "./calls/devices.ts";
import type { InstanceDeps } from "./calls/instance.ts";
import type { AgentSource } from "./calls/plugin-agents.ts";
import { PreflightCalls } from "./calls/preflight.ts";
import { CallRecorder } from "./calls/recorder.ts";
import { ReportPublisher } from "./calls/report-publisher.ts";
import { deferringStartup } from "./calls/startup.ts";
import { findStray } from "./calls/strays.ts";
import { Watches } from "./calls/watches.ts";
import type { AgentLog } from "./capabilities/agent-log.ts";
import { ownAttribute } from "./capabilities/cluster.ts";
import { type Daemons, openDaemons } from "./capabilities/daemons.ts";
import { openLimits } from "./capabilities/limits.ts";
import { openStateStore, type StateStore } from "./capabilities/state.ts";
import { describePlugin } from "./catalogue/describe.ts";
import type { FenceAgentLookup } from "./catalogue/fence-agent-check.ts";
import type { FoundPlugin } from "./catalogue/loader.ts";
import { type AgentSources, redactArbiter, secretNames } from "./catalogue/secret-names.ts";
import type { Lookup } from "./catalogue/use-check.ts";
import { agentEnvironment } from "./classes/agent-environment.ts";
import { builtInClasses } from "./classes/built-in.ts";
import type { FenceAgents } from "./classes/fence-agents.ts";
import type { OcfAgents } from "./classes/installed-ocf-agents.ts";
import { ScriptAgents } from "./classes/script-agents.ts";
import { DropIns } from "./drop-ins/drop-ins.ts";
import { FilesGate } from "./files/gate.ts";
import { lineByLine } from "./log-lines.ts";
import { PluginError } from "./plugin-error.ts";
import { openPluginPool, type PluginPool } from "./sandbox/plugin-pool.ts";
import { NOBODY } from "./sandbox/program.ts";
import { Residency } from "./sandbox/residency.ts";
import type { AgreedPlugins } from "./trust/agreed.ts";
import { LocalPlugins } from "./trust/local-plugins.ts";
import { PinnedCode } from "./trust/pinned-code.ts";
import { bundleDirectory, openBundleStore } from "./trust/store.ts";
import { UpdateTests } from "./trust/update-tests.ts";
import { openAgreed, withAgreed } from "./trust/with-agreed.ts";
import type { NodeAccess, PluginHost, PluginHostOptions, PreflightCall } from "./types.ts";

/** How long `close` waits for plugins to notice that their calls are over. */
const CLOSE_GRACE_MS = 200;
/** How long `close` waits for daemons that are to be stopped. */
const STOP_DAEMONS_MS = 15_000;

/** Matches `ocf:systole:NAME`, `systole:NAME` or NAME. */
function matchesName(name: string, { name: own, kind }: Pick<FoundPlugin, "kind" | "name">): boolean {
  return name === own || (kind !== undefined && KINDS[kind].prefixes.some((prefix) => name === `${prefix}${own}`));
}

function reportProblems(found: readonly FoundPlugin[], onEvent: PluginHostOptions["onEvent"]): void {
  for (const { problem } of found) {
    if (problem !== undefined)
      onEvent({ kind: "plugin", code: problem.code, text: problem.message, severity: "error" });
  }
}

/**
 * Returns a function that looks up a plugin's manifest, or the reason why there is none. A lookup starts the plugin.
 */
function lookupIn(plugins: Pick<PluginPool, "load">): Lookup {
  return async ({ kind, name }) => {
    try {
      return (await plugins.load(kind, name)).manifest;
    } catch (error) {
      if (error instanceof PluginError) return error.message;
      throw error;
    }
  };
}

/** Opens the dependencies that all plugin instances of a node share. */
export function openInstanceDeps(
  options: NodeAccess & Pick<PluginHostOptions, "audit">,
  directory: string,
  states: StateStore = openStateStore(join(directory, "state")),
) {
  const { nodeName, log, onEvent, onAttribute, cluster, replaceRecord, onRecheck, onDiagnosis } = options;
  const childEnvironment = { ...options.childEnvironment, SYSTOLE_NODE: nodeName };
  const createdEpochMs = (instance: string) => cluster?.createdEpochMs?.(instance);
  const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment, createdEpochMs });
  const { audit, readSecret, storedSecrets, bootMemory } = options;
  const deps: InstanceDeps = {
    nodeName,
    states,
    daemons,
    childEnvironment,
    log,
    onEvent,
    onAttribute,
    ...given({ cluster, readSecret, storedSecrets, bootMemory, replaceRecord, onRecheck, onDiagnosis }),
    limits: openLimits(onEvent),
    ...(audit === undefined ? {} : { onUse: (use) => audit.write(use) }),
  };
  return { deps, daemons };
}

/** Timeout for reading a fence agent's metadata. */
const METADATA_TIMEOUT_MS = 10_000;

/** Routes device calls to plugins or installed fence agents. */
function openDevices(agents: FenceAgents, plugins: Pick<PluginPool, "load">, deps: InstanceDeps) {
  const bmcs = new Bmcs(plugins);
  const { childEnvironment, readSecret } = deps;
  return {
    plan(call: DeviceCall) {
      const isAgent = isFenceAgent(call.device.type);
      const plan = isAgent ? agents.plan(call, childEnvironment, readSecret) : planDeviceCall(call, plugins, deps);
      return bmcs.enqueue(call, plan);
    },
    bmcs,
    inUse: (uses: readonly DeviceUse[]) => void bmcs.reserve(uses),
    cutsOff: (type: string) =>
      withDeadline(METADATA_TIMEOUT_MS, (signal) => agents.cutsOff(type, { signal, childEnvironment })).catch(
        () => undefined,
      ),
    agent: (type: string) => agents.installed.lookup(type, childEnvironment),
  };
}

function openAlerts(options: PluginHostOptions, plugins: Pick<PluginPool, "load">, deps: InstanceDeps) {
  const { alertFolders: directories = [], version = "", sandbox } = options;
  const environment = agentEnvironment("alert", options);
  return new AlertCalls(plugins, deps, { directories, version, environment, nobody: sandbox.uid ?? NOBODY });
}

/**
 * Wraps `load` so that it also waits for the plugin's process to run. If the process cannot start, the operation then
 * fails before its start record is written, so there is nothing to stop.
 */
function withProcess(plugins: Pick<PluginPool, "load">): Pick<PluginPool, "load"> {
  return {
    async load(kind, name, signal) {
      const plugin = await plugins.load(kind, name, signal);
      const { isIdle } = plugin.pluginProcess;
      const resumed = plugin.pluginProcess.resume();
      await (isIdle && signal !== undefined ? unlessAborted(resumed, signal) : resumed);
      return plugin;
    },
  };
}

interface AgentParts {
  readonly plugins: Pick<PluginPool, "load" | "start">;
  readonly scripts: ScriptAgents;
  readonly updateTests: UpdateTests;
  readonly residency: Residency;
}

function openAgents(
  options: PluginHostOptions,
  deps: InstanceDeps,
  { plugins, scripts, updateTests, residency }: AgentParts,
) {
  const source = new PinnedCode(plugins, openBundleStore(bundleDirectory(options.stateDirectory)));
  const watches = new Watches((resource, afterMs) => options.onRecheck?.(resource, afterMs, true));
  const files: FilesGate = new FilesGate(options, () => calls.records);
  const calls: AgentCalls = new AgentCalls(source, deps, scripts, watches, files);
  const pinnedCode = () => calls.records.all().flatMap(([, { code }]) => code ?? []);

  const plan: Planners["resource-agent"] = (call) => {
    updateTests.noteAgent(call);
    // A resource is being started whose agent has exited for being idle, so nothing has announced this move. All agents
    // are started together, so that the other members of a group do not wait for theirs one after another.
    if (call.isPartOfStart === true && residency.isIdle(call.resource)) void residency.expectResources();

    const planned = calls.plan(call);
    if (calls.records.of(call.resource.id)?.code === undefined) return planned;
    // The start record pins the code with which the resource was started (trust/pinned-code.ts). The call may end the
    // last use of that code, whose process can then exit.
    return { ...planned, perform: (signal) => planned.perform(signal).finally(() => source.release(pinnedCode)) };
  };
  const load = ({ id, type }: ResourceIdentity) =>
    source.load("resource-agent", type, undefined, calls.records.of(id)?.code);
  return { calls, watches, files, plan, load, pinnedDigests: () => pinnedCode().map(({ sha512 }) => sha512) };
}

/** Opens the checks: the read-only calls of agents, which bypass the executor and the start records. */
function openChecks(
  instances: InstanceDeps,
  {
    plugins,
    scripts,
    residency,
    files,
  }: Pick<AgentParts, "scripts" | "residency"> & { readonly plugins: AgentSource; readonly files: FilesGate },
  agentLog: AgentLog,
  closing: AbortSignal,
): Pick<PluginHost, "preflight" | "paths" | "survey" | "findStray"> {
  const checks = new CheckCalls();
  const preflights = new PreflightCalls(plugins, instances, scripts, checks);
  const isIdle = (resource: ResourceIdentity) => residency.isIdle(resource);
  const announced = <Call extends { readonly resource: ResourceIdentity }>(verb: string, call: Call): Call => {
    announce(agentLog, call.resource, verb);
    return call;
  };
  const check = (call: PreflightCall, signal: AbortSignal) => preflights.check(announced("preflight", call), signal);
  return {
    async preflight(call) {
      const owned = call.files && (await files.for(call));
      if (owned === undefined) return await check(call, closing);
      return await (call.files === "round"
        ? owned.checkInRound(call, closing, check)
        : owned.checkInTrial(call, closing, check));
    },
    paths: (call) => preflights.paths(announced("paths", call), closing),
    survey: (call, files) => preflights.survey(announced("survey", call), files, closing),
    findStray: (call) =>
      findStray(announced("strayCheck", call), { plugins, instances, scripts, checks, isIdle, closing }),
  };
}

function openStates({ bootMemory }: PluginHostOptions, directory: string) {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return openStateStore(join(directory, "state"), {
    holdsLazyValues: true,
    onSaved: (instance, values) => bootMemory?.copy(instance, values),
  });
}

function checkerOf({ lookup, installed }: AgentSources, fenceAgent: FenceAgentLookup): PluginHost["check"] {
  return async (configuration, transport, candidates = [], hasOlderNodes = false) => {
    const { checkUse, preferring } = await import("./catalogue/use-check.ts");
    return await checkUse(
      configuration,
      preferring(candidates, lookup),
      installed,
      fenceAgent,
      transport,
      hasOlderNodes,
    );
  };
}

/** Describes the plugins of that name, or else the installed agent. */
async function describeNamed(
  name: string,
  plugins: Pick<PluginPool, "all">,
  installed: OcfAgents,
  fenceAgent: FenceAgentLookup,
): Promise<readonly PluginDescription[]> {
  const found = (await plugins.all((one) => matchesName(name, one))).map(describePlugin);
  if (found.length > 0) return found;

  const { describeFenceAgent, describeInstalled } = await import("./catalogue/describe-installed.ts");
  return [...(await describeInstalled(name, installed)), ...(await describeFenceAgent(name, fenceAgent))];
}

/**
 * Suggests similar names (" Did you mean …?") among the plugin kinds that the prefix allows. Loads no bundled plugin.
 */
async function hintFor(reference: string, plugins: Pick<PluginPool, "all">): Promise<string> {
  const name = reference.slice(reference.lastIndexOf(":") + 1);
  const names: string[] = [];
  await plugins.all((one) => {
    if (matchesName(reference, { kind: one.kind, name })) names.push(one.name);
    return false;
  });
  return didYouMean(name, names);
}

function openPool(options: PluginHostOptions, directory: string, residency: Residency): PluginPool {
  const directories = { bundleFolder: join(directory, "bundles"), directory: join(directory, "empty") };
  return openPluginPool({ ...options, ...directories, policy: options.sandbox, residency });
}

function openDropIns(options: PluginHostOptions, dropInPath: string, pool: PluginPool, agreed: AgreedPlugins): DropIns {
  const { dropInDirectory: directory, signatures: rules, onEvent } = options;
  const scratch = join(dropInPath, "drop-in");
  const local = new LocalPlugins(pool, options.nodeName);
  const locked = (kind: string, name: string) => agreed.locked(kind, name);
  return new DropIns({ directory, scratch, rules, start: pool.start, onEvent, locked, local });
}

function withDropIns(status: PluginsStatus, dropIns: DropIn[]): PluginsStatus {
  return dropIns.length === 0 ? status : { ...status, dropIns };
}

/** Copies the log to the recorder for `systole dev`, and to the output of resources. */
function withCopiedLog(
  options: PluginHostOptions,
  recorder: CallRecorder,
  agentLog: () => AgentLog,
): PluginHostOptions {
  const logLines = lineByLine((line) => {
    recorder.log(line);
    options.log(line);
  });
  const log: PluginHostOptions["log"] = (entry) => {
    const { level, text, origin, resource = origin } = entry;
    if (level !== "debug" && resource !== undefined) agentLog().write(resource, level, text);
    logLines(entry);
  };
  return { ...options, log };
}

/** Tells the agent log that a call begins. Only plugins write to that log, so the calls of scripts are left out. */
function announce(agentLog: AgentLog, resource: ResourceIdentity, verb: string): void {
  if (resource.class === "ocf" && resource.provider === "systole") agentLog.begin(resource.id, verb);
}

function withAnnouncements({ agentLog, claimOutput }: Daemons, planners: Planners): Planners {
  return {
    ...planners,
    "resource-agent"(call) {
      announce(agentLog, call.resource, call.verb);
      if (call.verb === "start" && isNative(call.resource)) claimOutput(call.resource.id);
      return planners["resource-agent"](call);
    },
    "fence-device"(call) {
      if (!isFenceAgent(call.device.type)) agentLog.begin(call.device.id, call.verb);
      return planners["fence-device"](call);
    },
  };
}

function openReports({ cluster, nodeName, onAttribute }: PluginHostOptions): ReportPublisher {
  return new ReportPublisher({ get: (name) => ownAttribute(cluster, nodeName, name), set: onAttribute });
}

/** Adds tracing and report publishing, which real calls have and update tests do not. */
function withTracing(deps: InstanceDeps, recorder: CallRecorder, reports: ReportPublisher): InstanceDeps {
  return {
    ...deps,
    onCapabilityCall: (request) => recorder.addCapabilityCall(request),
    isTracing: () => recorder.isTracing,
    onReport: (resource, report) => reports.publish(resource, report),
  };
}

/**
 * Creates the host. The plugins of the node's configuration are loaded in the background; their problems become events.
 */
export function createPluginHost(settings: PluginHostOptions): PluginHost {
  const recorder = new CallRecorder();
  const options = withCopiedLog(settings, recorder, (): AgentLog => daemons.agentLog);
  const directory = join(options.stateDirectory, "plugins");
  const { onEvent } = options;

  const states = openStates(options, directory);
  const { deps: untracedDeps, daemons } = openInstanceDeps(options, directory, states);
  const reports = openReports(options);
  const deps = withTracing(untracedDeps, recorder, reports);

  const residency: Residency = new Residency(options.timers ?? realTimers, (name) => agents.calls.hasResources(name));
  const pool = openPool(options, directory, residency);

  const closing = new AbortController();
  const enqueue: Bmcs["enqueue"] = (call, plan) => devices.bmcs.enqueue(call, plan);
  const updateTests = new UpdateTests({
    deps: untracedDeps,
    enqueue,
    arbiter: () => arbiter.setting,
    signal: closing.signal,
  });
  const agreed: AgreedPlugins = openAgreed(options, pool, updateTests, () => agents.pinnedDigests());
  const plugins = withAgreed(pool, agreed);
  const dropIns = openDropIns(options, directory, pool, agreed);

  const { resourceClasses, fenceAgents, installed } = builtInClasses(options, deps.childEnvironment);
  const sources: AgentSources = { lookup: lookupIn(plugins), installed: (agent) => installed.lookup(agent) };
  const alerts = openAlerts(options, plugins, deps);
  const devices = openDevices(fenceAgents, plugins, deps);
  // The arbiter gets no secrets of the cluster: a node knows which are current only with quorum, which needs the
  // arbiter.
  const arbiter: ArbiterCalls = new ArbiterCalls(options.arbiter, plugins, { ...deps, readSecret: undefined });

  const scripts = new ScriptAgents(resourceClasses, deps);
  const started = { ...withProcess(plugins), start: pool.start };
  const agents = openAgents(options, deps, { plugins: started, scripts, updateTests, residency });
  const planners = withAnnouncements(daemons, {
    "resource-agent": agents.plan,
    "fence-device": devices.plan,
    alert: (call) => alerts.plan(call),
    arbiter: (call) => arbiter.plan(call),
  });
  const deferring = deferringStartup(planners, started, agents.load);
  const calls = createCalls((resource, text) =>
    onEvent({ kind: "plugin", code: "plugin-hangs", text, severity: "warning", resource }),
  );

  pool.configured().then((found) => reportProblems(found, onEvent));

  return {
    call(kind, call, options) {
      const plan = (options?.mayDefer ? deferring : planners)[kind](call);
      return recorder.follow(kind, call.verb, plan, calls.make(kind, call, plan));
    },
    ...openChecks(untracedDeps, { plugins, scripts, residency, files: agents.files }, daemons.agentLog, closing.signal),
    callsAfter: (kind, name, after) => recorder.after(kind, name, after),
    abort: calls.abort,
    cutsOff: devices.cutsOff,
    devicesInUse: devices.inUse,
    list: async () => (await plugins.all()).map(describePlugin),
    describe: (name) => describeNamed(name, plugins, installed, devices.agent),
    hintFor: (name) => hintFor(name, plugins),
    check: checkerOf(sources, devices.agent),
    secretNames: (configuration) => secretNames(configuration, sources),
    useArbiter: (setting) => arbiter.use(setting),
    readArbiter: (setting) => arbiter.read(setting, calls),
    shownArbiter: (setting) => redactArbiter(setting, sources),
    keepReady(used) {
      residency.configure(used);
      plugins.keepReady([...used, ...arbiter.references]);
    },
    expectResources: () => residency.expectResources(),
    isIdle: (resource) => residency.isIdle(resource),
    startedResources: () => agents.calls.records.resources(),
    startRecords: () => agents.calls.records.all(),
    startedParameters: () => new Map(agents.calls.records.all().map(([id, { parameters }]) => [id, parameters])),
    neededSecrets: () => agents.calls.neededSecrets(),
    followMovedSecrets: (configuredValue) => agents.calls.followMovedSecrets(configuredValue),
    output: agents.files.redacted(daemons.output),
    expireOutput: daemons.expireOutput,
    inFlight: () => calls.inFlight(),
    status: () => withDropIns(plugins.status(), dropIns.open()),
    dropIns,
    reloadTrusted: pool.reload,
    trust: agreed,
    async close({ stopDaemons = false } = {}) {
      await calls.close(CLOSE_GRACE_MS);
      states.flush();
      agents.watches.close();
      reports.close();
      closing.abort();
      await dropIns.close();
      await agreed.close();
      await pool.close();
      if (stopDaemons) await withDeadline(STOP_DAEMONS_MS, (signal) => daemons.stopAll(signal));
      await daemons.flushAgentLog();
      daemons.close();
    },
  };
}
