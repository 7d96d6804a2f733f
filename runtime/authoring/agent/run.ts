// Performs the operation of `systole agent run` with the executor's own steps (start, then monitor until running), and
// traces each agent call and capability call. device.ts has the verbs of a fence device.

import { randomUUID } from "node:crypto";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { orPluginFailure } from "../../client/plugins/bundle.ts";
import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { parseMilliseconds } from "../../model/values/duration.ts";
import { nowMs } from "../../os/clock.ts";
import { invalidData, SystoleError } from "../../os/errors.ts";
import { lockStateDirectory } from "../../os/state-directory.ts";
import { runOperation } from "../../plugin-host/agent-operations.ts";
import { bundledFiles, type PluginSource } from "../../plugin-host/describing.ts";
import { type Manifest, missingParameters, readParameters } from "../../plugin-host/manifests.ts";
import { PluginError } from "../../plugin-host/plugin-error.ts";
import {
  type Debugging,
  describeInSandbox,
  openStandaloneAgent,
  type StandaloneAgent,
} from "../../plugin-host/sandboxing.ts";
import type { AgentCall, AgentOutcome, RequestVerb } from "../../services/calls.ts";
import { type ExitStatus, exitStatusOf } from "../../services/executor/ocf.ts";
import { agentCall, DEFAULT_OPERATION_TIMEOUT_MS } from "../../services/executor/run.ts";
import type { Operation } from "../../services/operation.ts";
import { sourceForDebugger, sourceOfPlugin } from "../plugin-file.ts";
import { runDevice } from "./device.ts";
import { notificationMeta } from "./notification.ts";
import type { RunIo, Trace } from "./run-io.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";
import { AGENT_VERBS, DEVICE_VERBS } from "./verbs.ts";

export interface RunFlags {
  readonly params?: readonly string[];
  readonly resource?: string;
  readonly node: string;
  readonly timeout?: string;
  readonly state?: string;
  readonly event?: string;
  readonly on?: string;
  readonly name?: string;
  readonly target?: string;
  readonly yes?: true;
  readonly inspect?: true;
  readonly fullTrust?: true;
  readonly json?: true;
}

/**
 * The interval of a monitor without --params. As a recurring monitor, it uses the parameters with which the service was
 * started.
 */
const RECURRING_INTERVAL_MS = 10_000;
const NAME = /^[A-Za-z0-9][\w.-]{0,63}$/;

export interface RunRequest {
  readonly verb: string;
  /** A path, or the name of a bundled plugin. */
  readonly spec: string;
  /** The parsed pairs of `flags.params`. */
  readonly parameters: Readonly<Record<string, string>>;
  readonly flags: RunFlags;
}

/** Returns the exit code. */
export async function runAgent(io: RunIo, { verb, spec, parameters, flags }: RunRequest): Promise<number> {
  if (!NAME.test(flags.node)) throw new SystoleError("request-invalid", `${flags.node} is not a valid node name.`);

  const { source, name } = await (flags.inspect
    ? sourceForDebugger(spec, flags)
    : sourceOfPlugin(bundledKindOf(verb, spec), spec, flags));
  const report = io.trace;
  if (verb === "validate") return report.end(verb, await validate(source, parameters, flags.resource, report));

  const directory = resolve(
    flags.state ?? join(io.env["XDG_STATE_HOME"] || join(homedir(), ".local/state"), "systole", name),
  );
  const cluster = new SimulatedCluster(directory, flags.node);
  const stateDirectory = join(directory, flags.node);
  const lock = lockDirectory(stateDirectory);

  try {
    const debugging = flags.inspect && { onListening: (address: string) => io.onDebuggerListening(address) };
    const agent = await start(source, verb, {
      nodeName: flags.node,
      stateDirectory,
      cluster,
      report,
      ...given({ debugging }),
    });

    try {
      const resource = flags.resource ?? agent.manifest.name;
      report.begin({ verb, resource, agent: agent.manifest.name, node: flags.node, state: directory });

      if (agent.manifest.kind === "resource-agent")
        return await runResourceAgent(agent, { verb, resource, parameters, flags, cluster, report });

      const timeoutMs = (name: string): number => (flags.inspect ? Infinity : timeoutOf(agent, name, flags));
      const { target, yes } = flags;
      return await runDevice(io, agent, { verb, id: resource, parameters, target, yes, timeoutMs });
    } finally {
      await agent.close();
    }
  } finally {
    lock.release();
  }
}

interface AgentRun extends Pick<AgentDeps, "cluster" | "report"> {
  readonly verb: string;
  readonly resource: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly flags: RunFlags;
}

