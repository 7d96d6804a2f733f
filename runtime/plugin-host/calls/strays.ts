// Searches for a stray copy: asks an agent whether its service runs on this node, although the cluster has not started
// it.
//
// Like a preflight, the search bypasses the executor and the start records, so a copy is neither adopted nor stopped.

import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import * as Type from "typebox";
import { Compile } from "typebox/compile";
import { isAgentError } from "../../../sdk/errors.ts";
import { parseMonitorResult } from "../../../sdk/monitor-result.ts";
import { given } from "../../kernel/objects.ts";
import { unitOf } from "../../model/agent-names.ts";
import { oneLine } from "../../model/one-line.ts";
import { BUNDLED_TRAITS } from "../../model/plugins/bundled-traits.ts";
import { MAX_STRAY_REASON_CHARACTERS, type StrayFinding } from "../../model/records/preflight/strays.ts";
import { parseMilliseconds } from "../../model/values/duration.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { mountTable } from "../../os/files/mounts.ts";
import { fileCall, ownFacts } from "../../os/files/resource-files.ts";
import { isNative } from "../../services/executor/ocf.ts";
import { placementOf } from "../../services/executor/placement-meta.ts";
import { readingOf } from "../../services/start-records/readings.ts";
import { agentName } from "../../services/start-records/records.ts";
import { tracelessContext } from "../capabilities/read-only.ts";
import { resolveSecrets } from "../catalogue/secret-references.ts";
import type { ScriptAgents } from "../classes/script-agents.ts";
import { SYSTEM_PATHS } from "../classes/service-common.ts";
import { GuestFailure } from "../sandbox/session.ts";
import type { StrayCall } from "../types.ts";
import type { CheckCalls } from "./checks.ts";
import { createInstance, type InstanceDeps } from "./instance.ts";
import type { AgentSource } from "./plugin-agents.ts";

/** The default timeout, the same as for an operation. */
const TIMEOUT_MS = 20_000;

const RUNNING: StrayFinding = { state: "running" };
const ABSENT: StrayFinding = { state: "absent" };
const UNKNOWN: StrayFinding = { state: "unknown" };

const strayCopy = Compile(
  Type.Object({ reason: Type.String({ pattern: "\\S" }), isPromoted: Type.Optional(Type.Boolean()) }),
);

export interface StraySearchDeps {
  readonly plugins: AgentSource;
  readonly instances: InstanceDeps;
  readonly scripts: Pick<ScriptAgents, "serves" | "run" | "strayCheck">;
  readonly checks: CheckCalls;
  /** Whether a call would have to start the agent's process. */
  readonly isIdle: (resource: StrayCall["resource"]) => boolean;
  readonly closing: AbortSignal;
}

function isUnit({ class: name }: StrayCall["resource"]): boolean {
  return name === "systemd" || (name === "service" && ownFacts(SYSTEM_PATHS.runtimeDirectory) !== undefined);
}

/** systemd keeps a link in this directory for each service that runs. */
const INVOCATIONS = "/run/systemd/units";
const MAX_UNITS = 65_536;
const UNIT_DIRECTORIES = ["/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system"];

const isLink = (path: string) => fileCall("readlink", path).then(Boolean, () => false);

async function signOfUnit(unit: string): Promise<boolean | undefined> {
  const links = await fileCall("list", INVOCATIONS, MAX_UNITS).catch(() => undefined);
  // The parts of a service are usually named after its unit, such as postfix@-.service.
  const stem = `invocation:${unit.slice(0, unit.lastIndexOf("."))}`;
  if (links?.some(({ name }) => [".", "@", "-"].some((next) => name.startsWith(stem + next)))) return true;
  if (!unit.endsWith(".service") || links === undefined) return undefined;

  // The link has the unit's main name, so its absence proves nothing if this name is an alias.
  const aliases = await Promise.all(UNIT_DIRECTORIES.map((directory) => isLink(join(directory, unit))));
  return aliases.includes(true) ? undefined : false;
}

/**
 * Whether there is a cheap sign of the service of a plugin or a unit, such as an active unit or a mount. Undefined if
 * there is no sign either way. The sign decides only whether the agent is asked, never the result.
 */
