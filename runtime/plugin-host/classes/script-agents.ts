// Performs resource agent calls through an `AgentClass`: one program per call, whose exit code is the result.
//
// A resource is stopped with the agent and parameters of its start (started.ts). A probe reports if they differ from the configuration.

import { isDeepStrictEqual } from "node:util";
import { AgentError, isAgentError, type RunResult } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { isDistinctive, secretsInParameter } from "../../model/secrets.ts";
import { errorText } from "../../os/errors.ts";
import { runCommand } from "../../os/programs/run.ts";
import { type AgentCall, type AgentOutcome, DELETED_PROBE, type ParameterNotes } from "../../services/calls.ts";
import type { CallPlan } from "../calls/calls.ts";
import type { InstanceDeps } from "../calls/instance.ts";
import {
  agentName,
  STARTING_VERBS,
  STOPPING_VERBS,
  type StartedResource,
  type StartedResources,
  type StartRecord,
} from "../calls/started.ts";
import { redact } from "../catalogue/redact.ts";
import { resolveSecrets } from "../catalogue/secret-references.ts";
import { NOT_RUNNING, OK } from "./service-common.ts";

export interface ScriptCommand {
  readonly path: string;
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly notes?: ParameterNotes;
  /** Present if the class has already run the command. */
  readonly result?: RunResult;
}

/** An OCF exit code, with the script's reason if it gave one. */
export interface ScriptResult {
  readonly code: number;
  readonly reason: string;
}

/** Runs a program within the call's deadline. Resolves whatever its exit code is. */
export type RunProgram = (path: string, args: readonly string[]) => Promise<RunResult>;

/** A built-in class of resource agents, such as `ocf` or `systemd`. */
export interface AgentClass {
  /** Prepares the call, using `run` if needed. Returns a result directly if nothing has to run. Rejects with AgentError if the agent cannot run here. */
  command(call: AgentCall, run: RunProgram, warn: (text: string) => void): Promise<ScriptCommand | ScriptResult>;
  interpret(result: RunResult, call: AgentCall): ScriptResult;
}

const OWN = "ocf:systole:";
/** Bounds the script output in the log. */
const LOGGED_LINES = 50;
const LOGGED_CHARACTERS = 500;

/** Monitor results of a healthy or cleanly stopped service. */
const IS_STATE = new Set([OK, NOT_RUNNING, 8, 190, 191]);
/** A probe that has not found the service: wrong arguments, not installed, not configured, not running. */
const NOT_FOUND = new Set([2, 5, 6, NOT_RUNNING]);

function isMissed(probe: AgentOutcome): boolean {
  return probe.outcome === "error" || (probe.outcome === "exit" && NOT_FOUND.has(probe.code));
}

function isRunning(probe: AgentOutcome): boolean {
  return probe.outcome === "exit" && probe.code !== NOT_RUNNING && IS_STATE.has(probe.code);
}

export class ScriptAgents {
  readonly #classes: Readonly<Record<string, AgentClass>>;
  readonly #deps: Pick<InstanceDeps, "childEnvironment" | "log">;
  readonly #started: StartedResources;

  constructor(
    classes: Readonly<Record<string, AgentClass>>,
    deps: Pick<InstanceDeps, "childEnvironment" | "log">,
    started: StartedResources,
  ) {
    this.#classes = classes;
    this.#deps = deps;
    this.#started = started;
  }

  /** Whether a built-in class serves this call. A resource is stopped by the class that started it. */
  serves(call: AgentCall): boolean {
    const { as } = this.#started.of(call.resource.id);
    const name = as !== undefined && STOPPING_VERBS.has(call.verb) ? as.type : agentName(call.resource);
    return this.#classOf(name) !== undefined;
  }

  #classOf(name: string): AgentClass | undefined {
    if (name.startsWith(OWN)) return undefined;
    return Object.entries(this.#classes).find(([agentClass]) => name.startsWith(`${agentClass}:`))?.[1];
  }

