// Performs calls of resource agent plugins, and maps their results to executor outcomes.
//
// A running resource is monitored and stopped with the agent, parameters and permissions of its start (started.ts). Only a start uses the current
// configuration.

import { isDeepStrictEqual } from "node:util";
import { type AgentErrorCode, isAgentError, OCF_EXIT_CODES } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { withFailedReload } from "../../model/failed-reload.ts";
import { oneLine } from "../../model/one-line.ts";
import { errorText } from "../../os/errors.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { readParameters, readUsableParameters } from "../catalogue/parameters.ts";
import { resolveSecrets } from "../catalogue/secret-references.ts";
import type { Lifetime } from "../lifetime.ts";
import { PluginError } from "../plugin-error.ts";
import type { PluginProcess } from "../sandbox/plugin-process.ts";
import { GuestFailure, GuestGone } from "../sandbox/session.ts";
import { exclusiveRefusal, performVerb, type VerbResult } from "./agent-verbs.ts";
import type { CallPlan } from "./calls.ts";
import { createInstance, type Instance, type InstanceDeps, promotionAttribute } from "./instance.ts";
import {
  agentName,
  STARTING_VERBS,
  STOPPING_VERBS,
  type StartedResource,
  StartedResources,
  type StartRecord,
} from "./started.ts";

/** Loads agents. On a node, each has its own process. */
export interface AgentSource {
  load(
    kind: "resource-agent",
    name: string,
    lifetime?: Lifetime,
  ): Promise<{ readonly manifest: Manifest; readonly pluginProcess: Pick<PluginProcess, "call"> }>;
}

function isAgentErrorCode(code: string): code is AgentErrorCode {
  return Object.hasOwn(OCF_EXIT_CODES, code);
}

function isDenial({ code }: PluginError): boolean {
  return code === "permission-denied" || code === "permission-withheld";
}

