// Runs the functions of resource agent plugins, and maps their results to executor outcomes.
//
// A start record keeps the code, the permissions and the defaults with which a resource was started
// (services/start-records/). They are used again to monitor and stop it, even if its plugin has changed since.
// "Written" parameters are those that the configuration sets, as opposed to defaults.

import { isDeepStrictEqual } from "node:util";
import type { TObject } from "typebox";
import { restartParameters } from "../../../sdk/agent-traits.ts";
import { isAgentError, OCF_EXIT_CODES } from "../../../sdk/errors.ts";
import type { AgentErrorCode } from "../../../sdk/mod.ts";
import { renamesOf, withFormerNames } from "../../../sdk/parameters.ts";
import { given } from "../../kernel/objects.ts";
import { ALL_FILES, changedNodeParameters } from "../../model/files/parameters.ts";
import { oneLine } from "../../model/one-line.ts";
import { withCurrentNames } from "../../model/records/renamed-parameters.ts";
import { errorText } from "../../os/errors.ts";
import { type AgentCall, type AgentOutcome, UNRECORDED_MONITOR } from "../../services/calls.ts";
import { placementOf } from "../../services/executor/placement-meta.ts";
import type { Attempt, Invocation } from "../../services/start-records/invocation.ts";
import { asUnstartable } from "../../services/start-records/readings.ts";
import { isStarting } from "../../services/start-records/starts.ts";
import type { Caller } from "../capabilities/context.ts";
import { tracelessContext } from "../capabilities/read-only.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { readParameters, readUsableParameters, usableParameters } from "../catalogue/parameters.ts";
import { type ResolvedParameters, resolveSecrets } from "../catalogue/secret-references.ts";
import { PluginError } from "../plugin-error.ts";
import type { PluginProcess } from "../sandbox/plugin-process.ts";
import { GuestFailure, GuestGone } from "../sandbox/session.ts";
import { exclusiveRefusal, performVerb } from "./agent-verbs.ts";
import { bindInstance, type Instance, type InstanceDeps, promotionAttribute } from "./instance.ts";
import { progressReporter } from "./progress.ts";

export interface LoadedAgent {
  readonly manifest: Manifest;
  readonly pluginProcess: Pick<PluginProcess, "call">;
  /** Identifies the code that runs, for the start record. */
  readonly code?: Invocation["code"];
  /** Why the plugin cannot run, if the code that the start record pins is used instead. */
  readonly problem?: string;
}

/** Loads agents. On a node, each has its own process. */
export interface AgentSource {
  load(kind: "resource-agent", name: string, signal?: AbortSignal, pinned?: Invocation["code"]): Promise<LoadedAgent>;
}

function isAgentErrorCode(code: string): code is AgentErrorCode {
  return Object.hasOwn(OCF_EXIT_CODES, code);
}

function isDenial({ code }: PluginError): boolean {
  return code === "permission-denied" || code === "permission-withheld";
}

/** Maps an error to an outcome. If the plugin's process has exited, its progress is unknown. */
export function failureOutcome(error: unknown): AgentOutcome {
  if (error instanceof GuestGone) return { outcome: "unknown", reason: oneLine(error.message) };
  if (error instanceof GuestFailure) {
    const code = isAgentErrorCode(error.code) ? error.code : "generic";
    return { outcome: "error", code, reason: oneLine(error.message) };
  }
  if (error instanceof PluginError) {
    const denied = isDenial(error);
    if (error.isTransient) return { outcome: "unknown", reason: error.message };
    if (error.code === "plugin-excess") return { outcome: "error", code: "generic", reason: error.message };
    const code = error.code === "plugin-parameters" ? "not-configured" : denied ? "privileges" : "not-installed";
    return { outcome: "error", code, reason: error.message };
  }
  if (isAgentError(error)) return { outcome: "error", code: error.code, reason: oneLine(error.message) };
  return { outcome: "error", code: "generic", reason: oneLine(errorText(error)) };
}

export interface PluginAttempt extends Attempt {
  /** Calls the agent's `watch`, within the same call. Absent if it has none. */
  readonly listWatches?: () => Promise<unknown>;
}

interface BoundInstance {
  readonly instance: Instance;
  /** Why some parameters were left out. */
  readonly problem?: string;
}