  plan(call: AgentCall): CallPlan<AgentOutcome> {
    return {
      subject: call.resource.id,
      plugin: agentName(call.resource),
      perform: ({ signal }) => this.#perform(call, signal),
      failed: (error) => this.#failed(call, error),
      timedOut: (reason) => ({ outcome: "timeout", reason }),
      aborted: (reason) => ({ outcome: "unknown", reason }),
    };
  }

  async #perform(call: AgentCall, signal: AbortSignal): Promise<AgentOutcome> {
    const { resource, verb } = call;
    if (verb === "veto") return { outcome: "done" };
    if (verb === "action") throw new AgentError("unimplemented", `${agentName(resource)} has no operator actions.`);
    const started = this.#started.of(resource.id);
    // Without a record there are no parameters to probe with.
    if (DELETED_PROBE in call.meta && started.as === undefined) return { outcome: "state", state: "stopped" };
    const as = runsAs(call, started);
    const earlier = this.#earlierStart(call, started, as);
    const outcome = await (earlier ? this.#probeChanged(call, as, earlier, signal) : this.#run(call, as, signal));
    if (outcome.outcome === "exit") this.#remember(call, started, as, outcome.code);
    return outcome;
  }

  /** For a probe: the record of a start in this boot, if it differs from the configuration. */
  #earlierStart(
    { verb, intervalMs }: AgentCall,
    started: StartedResource,
    configured: StartRecord,
  ): StartRecord | undefined {
    const { as } = started;
    if (verb !== "monitor" || intervalMs > 0 || as === undefined || !this.#classOf(as.type)) return undefined;
    const isSame = as.type === configured.type && isDeepStrictEqual({ ...as.parameters }, { ...configured.parameters });
    return isSame || !started.mayRunInThisBoot() ? undefined : as;
  }

  /**
   * The new parameters may name another service, such as another address, so both sets are probed. If only the new ones find it, it was restarted by hand,
   * and they replace the record: a stop with the earlier ones would succeed without stopping anything.
   */
  async #probeChanged(
    call: AgentCall,
    as: StartRecord,
    earlier: StartRecord,
    signal: AbortSignal,
  ): Promise<AgentOutcome> {
    const probe = (how: StartRecord) =>
      this.#run(call, how, signal).catch((error: unknown) => {
        if (signal.aborted) throw error;
        return this.#failed(call, error);
      });
    const first = await probe(as);
    if (!isMissed(first) && !isRunning(first)) return first;
    const second = await probe(earlier);
    const resource = earlier.type === as.type ? undefined : { id: call.resource.id, ...identityOf(earlier.type) };
    const outdated = { parameters: earlier.parameters, ...given({ resource }) };
    if (isMissed(first)) return isRunning(second) ? { ...second, outdated } : first;
    if (isRunning(second) || second.outcome === "unknown") return { ...first, outdated };
    this.#started.of(call.resource.id).found({ ...as, by: "found" });
    // A probe that finds nothing may withdraw the promotion score. One that fails leaves it open whether the change was applied.
    return isMissed(second) ? probe(as) : { ...first, outdated };
  }

  async #run(call: AgentCall, as: StartRecord, signal: AbortSignal): Promise<AgentOutcome> {
    const { resource, verb } = call;
    const started = this.#started.of(resource.id);
    const kind = this.#classOf(as.type);
    if (kind === undefined) throw new AgentError("not-installed", `${resource.id}: nothing here runs ${as.type}.`);
    // The secret of an earlier configuration may be gone.
    const mustWork = STOPPING_VERBS.has(verb) || as === started.as || DELETED_PROBE in call.meta;
    const { given: parameters, secrets } = resolveSecrets(as.parameters, mustWork ? undefined : resource.id);
    const wanted = { ...call, parameters, resource: { id: resource.id, ...identityOf(as.type) } };
    const { childEnvironment } = this.#deps;
    const deps = { signal, childEnvironment, isAgent: true, forResource: resource.id };
    const command = await kind.command(
      wanted,
      (program, args) => runCommand(program, args, { allowFailure: true }, deps),
      (text) => this.#deps.log({ level: "warn", text, plugin: as.type, resource: resource.id }),
    );
    if ("code" in command) return { outcome: "exit", ...command };
    const { path, args, environment = {}, notes } = command;
    if (STARTING_VERBS.has(verb)) started.begin(as);
    const result = command.result ?? (await runCommand(path, args, { env: environment, allowFailure: true }, deps));
    const hidden = [...secrets, ...secretValues(parameters, notes)];
    if (result.code < 0) {
      this.#log(call, result, result.code, hidden);
      const reason = `${path} was ended by a signal at "${verb}".`;
      return { outcome: "unknown", reason, ...given({ notes }) };
    }
    const { code, reason } = kind.interpret(result, call);
    this.#log(call, result, code, hidden);
    return { outcome: "exit", code, reason: oneLine(redact(reason, hidden), 300), ...given({ notes }) };
  }

  /** Updates the start record. */
  #remember({ verb, intervalMs }: AgentCall, started: StartedResource, as: StartRecord, code: number): void {
    const isProbe = verb === "monitor" && intervalMs === 0;
    if (verb === "reload" && code === OK) started.begin(as);
    if ((verb === "stop" && code === OK) || (isProbe && code === NOT_RUNNING)) {
      if (started.mayRun) started.end();
    } else if (isProbe && IS_STATE.has(code) && (started.as === undefined || !started.mayRunInThisBoot()))
      started.found({ ...as, by: "found" });
  }

  #failed({ verb, resource }: AgentCall, error: unknown): AgentOutcome {
    const reason = isAgentError(error) ? oneLine(error.message) : oneLine(errorText(error));
    const code = isAgentError(error) ? error.code : "generic";
    // A resource that was never started needs no stop.
    if (verb === "stop" && code !== "generic" && !this.#started.of(resource.id).mayRun)
      return { outcome: "state", state: "stopped", reason };
    return { outcome: "error", code, reason };
  }

  #log({ resource, verb, intervalMs }: AgentCall, result: RunResult, code: number, secrets: readonly string[]): void {
    const isGood = verb === "monitor" ? IS_STATE.has(code) : code === OK;
    const level = !isGood ? "warn" : intervalMs > 0 ? "debug" : "info";
    const lines = `${result.stderr}\n${result.stdout}`.split("\n").filter((line) => line.trim() !== "");
    const plugin = agentName(resource);
    for (const line of lines.slice(-LOGGED_LINES)) {
      const text = `${verb}: ${oneLine(redact(line, secrets), LOGGED_CHARACTERS)}`;
      this.#deps.log({ level, text, plugin, resource: resource.id });
    }
  }
}

/** Few agents declare their secrets, and many print the command that failed. A mere flag such as `passive=1` is left readable. */
function secretValues(parameters: AgentCall["parameters"], notes: ParameterNotes | undefined): string[] {
  const declared = new Set(notes?.secret);
  return Object.entries(parameters).flatMap(([name, value]) =>
    declared.has(name) || /passw(or)?d$/i.test(name)
      ? [value]
      : secretsInParameter(name, value, declared).filter(isDistinctive),
  );
}

function identityOf(name: string): Omit<AgentCall["resource"], "id"> {
  const [agentClass = "", ...rest] = name.split(":");
  // The name of a unit may have colons.
  const provider = agentClass === "ocf" && rest.length > 1 ? rest.shift() : undefined;
  const type = rest.join(":");
  return { class: agentClass, type, ...given({ provider }) };
}

function runsAs({ verb, parameters, resource }: AgentCall, { as }: StartedResource): StartRecord {
  if (as !== undefined && STOPPING_VERBS.has(verb)) return as;
  return { type: agentName(resource), parameters, permissions: {}, by: "start" };
}