/** Maps an error to an outcome. If the plugin's process has exited, its progress is unknown. */
function failureOutcome(error: unknown): AgentOutcome {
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

/** Adjusts the failure of an agent that could not be loaded. The scheduler reads a probe's `not-installed` as "stopped", and would start a second copy. */
function withoutAgent(outcome: AgentOutcome, started: StartedResource): AgentOutcome {
  if (outcome.outcome !== "error" || outcome.code !== "not-installed" || !started.mayRunInThisBoot()) return outcome;
  return {
    ...outcome,
    code: "generic",
    reason: `It may still run here, and its agent cannot be loaded. ${outcome.reason}`,
  };
}

interface CachedInstance {
  readonly instance: Instance;
  readonly manifest: Manifest;
  readonly as: StartRecord;
  /** Why some parameters were left out. */
  readonly problem?: string;
}

/** An agent that was never invoked has neither failed nor changed anything. */
interface Progress {
  isInvoked: boolean;
}

/** The union of the permissions at the start and the current ones. */
function withPermissions(manifest: Manifest, { permissions }: StartRecord): Manifest {
  const all: Record<string, readonly string[] | true> = { ...manifest.permissions };
  for (const [kind, granted] of Object.entries(permissions)) {
    const now = all[kind];
    all[kind] = Array.isArray(now) && Array.isArray(granted) ? [...new Set([...now, ...granted])] : granted;
  }
  return isDeepStrictEqual(all, manifest.permissions) ? manifest : { ...manifest, permissions: all };
}

/** An agent that can reload applies any change without a restart. */
function withNotes(outcome: AgentOutcome, reloads: boolean): AgentOutcome {
  return reloads ? { notes: { restart: [] }, ...outcome } : outcome;
}

/** A permanent refusal, as opposed to a failed attempt. */
function isRefusal(outcome: AgentOutcome): boolean {
  return outcome.outcome === "error" && outcome.code !== "generic";
}

export class AgentCalls {
  readonly #plugins: AgentSource;
  readonly #deps: InstanceDeps;
  readonly #started: StartedResources;
  /** The last instance of each resource: creating one costs more than a monitor. */
  readonly #instances = new Map<string, CachedInstance>();
  /** Stops and demotions that no probe has confirmed yet. Such a probe checks their result, not the fit with the configuration. */
  readonly #ending = new Map<string, { readonly verb: "stop" | "demote"; readonly as: StartRecord }>();
  /** Resources whose invalid report has been emitted as an event, so that later monitors do not repeat it. */
  readonly #warnedOfReport = new Set<string>();

  constructor(plugins: AgentSource, deps: InstanceDeps, started: StartedResources = new StartedResources(deps.states)) {
    this.#plugins = plugins;
    this.#deps = deps;
    this.#started = started;
  }

  plan(call: AgentCall): CallPlan<AgentOutcome> {
    const progress: Progress = { isInvoked: false };
    const untried = (reason: string): AgentOutcome | undefined =>
      progress.isInvoked ? undefined : this.#nothingToStop(call, reason);
    return {
      subject: call.resource.id,
      plugin: agentName(call.resource),
      perform: (lifetime) => this.#perform(call, lifetime, progress, performance.now() + call.timeoutMs),
      failed: failureOutcome,
      timedOut: (reason) => {
        this.#report(call, undefined);
        this.#rememberFailedReload(call, reason);
        return untried(reason) ?? { outcome: "timeout", reason };
      },
      aborted: (reason) => untried(reason) ?? { outcome: "unknown", reason },
    };
  }

  /** Reports success for an impossible stop of a resource that was never started here. */
  #nothingToStop({ verb, resource }: AgentCall, why: string): AgentOutcome | undefined {
    if (verb !== "stop" || this.#started.of(resource.id).mayRun) return undefined;
    this.#ending.delete(resource.id);
    const reason = `It was never started here, so nothing had to be stopped. ${why}`;
    return { outcome: "state", state: "stopped", reason };
  }

  async #perform(call: AgentCall, lifetime: Lifetime, progress: Progress, endsMs: number): Promise<AgentOutcome> {
    const { resource, verb } = call;
    if (resource.class !== "ocf" || resource.provider !== "systole") {
      return {
        outcome: "error",
        code: "not-installed",
        reason: `${resource.id}: this node cannot run ${agentName(call.resource)}. \`systole plugin list\` shows the available plugins.`,
      };
    }
    const started = this.#started.of(resource.id);
    const as = this.#runsAs(call, started);
    let instance: Instance | undefined;
    let outcome: AgentOutcome;
    let result: VerbResult | undefined;
    let reloads = false;
    try {
      const plugin = await this.#plugins.load("resource-agent", as.type, lifetime);
      lifetime.throwIfOver();
      reloads = plugin.manifest.functions.includes("reload");
      const refusal = exclusiveRefusal(plugin.manifest, call);
      if (refusal !== undefined) return refusal;
      instance = this.#instance(call, as, plugin.manifest);
      if (STARTING_VERBS.has(verb)) {
        this.#ending.delete(resource.id);
        started.begin({ ...as, permissions: plugin.manifest.permissions });
      }
      if (verb === "stop" || verb === "demote") this.#ending.set(resource.id, { verb, as });
      progress.isInvoked = true;
      const performOn = (target: Instance): Promise<VerbResult> => {
        const caller = target.caller(lifetime, endsMs, call.intervalMs);
        const invoke = (path: string, args: readonly unknown[]) => plugin.pluginProcess.call(path, args, 0, caller);
        return performVerb({ manifest: plugin.manifest, invoke, redact: target.redact }, call);
      };
      result = await performOn(instance);
      outcome = result.outcome;
      if (verb === "monitor" && call.intervalMs === 0 && outcome.outcome === "state") {
        const interpreted = this.#interpretProbe(call, started, { instance, manifest: plugin.manifest, as }, outcome);
        const isReplaced = interpreted?.outdated && (await this.#replaceFound(call, as, plugin.manifest, performOn));
        if (interpreted === undefined || isReplaced) return await this.#perform(call, lifetime, progress, endsMs);
        outcome = interpreted;
      }
      if (outcome.outcome === "done") this.#recordSuccess(call, as, plugin.manifest);
    } catch (error) {
      outcome = progress.isInvoked ? failureOutcome(error) : withoutAgent(failureOutcome(error), started);
    }
    if (!lifetime.isOver) this.#report(call, outcome === result?.outcome ? result : undefined);
    // A failed start without a side effect has started nothing.
    if (
      STARTING_VERBS.has(verb) &&
      outcome.outcome !== "done" &&
      !started.mayRun &&
      (instance?.sideEffects() ?? 0) === 0
    )
      started.end();
    const response = redactOutcome(this.#mapRefusal(call, started, outcome), instance);
    if (response.outcome !== "done" && !lifetime.isOver) this.#rememberFailedReload(call, response.reason ?? "");
    return withNotes(response, reloads);
  }

  /** The service may run on with its previous parameters. It is monitored with those, until a reload or start replaces the record. */
  #rememberFailedReload({ verb, resource, parameters }: AgentCall, reason: string): void {
    if (verb !== "reload") return;
    const started = this.#started.of(resource.id);
    const as = started.as ?? { type: resource.type, parameters, permissions: {} };
    started.found({ ...as, by: "start", failedReload: { parameters: { ...parameters }, reason } });
  }

  /** A report lasts until the next monitor or stop, whatever its outcome. */
  #report({ verb, resource: { id } }: AgentCall, result: VerbResult | undefined): void {
    if (verb !== "monitor" && verb !== "stop") return;
    const { failedReload } = this.#started.of(id).as ?? {};
    const state = result?.outcome.outcome === "state" ? result.outcome.state : undefined;
    const hasSurvived = failedReload !== undefined && (state === "running" || state === "promoted");
    this.#deps.onReport?.(id, hasSurvived ? withFailedReload(result?.report, failedReload.reason) : result?.report);
    const text = result?.reportProblem;
    if (text === undefined || this.#warnedOfReport.has(id)) return;
    this.#warnedOfReport.add(id);
    this.#deps.onEvent({ kind: "plugin", code: "plugin-report", text, severity: "warning", resource: id });
  }

  /** Chooses between the configured and the recorded agent and parameters. */
  #runsAs({ resource, parameters, verb, intervalMs }: AgentCall, { as }: StartedResource): StartRecord {
    const configured: StartRecord = { type: resource.type, parameters, permissions: {}, by: "start" };
    if (STARTING_VERBS.has(verb) || verb === "reload") return configured;
    const ending = verb === "monitor" && intervalMs === 0 ? this.#ending.get(resource.id) : undefined;
    if (ending !== undefined) return ending.as;
    return as !== undefined && (as.by === "start" || STOPPING_VERBS.has(verb)) ? as : configured;
  }

  #instance(call: AgentCall, as: StartRecord, manifest: Manifest): Instance {
    const { id } = call.resource;
    const last = this.#instances.get(id);
    // A start needs a new instance, to count its side effects from zero.
    const isSame = last?.manifest === manifest && (last.as === as || isDeepStrictEqual(last.as, as));
    if (isSame && !STARTING_VERBS.has(call.verb)) return last.instance;
    const make = (read: typeof readParameters): Instance =>
      createInstance(withPermissions(manifest, as), id, as.parameters, this.#deps, {}, read);
    const created = this.#mustWork(call, as) ? createLeniently(make) : { instance: make(readParameters) };
    this.#instances.set(id, { ...created, manifest, as });
    return created.instance;
  }

  /** Invalid parameters must not prevent stopping or monitoring a resource that may be running. */
  #mustWork({ verb, resource }: AgentCall, as: StartRecord): boolean {
    return (
      STOPPING_VERBS.has(verb) || as === this.#ending.get(resource.id)?.as || as === this.#started.of(resource.id).as
    );
  }

  /** Interprets a probe. Undefined: it must be repeated with the current configuration. */
  #interpretProbe(
    { resource, parameters }: AgentCall,
    started: StartedResource,
    { instance, manifest, as }: CachedInstance,
    outcome: AgentOutcome & { readonly outcome: "state" },
  ): AgentOutcome | undefined {
    const ending = this.#ending.get(resource.id);
    const isRecorded = as === started.as && ending === undefined;
    const change = isRecorded ? changeSince(as, instance, manifest, resource.type, parameters) : undefined;
    if (outcome.state === "running" && ending?.verb === "demote") this.#ending.delete(resource.id);
    if (outcome.state === "stopped") {
      this.#ending.delete(resource.id);
      // Most resources are probed once on most nodes, and never called again.
      this.#instances.delete(resource.id);
      if (started.mayRun) started.end();
      return change === undefined ? outcome : undefined;
    }
    if (isRecorded && change !== undefined && outcome.state !== "failed") {
      const reason = `It runs as it was started, and ${change}: it has to be restarted.`;
      const former = as.type === resource.type ? undefined : { ...resource, type: as.type };
      const outdated = { parameters: as.parameters, state: outcome.state, ...given({ resource: former }) };
      return { outcome: "state", state: "failed", reason, outdated };
    }
    if (isRecorded || ending !== undefined || isDeepStrictEqual(started.as?.parameters, parameters)) return outcome;
    // A resource that was found running is probed with the current configuration, but a change since then must still be applied.
    const found = outcome.state !== "failed" && started.as?.type === as.type ? started.as : undefined;
    if (found && started.mayRunInThisBoot() && changeSince(as, instance, manifest, as.type, found.parameters))
      return { ...outcome, outdated: { parameters: found.parameters } };
    started.found({ ...as, permissions: manifest.permissions, by: "found" });
    return outcome;
  }

  /**
   * Replaces the record of a resource that was found running, if its parameters find nothing now that the configured ones do: it was restarted by hand, and
   * a stop with them would succeed without stopping anything.
   */
  async #replaceFound(
    call: AgentCall,
    configured: StartRecord,
    manifest: Manifest,
    probe: (instance: Instance) => Promise<VerbResult>,
  ): Promise<boolean> {
    const started = this.#started.of(call.resource.id);
    if (started.as?.by !== "found") return false;
    const earlier = await probe(this.#instance(call, started.as, manifest)).catch(() => undefined);
    if (earlier?.outcome.outcome !== "state" || earlier.outcome.state !== "stopped") return false;
    started.found({ ...configured, permissions: manifest.permissions, by: "found" });
    return true;
  }

  #recordSuccess({ verb, resource }: AgentCall, as: StartRecord, manifest: Manifest): void {
    if (verb === "reload") {
      const started = this.#started.of(resource.id);
      // A resource may have no recurring monitor that would withdraw the error.
      if (started.as?.failedReload !== undefined) this.#deps.onReport?.(resource.id, undefined);
      started.begin({ ...as, permissions: manifest.permissions });
    }
    if (verb === "stop" && manifest.permissions.promotionScore === true)
      this.#deps.onAttribute(promotionAttribute(resource.id), null);
  }

  /** Maps a refusal for a resource that was never started to "not running". In OCF, `arguments` from a probe means that, and bans it from the node. */
  #mapRefusal(call: AgentCall, { mayRun }: StartedResource, outcome: AgentOutcome): AgentOutcome {
    // An agent that lacks a parameter can fail in any way, also in the monitor after the stop. That must not get the node fenced.
    const problem = this.#instances.get(call.resource.id)?.problem;
    const stopped = problem === undefined ? undefined : this.#nothingToStop(call, problem);
    if (stopped !== undefined) return stopped;
    if (outcome.outcome !== "error" || !isRefusal(outcome) || mayRun) return outcome;
    if (call.verb === "monitor" && call.intervalMs === 0 && outcome.code !== "not-installed")
      return { ...outcome, code: "arguments" };
    return this.#nothingToStop(call, outcome.reason) ?? outcome;
  }
}