interface CachedInstance extends BoundInstance {
  readonly manifest: Manifest;
  readonly permissions: Invocation["permissions"];
  readonly defaults: Invocation["defaults"];
  readonly resolved: ResolvedParameters<string>;
}

/** The union of the permissions at the start and the current ones. */
function withPermissions(manifest: Manifest, permissions: Invocation["permissions"]): Manifest {
  const all: Record<string, readonly string[] | true> = { ...manifest.permissions };
  for (const [kind, granted] of Object.entries(permissions)) {
    const now = all[kind];
    all[kind] = Array.isArray(now) && Array.isArray(granted) ? [...new Set([...now, ...granted])] : granted;
  }
  return isDeepStrictEqual(all, manifest.permissions) ? manifest : { ...manifest, permissions: all };
}

function withoutTraces(caller: Caller): Caller {
  return { ...caller, contextOf: (attempt) => tracelessContext(caller.contextOf(attempt)) };
}

/** The parameters whose change needs a restart. Undefined for all. A file needs the agent's `reload`. */
function restartNames(manifest: Manifest): string[] | undefined {
  return restartParameters(manifest)?.concat(manifest.functions.includes("reload") ? [] : ALL_FILES);
}

function withNotes(outcome: AgentOutcome, restart: readonly string[] | undefined): AgentOutcome {
  return restart === undefined ? outcome : { notes: { restart }, ...outcome };
}

type Values = Readonly<Record<string, unknown>>;

function withoutWritten(schema: TObject, values: Values, written: Values): Values {
  const current = withCurrentNames(written, renamesOf(schema));
  return Object.fromEntries(Object.entries(values).filter(([name]) => !Object.hasOwn(current, name)));
}

/** The values that were not written. Their former names are included, for a rollback. */
function defaultsAmong(schema: TObject, values: Values, written: Values): Values {
  return withFormerNames(schema, withoutWritten(schema, values, written));
}

/**
 * Adds the defaults from the start record to the configured parameters. A service is thus monitored and stopped with
 * the defaults of its start, even if its agent has since changed them. A recorded default that the current version
 * rejects is left out.
 */
function withRecordedDefaults(schema: TObject, written: Values, recorded: Values = {}): Values {
  return { ...withoutWritten(schema, usableParameters(schema, recorded), written), ...written };
}

export class PluginAgents {
  readonly #plugins: AgentSource;
  readonly #deps: InstanceDeps;
  /** The last instance of each resource: creating one costs more than a monitor. */
  readonly #instances = new Map<string, CachedInstance>();
  /** Resources whose invalid report has been emitted as an event, so that later monitors do not repeat it. */
  readonly #warnedOfReport = new Set<string>();

  constructor(plugins: AgentSource, deps: InstanceDeps) {
    this.#plugins = plugins;
    this.#deps = deps;
  }

