// Creates instances. An instance is a plugin bound to one resource or device: it has the parameters, the grants that
// follow from them, a tagged log, and the secrets to redact.

import { exactLine, type GrantRequest } from "../../../sdk/grants/requests.ts";
import type { Log, PluginKind } from "../../../sdk/mod.ts";
import { withFormerNames } from "../../../sdk/parameters.ts";
import { given } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { KINDS, referenceOf } from "../../model/plugin-kinds.ts";
import type { Report } from "../../model/records/resource-report.ts";
import { type PluginUse, proposedLine } from "../capabilities/audit.ts";
import { type CapabilityCall, createTracer } from "../capabilities/call-trace.ts";
import { ownAttribute } from "../capabilities/cluster.ts";
import { type Caller, type ContextParts, createContext, type OperationParts } from "../capabilities/context.ts";
import type { Daemons } from "../capabilities/daemons.ts";
import { createGrants, type PathGrants } from "../capabilities/grants.ts";
import { type InProcessContext, inProcessContext } from "../capabilities/in-process.ts";
import type { InstanceLimits, Limits } from "../capabilities/limits.ts";
import { ownedState, type StateStore } from "../capabilities/state.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { readParameters } from "../catalogue/parameters.ts";
import { redacting } from "../catalogue/redact.ts";
import { type ResolvedParameters, resolveSecrets } from "../catalogue/secret-references.ts";
import type { PluginError } from "../plugin-error.ts";
import type { NodeAccess, PluginLogLine } from "../types.ts";

/** Dependencies that all instances of a node share. */
export interface InstanceDeps extends NodeAccess {
  readonly states: StateStore;
  readonly daemons: Pick<Daemons, "of" | "has" | "describe">;
  readonly limits: Limits;
  /** Receives an instance's report after each monitor. Undefined withdraws it. */
  readonly onReport?: (resource: string, report: Report | undefined) => void;
  /** Receives each capability call with its result. */
  readonly onCapabilityCall?: (request: CapabilityCall) => void;
  /** False while nobody reads the trace. Default: always true. */
  readonly isTracing?: () => boolean;
  /** Receives each permission check. */
  readonly onUse?: (use: PluginUse) => void;
}

export interface Instance {
  readonly grants: PathGrants;
  readonly params: Readonly<Record<string, unknown>>;
  /** Prepares one call of the plugin. `endsMs` is the call's deadline, by `performance.now()`. */
  readonly caller: (signal: AbortSignal, endsMs?: number, operation?: OperationParts) => Caller;
  /** The number of allowed requests with side effects. At zero, the instance has started nothing. */
  readonly sideEffects: () => number;
  readonly redact: (text: string) => string;
}

/** The `ctx` of a plugin that runs in this process. */
export function inProcessContextOf({ signal, contextOf }: Caller): InProcessContext {
  return inProcessContext(contextOf(signal));
}

/** The plugin's name in logs and messages, such as `agents/process`. */
export function pluginPath(kind: PluginKind, name: string): string {
  return `${KINDS[kind].folder}/${name}`;
}

