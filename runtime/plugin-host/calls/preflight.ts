// Performs a preflight, which checks whether a resource could start on this node. The host first checks that the agent,
// the secrets and valid parameters exist, and then calls the agent's own check. This file also asks an agent for its
// paths.
//
// Both calls bypass the executor and the start records, so they leave no history, and no operation waits for them.
//
// The `cause` of a result tells the cluster whether starting another resource could help: a missing `file` may be on a
// file system that is not mounted here yet, whereas no resource supplies what is `local`. `isNative` is true for a
// plugin, as opposed to a script or a unit.

import { AgentError, isAgentError } from "../../../sdk/errors.ts";
import type { PreflightResult } from "../../../sdk/mod.ts";
import { parsePreflightResult } from "../../../sdk/preflight-result.ts";
import { oneLine } from "../../model/one-line.ts";
import { BUNDLED_TRAITS } from "../../model/plugins/bundled-traits.ts";
import type { PreflightFinding } from "../../model/records/preflight/suppliers.ts";
import type { FilesRequest } from "../../model/records/preflight/survey.ts";
import type { SurveyCall } from "../../model/records/preflight/targets.ts";
import { parseMilliseconds } from "../../model/values/duration.ts";
import { capitalized } from "../../model/values/wording.ts";
import { LONGEST_TIMER_MS, resultWithin, unlessAborted, withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { type LookupObserver, observeLookups } from "../../os/name-lookups.ts";
import { isNative } from "../../services/executor/ocf.ts";
import { agentName } from "../../services/start-records/records.ts";
import { followTrustedLinks } from "../capabilities/files/links.ts";
import { readOnlyContext } from "../capabilities/read-only.ts";
import { readParameters } from "../catalogue/parameters.ts";
import { redact } from "../catalogue/redact.ts";
import {
  formatMissing,
  lookUpSecrets,
  type ResolvedParameters,
  referencedFile,
  withSecrets,
} from "../catalogue/secret-references.ts";
import { PluginError, ResourceError } from "../plugin-error.ts";
import { GuestFailure } from "../sandbox/session.ts";
import type { PathsFinding, PreflightCall } from "../types.ts";
import { exclusiveRefusal } from "./agent-verbs.ts";
import { CheckCalls } from "./checks.ts";
import { bindInstance, createInstance, type Instance, type InstanceDeps } from "./instance.ts";
import type { AgentSource } from "./plugin-agents.ts";

/** The default timeout, the same as for an operation. A check that takes longer gives "unknown". */
const TIMEOUT_MS = 20_000;
/** The time between the two looks for a hanging name lookup, and from the second to the deadline. */
const LOOKUP_STEP_MS = 2_000;
/** The most paths that a preflight reports for one resource, to bound the work. */
const MAX_PATHS = 16;
const ABSOLUTE_PATH = /(?<![\w./:-])\/[^\s"',:;]+/g;

/** Checks the agents of the built-in classes. */
export interface ScriptChecker {
  serves(resource: PreflightCall["resource"]): boolean;
  /** Runs the check of a script or system service. Rejects with AgentError if the agent cannot run here. */
  preflight(
    call: Required<Omit<PreflightCall, "files">>,
    resolved: ResolvedParameters<string>,
    signal: AbortSignal,
  ): Promise<PreflightResult>;
}

/**
 * Maps an error code to the result that it would mean for a start. A generic error may be a fault of the check itself.
 */
function resultOfCode(code: string, text: string): PreflightResult {
  if (code === "not-configured") return { notReady: text, cause: "local" };
  if (code === "not-installed" || code === "privileges") return { notReady: text, cause: "file" };
  return code === "arguments" ? { notReady: text } : { unknown: `The preflight has failed: ${text}` };
}

/** Maps an error to a result. After a denial the result is unknown, because the start may not need that permission. */
function resultOfError(error: unknown, wasDenied = false): PreflightResult {
  const text = error instanceof ResourceError ? error.problem : errorText(error);
  if (error instanceof PluginError && !error.isTransient) return { notReady: text, cause: "local" };

  const hasCode = error instanceof GuestFailure || isAgentError(error);
  return resultOfCode(hasCode && !wasDenied ? error.code : "generic", text);
}

function withText(result: PreflightResult, change: (text: string) => string): PreflightResult {
  if (result === "ready") return result;
  return "unknown" in result
    ? { ...result, unknown: change(result.unknown) }
    : { ...result, notReady: change(result.notReady) };
}

/** The paths on which a result depends: the missing one, or those in the parameters, also with their links resolved. */
async function pathsOf(result: PreflightResult, { parameters }: PreflightCall): Promise<string[]> {
  const inParameters = Object.values(parameters).flatMap((value) => value.match(ABSOLUTE_PATH) ?? []);
  const missing = result !== "ready" && result.path !== undefined ? [result.path] : [];
  const written = (result === "ready" ? inParameters : missing).slice(0, MAX_PATHS);

  const paths = new Set(written);
  for (const path of written) paths.add(await followTrustedLinks(path, () => true).catch(() => path));
  return [...paths];
}

/**
 * Settles like `check`, unless that times out in a name lookup. A start would hang there too, so the node is
 * not ready. One look could meet a lookup that is merely under way, so there are two.
 */
async function unlessLookupHangs(
  check: Promise<PreflightFinding>,
  lookups: LookupObserver,
  timeoutMs: number,
): Promise<PreflightFinding> {
  const stepMs = Math.min(LOOKUP_STEP_MS, timeoutMs / 4);
  const endsMs = performance.now() + timeoutMs;
  let wait: string | undefined;
  for (const lookMs of [endsMs - 2 * stepMs, endsMs - stepMs]) {
    const finding = await resultWithin(Math.min(Math.max(0, lookMs - performance.now()), LONGEST_TIMER_MS), check);
    if (finding !== undefined) return finding;
    wait = await lookups.describe();
    if (wait === undefined) return await check;
  }
  const notReady = `Its check hangs in a name lookup: ${wait}. Repair DNS, or use addresses instead of names.`;
  return await check.catch((): PreflightFinding => ({ result: { notReady, cause: "name" }, paths: [] }));
}

export class PreflightCalls {
  readonly #plugins: AgentSource;
  readonly #deps: InstanceDeps;
  readonly #scripts: ScriptChecker | undefined;
  readonly #checks: CheckCalls;

  constructor(plugins: AgentSource, deps: InstanceDeps, scripts?: ScriptChecker, checks = new CheckCalls()) {
    this.#checks = checks;
    this.#plugins = plugins;
    this.#deps = deps;
    this.#scripts = scripts;
  }

  /** Performs a preflight. Never rejects, and resolves by the deadline or when `closing` fires. */
  async check(call: PreflightCall, closing?: AbortSignal): Promise<PreflightFinding> {
    const find = async (signal: AbortSignal): Promise<PreflightFinding> => {
      const result = withText(await this.#resultOf(call, signal), oneLine);
      return { result, paths: await pathsOf(result, call) };
    };

    const lookups = observeLookups(call.resource.id);
    try {
      const timeoutMs = call.timeoutMs ?? (await this.#advisedTimeoutMs(call));
      const perform = (signal: AbortSignal) =>
        unlessLookupHangs(unlessAborted(find(signal), signal), lookups, timeoutMs);
      return await withDeadline(timeoutMs, perform, closing);
    } catch (error) {
      return { result: { unknown: `The preflight has no result: ${oneLine(errorText(error))}` }, paths: [] };
    } finally {
      lookups.close();
    }
  }

  /** Asks the agent for its paths, with the same guarantees as `check`. Undefined if the agent declares none. */
  async paths(call: PreflightCall, closing?: AbortSignal): Promise<PathsFinding | undefined> {
    const { resource, parameters } = call;
    if (!isNative(resource)) return undefined;

    const timeoutMs = call.timeoutMs ?? (await this.#advisedTimeoutMs(call, "paths"));
    const endsMs = performance.now() + timeoutMs;
    let instance: Instance | undefined;
    const find = async (signal: AbortSignal): Promise<PathsFinding | undefined> => {
      const plugin = await this.#plugins.load("resource-agent", resource.type);
      if (!plugin.manifest.functions.includes("paths")) return undefined;
      if (this.#checks.isHung(plugin))
        throw new Error("An earlier call has not returned: the agent ignores ctx.signal.");

      instance = await createInstance(plugin.manifest, resource.id, parameters, { ...this.#deps, onEvent() {} });
      const answer = await this.#checks.call(plugin, "paths", instance.caller(signal, endsMs), readOnlyContext);
      return await (await import("./paths.ts")).checkPaths(answer, instance, signal);
    };

    try {
      return await withDeadline(timeoutMs, (signal) => unlessAborted(find(signal), signal), closing);
    } catch (error) {
      const failure = oneLine(instance?.redact(errorText(error)) ?? errorText(error));
      return { paths: [], problems: [failure], failure };
    }
  }

  async survey(call: SurveyCall, files: FilesRequest | undefined, closing: AbortSignal) {
    const { survey } = await import("../survey/survey.ts");
    return await survey(call, files, (asked) => this.paths(asked, closing), closing);
  }

  /**
   * The timeout that the agent advises for a check. This waits for the sandbox to start, so that time does not count.
   */
  async #advisedTimeoutMs({ resource }: PreflightCall, member = "preflight"): Promise<number> {
    if (!isNative(resource)) return TIMEOUT_MS;
    const plugin = await this.#plugins.load("resource-agent", resource.type).catch(() => undefined);
    return parseMilliseconds(plugin?.manifest.timeouts[member] ?? "") || TIMEOUT_MS;
  }

  async #resultOf(call: PreflightCall, signal: AbortSignal): Promise<PreflightResult> {
    const { resource, parameters } = call;
    if (call.isRunning) {
      const plugin = isNative(resource) ? await this.#plugins.load("resource-agent", resource.type) : undefined;
      if (!plugin?.manifest.functions.includes("restartCheck")) return { unknown: "The agent has no restart check." };
    }

    const values = new Map<string, string>();
    for (const [name, found] of await lookUpSecrets(parameters, resource.id, this.#deps.readSecret)) {
      if ("problem" in found) {
        const notReady = capitalized(formatMissing(name, found.problem));
        const path = referencedFile(parameters[name] ?? "");
        return path === undefined ? { notReady, cause: "local" } : { notReady, cause: "file", path };
      }
      values.set(name, found.secret);
    }

    const resolved = withSecrets(parameters, values);
    const checking = isNative(resource)
      ? this.#askPlugin(call, resolved, signal)
      : this.#askScript(call, resolved, signal);
    return withText(await checking.catch(resultOfError), (text) => redact(text, resolved.secrets));
  }

  async #askScript(call: PreflightCall, resolved: ResolvedParameters<string>, signal: AbortSignal) {
    if (this.#scripts?.serves(call.resource) !== true)
      throw new AgentError("not-configured", `This node cannot run ${agentName(call.resource)}.`);
    return await this.#scripts.preflight({ timeoutMs: TIMEOUT_MS, isRunning: false, ...call }, resolved, signal);
  }

  async #askPlugin(
    call: PreflightCall,
    resolved: ResolvedParameters<string>,
    signal: AbortSignal,
  ): Promise<PreflightResult> {
    const { id, type } = call.resource;
    const plugin = await this.#plugins.load("resource-agent", type);
    const { manifest } = plugin;
    const refusal = exclusiveRefusal(manifest, { ...call, id: 0, verb: "start", timeoutMs: 0, intervalMs: 0 })?.reason;
    if (refusal !== undefined) return { notReady: refusal, cause: "local" };

    // A denial is part of the result. As an event, it would be repeated in every round.
    let wasDenied = false;
    const onEvent: InstanceDeps["onEvent"] = ({ kind }) => {
      wasDenied ||= kind === "denied";
    };
    const instance = bindInstance(manifest, id, resolved, { ...this.#deps, onEvent }, {}, readParameters);
    const member = call.isRunning ? "restartCheck" : "preflight";
    if (!manifest.functions.includes(member))
      return { unknown: `The agent ${type} has no preflight.`, needsStart: true };
    if (this.#checks.isHung(plugin))
      return { unknown: `An earlier preflight of the agent ${type} has not returned: it ignores ctx.signal.` };

    const timeoutMs = call.timeoutMs ?? (await this.#advisedTimeoutMs(call));
    const answer = this.#checks.call(
      plugin,
      member,
      instance.caller(signal, performance.now() + timeoutMs),
      readOnlyContext,
    );

    const invalid = {
      unknown: `The preflight of the agent ${type} gave an invalid answer; this is a bug of the agent.`,
    };
    const result = await answer.then(
      (value) => parsePreflightResult(value) ?? invalid,
      (error) => resultOfError(error, wasDenied),
    );
    const unit = call.parameters[BUNDLED_TRAITS[agentName(call.resource)]?.unitParameter ?? ""];
    if (result !== "ready" || unit === undefined) return withText(result, instance.redact);

    // The programs of a unit can be anywhere, so the agent has no permission to look for them.
    const { checkUnitFiles, showUnit } = await import("../survey/units.ts");
    return await checkUnitFiles(await showUnit(unit, signal));
  }
}