type Perform = (call: AgentCall) => Promise<AgentOutcome>;

/**
 * For `--inspect`, so that a call can wait at a breakpoint. Wraps `perform` so that calls have no timeout, and returns
 * a clock that stands still during them.
 */
function withoutTimeouts(perform: Perform): { readonly perform: Perform; readonly nowMs: () => number } {
  let inCallsMs = 0;
  return {
    async perform(call) {
      const beganMs = nowMs();
      const outcome = await perform({ ...call, timeoutMs: Number.POSITIVE_INFINITY });
      inCallsMs += nowMs() - beganMs;
      return outcome;
    },
    nowMs: () => nowMs() - inCallsMs,
  };
}

async function runResourceAgent(agent: StandaloneAgent, run: AgentRun): Promise<number> {
  const { verb, resource, flags, cluster, report } = run;
  const operation = operationOf(agent, run);
  if (verb === "preflight" || verb === "paths") {
    const call = flags.inspect ? { ...operation, timeoutMs: Infinity } : operation;
    report.call(verb);
    return verb === "paths"
      ? report.endPaths(await agent.paths(call))
      : report.endPreflight(await agent.preflight(call));
  }

  const ended = endWithoutParameters(agent, { ...operation, parameters: run.parameters }, cluster);
  if (ended !== undefined) return report.end(verb, ended);

  const perform = async (call: AgentCall): Promise<AgentOutcome> => {
    report.call(call.verb);
    const outcome = await agent.call(call);
    report.outcome(outcome);
    return outcome;
  };
  const paced = flags.inspect ? withoutTimeouts(perform) : { perform, nowMs };

  if (verb === "veto" || verb === "action") {
    const call = { ...agentCall(1, operation, verb, operation.timeoutMs), meta: requestMeta(agent, verb, flags) };
    return report.end(verb, exitStatusOf(await paced.perform(call), false));
  }

  const wasPromoted = cluster.roleOf(resource) === "promoted";
  const ending = await runOperation(operation, wasPromoted, paced.perform, paced.nowMs);
  recordRole(cluster, operation, ending);
  return report.end(verb, ending);
}

/** Decides among the bundled plugins, where an agent and a device may have the same name. */
function bundledKindOf(verb: string, spec: string): "resource-agent" | "fence-device" {
  if (!DEVICE_VERBS.includes(verb)) return "resource-agent";
  const isDevice =
    verb !== "validate" || (bundledFiles("fence-device").has(spec) && !bundledFiles("resource-agent").has(spec));
  return isDevice ? "fence-device" : "resource-agent";
}

/** Locks the state directory, because two concurrent commands would overwrite each other's state. */
function lockDirectory(directory: string): { release(): void } {
  try {
    return lockStateDirectory(directory, Date.now());
  } catch (error) {
    if (error instanceof SystoleError && error.code === "already-running")
      throw new SystoleError(
        "already-running",
        `Another command uses ${directory}. Wait until it exits, or use another --node or --state.`,
      );
    throw error;
  }
}

interface AgentDeps {
  readonly nodeName: string;
  readonly stateDirectory: string;
  readonly cluster: SimulatedCluster;
  readonly report: Trace;
  readonly debugging?: Debugging;
}

async function start(
  source: PluginSource,
  verb: string,
  { report, cluster, ...where }: AgentDeps,
): Promise<StandaloneAgent> {
  const opening = openStandaloneAgent(source, {
    ...where,
    cluster,
    log: (line) => report.log(line),
    onEvent: (event) => report.event(event),
    onAttribute: (name, value) => cluster.setAttribute(name, value),
    replaceRecord: async (resource, expected, value) => cluster.replaceRecord(resource, expected, value),
    onCapabilityCall: (traced) => report.capabilityCall(traced),
    onReport: (_, reported) => report.monitorReport(reported),
  });
  const agent = await orPluginFailure(opening);
  try {
    requireVerb(agent.manifest, verb);
    return agent;
  } catch (error) {
    await agent.close();
    throw error;
  }
}

function requireVerb({ kind, name }: Manifest, verb: string): void {
  const verbs = kind === "resource-agent" ? AGENT_VERBS : kind === "fence-device" ? DEVICE_VERBS : undefined;
  if (verbs?.includes(verb)) return;
  const remedy =
    verbs === undefined
      ? "Only resource agents and fence devices can be run in this way."
      : `It has no ${verb}. Use one of these: ${verbs.join(", ")}.`;
  throw invalidData("plugin-kind", `${name} is a ${kind}. ${remedy}`);
}