function taggedLog(
  log: (line: PluginLogLine) => void,
  plugin: string,
  resource: string,
  clean: (text: string) => string,
): Log {
  const at = (level: PluginLogLine["level"]) => (text: string) =>
    log({ level, text: clean(String(text)), plugin, resource });
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

/** The node attribute of a promotion score. Clone instances share it. */
export function promotionAttribute(resource: string): string {
  return `master-${baseId(resource)}`;
}

/**
 * Sets attributes of this node. Monitors repeat themselves, so an unchanged value is skipped and does not count against
 * the limit.
 */
function attributeSetter(deps: InstanceDeps, limits: InstanceLimits): InstanceDeps["onAttribute"] {
  const lastSet = new Map<string, string | null>();
  return (name, value, dampeningMs) => {
    const current = ownAttribute(deps.cluster, deps.nodeName, name) ?? null;
    if (lastSet.get(name) === value && current === value) return;
    limits.count("attributes");
    lastSet.set(name, value);
    deps.onAttribute(name, value, dampeningMs);
  };
}

/** Permissions with side effects. A network request may start anything. */
const SIDE_EFFECTS: ReadonlySet<string> = new Set<GrantRequest["kind"]>([
  "run",
  "shell",
  "daemon",
  "net",
  "unix",
  "write",
  "processes",
]);

/** Longer requests are truncated in the audit log. */
const MAX_AUDIT_LENGTH = 4_096;

/** Denials reported per instance and window. Further ones are counted, and reported with the next. */
const MAXIMUM_DENIALS = 10;
const DENIALS_WINDOW_MS = 10_000;

/** Throttles denial events, so that a plugin in a loop cannot flood the log. */
function throttleDenials(notify: (text: string, code: PluginError["code"]) => void): (error: PluginError) => void {
  let startedMs = Number.NEGATIVE_INFINITY;
  let count = 0;
  return ({ message, code }) => {
    const nowMs = performance.now();
    const dropped = Math.max(0, count - MAXIMUM_DENIALS);
    if (nowMs - startedMs >= DENIALS_WINDOW_MS) {
      startedMs = nowMs;
      count = 0;
      if (dropped > 0)
        notify(`${dropped} further denials before this one were not reported, as there were too many.`, code);
    }
    count += 1;
    if (count <= MAXIMUM_DENIALS) notify(message, code);
  };
}

/**
 * Resolves the secrets among the parameters, and creates the instance. `more` has placeholders for permissions besides
 * the parameters, `node` and `resource`. Throws PluginError `plugin-parameters`, or AgentError for a missing secret.
 */
export async function createInstance(
  plugin: Manifest,
  resource: string,
  parameters: Readonly<Record<string, unknown>>,
  deps: InstanceDeps,
  more: Readonly<Record<string, unknown>> = {},
): Promise<Instance> {
  const resolved = await resolveSecrets(parameters, describeInstance(plugin, resource), resource, deps.readSecret);
  return bindInstance(plugin, resource, resolved, deps, more, readParameters);
}

function describeInstance({ kind, name }: Manifest, resource: string): string {
  return `${resource} (${referenceOf(kind, name)})`;
}

/** Like `createInstance`, for parameters whose secrets are resolved already. `read` parses and validates them. */
export function bindInstance(
  plugin: Manifest,
  resource: string,
  resolved: ResolvedParameters<unknown>,
  deps: InstanceDeps,
  more: Readonly<Record<string, unknown>>,
  read: typeof readParameters,
): Instance {
  const { name, permissions } = plugin;
  const path = pluginPath(plugin.kind, name);
  const { values, secrets: declaredSecrets } = read(
    plugin.parameters,
    resolved.given,
    describeInstance(plugin, resource),
  );
  const secrets = [...declaredSecrets, ...resolved.secrets];
  const clean = redacting(secrets);

  const onDenied = throttleDenials((text, code) =>
    deps.onEvent({ kind: "denied", code, text: clean(text), severity: "error", resource }),
  );
  const placeholders = { ...withFormerNames(plugin.parameters, values), ...more, node: deps.nodeName, resource };

  const { onUse: audit } = deps;
  let sideEffects = 0;
  const onUse = (request: GrantRequest, allowed: boolean): void => {
    const changesNetwork = request.kind === "network" && (request.use === "address" || request.use === "routes");
    if (allowed && (SIDE_EFFECTS.has(request.kind) || changesNetwork)) sideEffects += 1;
    if (audit === undefined) return;
    const line = exactLine(request).slice(0, MAX_AUDIT_LENGTH);
    audit({
      time: new Date().toISOString(),
      node: deps.nodeName,
      plugin: path,
      resource,
      permission: request.kind,
      asked: clean(line),
      line: proposedLine(request, clean(line), { ...values, ...more }),
      allowed,
    });
  };

  const limits = deps.limits.of(path, resource);
  const notify = attributeSetter(deps, limits);
  const parts: ContextParts = {
    node: deps.nodeName,
    resource,
    params: values,
    permissions,
    isStrict: plugin.strict !== undefined,
    grants: createGrants(path, resource, permissions, placeholders, onDenied, onUse, plugin.asked),
    secrets,
    log: taggedLog(deps.log, path, resource, clean),
    state: ownedState(deps.states.of(resource), path),
    daemons: deps.daemons,
    limits,
    childEnvironment: deps.childEnvironment,
    forResource: plugin.kind === "resource-agent" ? resource : undefined,
    ...given({ cluster: deps.cluster, replaceRecord: deps.replaceRecord, onRecheck: deps.onRecheck }),
    onAttribute: notify,
    onPromotionScore: (score) => notify(promotionAttribute(resource), score === null ? null : `${score}`),
  };

  const { onCapabilityCall, isTracing = () => true } = deps;
  const traceCall = onCapabilityCall && createTracer(resource, clean, onCapabilityCall);
  return {
    params: values,
    grants: parts.grants,
    caller: (signal, endsMs, operation) => ({
      signal,
      contextOf: (attempt) =>
        createContext(parts, { ...operation, signal: attempt, endsMs, traceCall: isTracing() ? traceCall : undefined }),
    }),
    sideEffects: () => sideEffects,
    redact: clean,
  };
}