async function signOfService({ resource, parameters }: StrayCall): Promise<boolean | undefined> {
  const { unitParameter = "", mountParameter = "", diskParameter = "" } = BUNDLED_TRAITS[agentName(resource)] ?? {};
  // A plugin names its unit in a parameter. For a system service, the type is the unit.
  const unit = isNative(resource) ? parameters[unitParameter] : resource.type;
  if (unit !== undefined) return await signOfUnit(unitOf(unit));

  const [directory, device] = [parameters[mountParameter], parameters[diskParameter]];
  if (directory === undefined) return undefined;
  const isMounted = mountTable().some(
    ({ point, source }) => point === directory || (source === device && /^\//.test(source)),
  );
  return isMounted || undefined;
}

/**
 * Whether this round of the search asks for the resource. A script is asked only in the scope "scripts", because its
 * monitor may write. Plugins and units are always asked, except in a "light" round, which avoids starting processes.
 * There a cheap sign of the service decides. If there is none either way, an agent is asked unless its
 * process would have to be started.
 */
async function isInScope(call: StrayCall, { isIdle }: StraySearchDeps): Promise<boolean> {
  const { resource, scope } = call;
  if (!isNative(resource) && !isUnit(resource)) return scope === "scripts";
  return scope !== "light" || ((await signOfService(call)) ?? !isIdle(resource));
}

/** Asks an agent that is no plugin: systemd for a unit, or else the script's monitor. */
async function askClass(call: StrayCall, deps: StraySearchDeps, signal: AbortSignal): Promise<StrayFinding> {
  const { resource, parameters, meta } = call;
  if (!deps.scripts.serves(resource)) return ABSENT;
  if (isUnit(resource)) return findingOfCheck(await deps.scripts.strayCheck(resource, signal), String);

  const resolved = await resolveSecrets(parameters, resource.id, resource.id, deps.instances.readSecret);
  const probe = { id: 0, verb: "monitor", resource, parameters, meta, intervalMs: 0, timeoutMs: TIMEOUT_MS } as const;
  const invocation = { call: probe, permissions: {}, secrets: {}, isLenient: false, begin() {} };
  const { outcome } = await deps.scripts.run(invocation, resolved, signal);
  if (outcome.outcome !== "exit") return UNKNOWN;

  // A failed monitor proves no copy: a script also fails for a stale pid file.
  return readingOf(outcome) === "active" ? RUNNING : ABSENT;
}

/** Maps a monitor's result to a finding. A failure proves no copy: it may be a failed unit without processes. */
function findingOfMonitor(answer: unknown): StrayFinding {
  const state = parseMonitorResult(answer)?.state;
  if (state === undefined || state === "unknown") return UNKNOWN;
  return state === "running" || state === "promoted" ? { state: "running", isPromoted: state === "promoted" } : ABSENT;
}

function findingOfCheck(answer: unknown, redact: (text: string) => string): StrayFinding {
  if (answer === undefined || answer === null) return ABSENT;
  const copy = typeof answer === "string" ? { reason: answer } : answer;
  if (!strayCopy.Check(copy)) return UNKNOWN;

  const reason = oneLine(redact(copy.reason), MAX_STRAY_REASON_CHARACTERS);
  return { state: "running", reason, ...given({ isPromoted: copy.isPromoted }) };
}

async function askPlugin(call: StrayCall, deps: StraySearchDeps): Promise<StrayFinding> {
  const { resource, parameters } = call;
  const plugin = await deps.plugins.load("resource-agent", resource.type);
  const { manifest } = plugin;
  if (deps.checks.isHung(plugin)) return UNKNOWN;

  const member = manifest.functions.includes("strayCheck") ? "strayCheck" : "monitor";
  const timeoutMs = Math.max(TIMEOUT_MS, parseMilliseconds(manifest.timeouts["monitor"] ?? "") || 0);
  const ask = async (signal: AbortSignal): Promise<StrayFinding> => {
    // As an event, a denial would be repeated in every round.
    const instance = await createInstance(manifest, resource.id, parameters, { ...deps.instances, onEvent() {} });
    const caller = instance.caller(signal, performance.now() + timeoutMs, { placement: placementOf(call) });
    const answer = await deps.checks.call(plugin, member, caller, tracelessContext);
    return member === "monitor" ? findingOfMonitor(answer) : findingOfCheck(answer, instance.redact);
  };
  return await withDeadline(timeoutMs, (signal) => unlessAborted(ask(signal), signal), deps.closing);
}

async function search(call: StrayCall, deps: StraySearchDeps): Promise<StrayFinding> {
  try {
    // Without a turn of the event loop, a round of many resources would block the node.
    if (!(await isInScope(call, deps))) return await nextTurn(UNKNOWN);
    if (isNative(call.resource)) return await askPlugin(call, deps);
    return await withDeadline(
      TIMEOUT_MS,
      (signal) => unlessAborted(askClass(call, deps, signal), signal),
      deps.closing,
    );
  } catch (error) {
    await nextTurn();
    const hasCode = error instanceof GuestFailure || isAgentError(error);
    return hasCode && error.code === "not-installed" ? ABSENT : UNKNOWN;
  }
}

/**
 * Asks whether the resource runs here. Never rejects: an error gives "unknown", or "absent" if nothing is installed.
 */
export async function findStray(call: StrayCall, deps: StraySearchDeps): Promise<StrayFinding> {
  const { isPromoted, ...finding } = await search(call, deps);
  if (call.scope !== "maintenance") return finding;
  if (finding.state !== "absent") return { ...finding, ...given({ isPromoted }) };

  // An agent need not report its own daemon as a copy.
  const daemon = deps.instances.daemons.of(call.resource.id, deps.closing);
  return await daemon.adopt().then(
    ({ identity }) => (identity === undefined ? ABSENT : RUNNING),
    () => UNKNOWN,
  );
}