/** Checks the parameters, and stores nothing. */
async function validate(
  source: PluginSource,
  parameters: Readonly<Record<string, string>>,
  resource: string | undefined,
  report: Trace,
): Promise<ExitStatus> {
  const { manifest } = await orPluginFailure(describeInSandbox(source));
  for (const text of manifest.warnings ?? []) report.log({ level: "warn", text });
  requireVerb(manifest, "validate");
  try {
    readParameters(manifest.parameters, parameters, resource ?? manifest.name);
    return { rc: OCF.ok, status: "done", reason: "" };
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    // The error's remedy is left out, because it applies only to a cluster.
    return { rc: OCF.notConfigured, status: "done", reason: error.problem };
  }
}

/**
 * The result of a stop or demote that lacks required parameters and has no stored ones; undefined if the operation can
 * run. The plugin host would perform it anyway, because something may be running, and the agent would then get no
 * parameters.
 */
function endWithoutParameters(
  agent: StandaloneAgent,
  operation: Operation,
  cluster: SimulatedCluster,
): ExitStatus | undefined {
  const { action, parameters, resource } = operation;
  if ((action !== "stop" && action !== "demote") || agent.mayRun(resource.id)) return undefined;
  const names = Object.keys(parameters);
  const missing = missingParameters(agent.manifest.parameters, new Set(names));
  if (missing.length === 0) return undefined;
  if (action === "stop" && names.length === 0 && cluster.wasStopped(resource.id))
    return { rc: OCF.ok, status: "done", reason: "An earlier command has stopped it." };
  const clauses = missing.map((name) => `parameter ${name} is missing`).join("; ");
  const reason = `${resource.id} was not started here, so it needs --params: ${clauses}.`;
  return { rc: OCF.notConfigured, status: "done", reason };
}

function timeoutOf({ manifest }: StandaloneAgent, verb: string, { timeout }: RunFlags): number {
  const requested = timeout ?? manifest.timeouts[verb];
  if (requested === undefined) return DEFAULT_OPERATION_TIMEOUT_MS;
  const timeoutMs = parseMilliseconds(requested) ?? 0;
  if (timeoutMs > 0) return timeoutMs;
  throw new SystoleError("request-invalid", `${requested} is not a duration such as 500ms, 20s or 5min.`);
}

function operationOf(agent: StandaloneAgent, { verb, resource, parameters, flags, cluster }: AgentRun): Operation {
  const isRecurring = verb === "monitor" && flags.params === undefined;
  const intervalMs = isRecurring ? RECURRING_INTERVAL_MS : 0;
  const siteDefaults = agent.manifest.traits?.siteDefaultsParameter;
  return {
    transitionKey: `1:1:0:${randomUUID()}`,
    operationKey: `${resource}_${verb}_${intervalMs}`,
    resource: { id: resource, class: "ocf", provider: "systole", type: agent.manifest.name },
    action: verb,
    intervalMs,
    timeoutMs: timeoutOf(agent, verb, flags),
    startDelayMs: 0,
    // The agent's parameter for site defaults is on, as in a newly created resource.
    parameters: { ...(siteDefaults && { [siteDefaults]: "true" }), ...parameters },
    meta: verb === "notify" ? notificationMeta(resource, flags, cluster) : {},
  };
}

function requestMeta({ manifest }: StandaloneAgent, verb: RequestVerb, { name, on }: RunFlags): AgentCall["meta"] {
  if (verb === "veto") return given({ target: on, preview: "true" });
  const names = (manifest.actions ?? []).map((action) => action.name);
  if (name !== undefined && names.includes(name)) return { action: name };
  const text = names.length === 0 ? "has no actions" : `has these actions: ${names.join(", ")}. Name one with --name`;
  throw new SystoleError("request-invalid", `${manifest.name} ${text}.`);
}

/** Records the observed role for the other instances. */
function recordRole(cluster: SimulatedCluster, { action, resource: { id } }: Operation, { rc }: ExitStatus): void {
  if (action === "stop" && rc === OCF.ok) cluster.setStopped(id);
  else if (action === "promote" && rc === OCF.ok) cluster.setRole(id, "promoted");
  else if (["start", "demote", "monitor"].includes(action) && rc === OCF.ok) cluster.setRole(id, "running");
  else if (action === "monitor" && rc === OCF.promoted) cluster.setRole(id, "promoted");
  else if (action === "monitor" && rc === OCF.notRunning) cluster.setRole(id, undefined);
}