/** Uses all parameters if they are valid, otherwise only the valid ones. */
function createLeniently(
  make: (read: typeof readParameters) => Instance,
): Pick<CachedInstance, "instance" | "problem"> {
  try {
    return { instance: make(readParameters) };
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    return { instance: make(readUsableParameters), problem: error.message };
  }
}

/** A clause about what has changed in the configuration since the start. Undefined if nothing has, or it is unknown. */
function changeSince(
  as: StartRecord,
  { params }: Instance,
  manifest: Manifest,
  type: string,
  parameters: AgentCall["parameters"],
): string | undefined {
  if (as.type !== type) return `its agent is now ${type}, no longer ${as.type}`;
  // That change is reported already, and a restart would fail as the reload did.
  if (isDeepStrictEqual(as.failedReload?.parameters, { ...parameters })) return undefined;
  try {
    const { values } = readParameters(manifest.parameters, resolveSecrets(parameters).given, "");
    const names = Object.keys(manifest.parameters.properties);
    const changed = names.filter((name) => !isDeepStrictEqual(values[name], params[name])).sort();
    return changed.length === 0 ? undefined : `${changed.join(", ")} changed since`;
  } catch {
    return undefined;
  }
}

function redactOutcome(outcome: AgentOutcome, instance: Instance | undefined): AgentOutcome {
  if (!("reason" in outcome) || outcome.reason === undefined || instance === undefined) return outcome;
  return { ...outcome, reason: instance.redact(outcome.reason) };
}