  /** Invokes the agent, and never rejects. `endsMs` is the deadline, by `performance.now()`. */
  async run(
    invocation: Invocation,
    resolved: ResolvedParameters<string>,
    signal: AbortSignal,
    endsMs: number,
  ): Promise<PluginAttempt> {
    const { call, configured, isMonitor } = invocation;
    const { id, type } = call.resource;
    let bound: BoundInstance | undefined;
    let attempt: PluginAttempt;
    let restart: readonly string[] | undefined;

    try {
      const loaded = await this.#plugins.load("resource-agent", type, signal, invocation.code);
      const { manifest, pluginProcess, code, problem } = loaded;
      signal.throwIfAborted();
      restart = restartNames(manifest);
      const refusal = exclusiveRefusal(manifest, call);
      if (refusal !== undefined) return { outcome: refusal };

      bound = this.#instance(invocation, resolved, manifest);
      const { instance } = bound;
      const defaults = defaultsAmong(manifest.parameters, instance.params, resolved.given);
      invocation.begin({ permissions: { ...manifest.permissions }, defaults, ...given({ code }) });

      const placement = placementOf(call);
      const onProgress = progressReporter(call, this.#deps, instance.redact);
      const full = instance.caller(signal, endsMs, { intervalMs: call.intervalMs, isMonitor, placement, onProgress });
      const caller = UNRECORDED_MONITOR in call.meta ? withoutTraces(full) : full;
      // 0: the context is the function's first argument.
      const invoke = (path: string, args: readonly unknown[]) => pluginProcess.call(path, args, 0, caller);
      const listWatches = () =>
        invoke("watch", []).catch((error: unknown) => Promise.reject(new Error(instance.redact(errorText(error)))));
      const { reportProblem, ...result } = await performVerb({ manifest, invoke, redact: instance.redact }, call);

      if (reportProblem !== undefined) this.#warnOfReport(id, reportProblem);
      if (call.verb === "stop" && result.outcome.outcome === "done" && manifest.permissions.promotionScore === true)
        this.#deps.onAttribute(promotionAttribute(id), null);
      attempt = {
        // If only the recorded code still runs, a running service is reported as degraded: it could not start again.
        ...asUnstartable(result, problem),
        ...(call.verb === "reload" && { renames: renamesOf(manifest.parameters) }),
        ...(manifest.functions.includes("watch") && { listWatches }),
        ...given({
          changed: configured && (await changedNames(invocation, instance, manifest, configured, this.#deps)),
        }),
      };
    } catch (error) {
      attempt = { outcome: failureOutcome(error) };
    }

    return {
      ...attempt,
      outcome: withNotes(redactOutcome(attempt.outcome, bound?.instance), restart),
      isHarmless: (bound?.instance.sideEffects() ?? 0) === 0,
    };
  }

  /** Drops what is cached for a resource that does not run here. */
  forget(resource: string): void {
    this.#instances.delete(resource);
  }

  #warnOfReport(resource: string, text: string): void {
    if (this.#warnedOfReport.has(resource)) return;
    this.#warnedOfReport.add(resource);
    this.#deps.onEvent({ kind: "plugin", code: "plugin-report", text, severity: "warning", resource });
  }

  /**
   * The instance for an invocation: the cached one if nothing has changed. For a resource that may be running
   * (`isLenient`), invalid parameters are left out, so that it can still be monitored and stopped.
   */
  #instance(invocation: Invocation, resolved: ResolvedParameters<string>, manifest: Manifest): BoundInstance {
    const { call, permissions, defaults, isLenient } = invocation;
    const { id } = call.resource;

    // A start needs a new instance, to count its side effects from zero.
    const last = isStarting(call.verb) ? undefined : this.#instances.get(id);
    const fits = last?.manifest === manifest && (isLenient || last.problem === undefined);
    if (fits && isDeepStrictEqual([last.resolved, last.permissions, last.defaults], [resolved, permissions, defaults]))
      return last;

    const complete = { ...resolved, given: withRecordedDefaults(manifest.parameters, resolved.given, defaults) };
    const make = (read: typeof readParameters): Instance =>
      bindInstance(withPermissions(manifest, permissions), id, complete, this.#deps, {}, read);
    const bound = isLenient ? bindLeniently(make) : { instance: make(readParameters) };
    this.#instances.set(id, { ...bound, manifest, permissions, defaults, resolved });
    return bound;
  }
}

/** Uses all parameters if they are valid, otherwise only the valid ones. */
function bindLeniently(make: (read: typeof readParameters) => Instance): BoundInstance {
  try {
    return { instance: make(readParameters) };
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    return { instance: make(readUsableParameters), problem: error.message };
  }
}

/** Names the parameters whose configured value differs from the instance's. Empty if the configuration is invalid. */
async function changedNames(
  { call, defaults }: Invocation,
  { params }: Instance,
  manifest: Manifest,
  configured: AgentCall["parameters"],
  { readSecret }: InstanceDeps,
): Promise<string[]> {
  const { id } = call.resource;
  const { parameters: schema } = manifest;
  try {
    const resolved = await resolveSecrets(configured, id, id, readSecret);
    const { values } = readParameters(schema, withRecordedDefaults(schema, resolved.given, defaults), "");
    // An unchanged reference is no change, even if the instance has an older, pinned value of the secret.
    const isKept = (name: string) => name in configured && configured[name] === call.parameters[name];
    const names = Object.keys(schema.properties).filter((name) => !isKept(name));
    const ofAgent = names.filter((name) => !isDeepStrictEqual(values[name], params[name]));
    return [...ofAgent, ...changedNodeParameters(call.parameters, configured)].sort();
  } catch {
    return [];
  }
}

function redactOutcome(outcome: AgentOutcome, instance: Instance | undefined): AgentOutcome {
  if (!("reason" in outcome) || outcome.reason === undefined || instance === undefined) return outcome;
  return { ...outcome, reason: instance.redact(outcome.reason) };
}
