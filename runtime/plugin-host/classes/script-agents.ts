// Performs AgentCalls for agents that are scripts: one program for each call, whose exit code is the answer. Each class of them is a `ScriptKind`.
//
// What runs is stopped as it was started, by the same agent with the same parameters, whatever the configuration says by now (started.ts).
// A probe says when that differs from what is configured.

import { isDeepStrictEqual } from "node:util";
import { AgentError, isAgentError, type RunResult } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { isDistinctive, secretsInParameter } from "../../model/secrets.ts";
import { errorText } from "../../os/errors.ts";
import { runCommand } from "../../os/programs/run.ts";
import { type AgentCall, type AgentOutcome, DELETED_PROBE, type ParameterNotes } from "../../services/calls.ts";
import type { CallPlan } from "../calls/calls.ts";
import type { InstanceSurroundings } from "../calls/instance.ts";
import type { RunsAs, StartedResource, StartedResources } from "../calls/started.ts";
import { redact } from "../catalogue/redact.ts";
import { resolveSecrets } from "../catalogue/secret-references.ts";

/** What is to be run for a call. */
export interface ScriptCommand {
  readonly path: string;
  readonly words: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly notes?: ParameterNotes;
  /** Present if the class has already run the command. */
  readonly result?: RunResult;
}

/** What a call means in OCF's terms: the exit code, and why, as far as the script has said it. */
export interface ScriptAnswer {
  readonly code: number;
  readonly reason: string;
}

/** Runs a program to its end, whatever its exit code is, within the time of the call. */
export type RunProgram = (path: string, words: readonly string[]) => Promise<RunResult>;

/** The scripts of one class: how they are found and called, and what their answers mean. */
export interface ScriptKind {
  /**
   * Rejects with an AgentError when the agent cannot be run here. The call's resource and parameters are those to be used. What has to be done before
   * the script is done with `run`. An answer in place of a command: nothing has to be run to know it.
   */
  command(call: AgentCall, run: RunProgram, warn: (text: string) => void): Promise<ScriptCommand | ScriptAnswer>;
  answer(result: RunResult, call: AgentCall): ScriptAnswer;
}

/** Plugins. */
const OWN = "ocf:systole:";
/** Of what a script prints, so much goes to the log. */
const LOGGED_LINES = 50;
const LOGGED_CHARACTERS = 500;

const SUCCESS = 0;
const NOT_RUNNING = 7;
/** A monitor of what works, or of what is cleanly stopped. */
const IS_STATE = new Set([SUCCESS, NOT_RUNNING, 8, 190, 191]);
/** A probe that has not found the service: wrong arguments, not installed, not configured, not running. */
const NOT_FOUND = new Set([2, 5, 6, NOT_RUNNING]);

const STARTING: ReadonlySet<string> = new Set<AgentCall["verb"]>(["start", "migrateFrom"]);
const ENDING: ReadonlySet<string> = new Set<AgentCall["verb"]>(["stop", "demote", "migrateTo"]);

/** Runs scripts as resource agents. */
export class ScriptAgents {
  readonly #kinds: Readonly<Record<string, ScriptKind>>;
  readonly #around: Pick<InstanceSurroundings, "childEnvironment" | "log">;
  readonly #started: StartedResources;

  constructor(
    kinds: Readonly<Record<string, ScriptKind>>,
    around: Pick<InstanceSurroundings, "childEnvironment" | "log">,
    started: StartedResources,
  ) {
    this.#kinds = kinds;
    this.#around = around;
    this.#started = started;
  }

  /** Whether a script answers this call: what runs is looked at and ended by what has started it. */
  answers(call: AgentCall): boolean {
    const { as } = this.#started.of(call.resource.id);
    const name = as !== undefined && ENDING.has(call.verb) ? as.type : nameOf(call.resource);
    return this.#kindOf(name) !== undefined;
  }

  #kindOf(name: string): ScriptKind | undefined {
    if (name.startsWith(OWN)) return undefined;
    return Object.entries(this.#kinds).find(([agentClass]) => name.startsWith(`${agentClass}:`))?.[1];
  }

  plan(call: AgentCall): CallPlan<AgentOutcome> {
    return {
      subject: call.resource.id,
      plugin: nameOf(call.resource),
      perform: ({ signal }) => this.#perform(call, signal),
      failed: (error) => this.#failed(call, error),
      late: (reason) => ({ outcome: "timeout", reason }),
      givenUp: (reason) => ({ outcome: "unknown", reason }),
    };
  }

  async #perform(call: AgentCall, signal: AbortSignal): Promise<AgentOutcome> {
    const { resource, verb } = call;
    if (verb === "veto") return { outcome: "done" };
    if (verb === "action") throw new AgentError("unimplemented", `${nameOf(resource)} has no operator actions.`);
    const started = this.#started.of(resource.id);
    // Without a record there are no parameters to ask the agent with.
    if (DELETED_PROBE in call.meta && started.as === undefined) return { outcome: "state", state: "stopped" };
    const as = runsAs(call, started);
    const earlier = this.#earlierStart(call, started, as);
    const outcome = await (earlier ? this.#probeChanged(call, as, earlier, signal) : this.#run(call, as, signal));
    if (outcome.outcome === "exit") this.#remember(call, started, as, outcome.code);
    return outcome;
  }

  /** Of a probe: how a script has started the service in this boot, if that is not what is configured. */
  #earlierStart({ verb, intervalMs }: AgentCall, started: StartedResource, configured: RunsAs): RunsAs | undefined {
    const { as } = started;
    if (verb !== "monitor" || intervalMs > 0 || as === undefined || !this.#kindOf(as.type)) return undefined;
    const isSame = as.type === configured.type && isDeepStrictEqual({ ...as.parameters }, { ...configured.parameters });
    return isSame || !started.mayRunInThisBoot() ? undefined : as;
  }

  /** The new parameters may name another service, such as another address. Then only the earlier ones find what still runs. */
  async #probeChanged(call: AgentCall, as: RunsAs, earlier: RunsAs, signal: AbortSignal): Promise<AgentOutcome> {
    const probe = (how: RunsAs) =>
      this.#run(call, how, signal).catch((error: unknown) => {
        if (signal.aborted) throw error;
        return this.#failed(call, error);
      });
    const first = await probe(as);
    const isMissed = first.outcome === "error" || (first.outcome === "exit" && NOT_FOUND.has(first.code));
    const last = isMissed ? await probe(earlier) : first;
    if (last.outcome !== "exit" || last.code === NOT_RUNNING || !IS_STATE.has(last.code)) return first;
    const resource = earlier.type === as.type ? undefined : { id: call.resource.id, ...identityOf(earlier.type) };
    return { ...last, outdated: { parameters: earlier.parameters, ...given({ resource }) } };
  }

  async #run(call: AgentCall, as: RunsAs, signal: AbortSignal): Promise<AgentOutcome> {
    const { resource, verb } = call;
    const started = this.#started.of(resource.id);
    const kind = this.#kindOf(as.type);
    if (kind === undefined) throw new AgentError("not-installed", `${resource.id}: nothing here runs ${as.type}.`);
    // The secret of an earlier configuration may be gone.
    const mustWork = ENDING.has(verb) || as === started.as || DELETED_PROBE in call.meta;
    const { given: parameters, secrets } = resolveSecrets(as.parameters, mustWork ? undefined : resource.id);
    const wanted = { ...call, parameters, resource: { id: resource.id, ...identityOf(as.type) } };
    const { childEnvironment } = this.#around;
    const around = { signal, childEnvironment, isAgent: true };
    const command = await kind.command(
      wanted,
      (program, args) => runCommand(program, args, { allowFailure: true }, around),
      (text) => this.#around.log({ level: "warn", text, plugin: as.type, resource: resource.id }),
    );
    if ("code" in command) return { outcome: "exit", ...command };
    const { path, words, environment = {}, notes } = command;
    if (STARTING.has(verb)) started.begin(as);
    const result = command.result ?? (await runCommand(path, words, { env: environment, allowFailure: true }, around));
    const hidden = [...secrets, ...secretValues(parameters, notes)];
    if (result.code < 0) {
      this.#log(call, result, result.code, hidden);
      const reason = `${path} was ended by a signal at "${verb}".`;
      return { outcome: "unknown", reason, ...given({ notes }) };
    }
    const { code, reason } = kind.answer(result, call);
    this.#log(call, result, code, hidden);
    return { outcome: "exit", code, reason: oneLine(redact(reason, hidden), 300), ...given({ notes }) };
  }

  /** What the answer says of what runs here. */
  #remember({ verb, intervalMs }: AgentCall, started: StartedResource, as: RunsAs, code: number): void {
    const isProbe = verb === "monitor" && intervalMs === 0;
    if (verb === "reload" && code === SUCCESS) started.begin(as);
    if ((verb === "stop" && code === SUCCESS) || (isProbe && code === NOT_RUNNING)) {
      if (started.mayRun) started.end();
    } else if (isProbe && IS_STATE.has(code) && started.as === undefined) started.found({ ...as, by: "found" });
  }

  #failed({ verb, resource }: AgentCall, error: unknown): AgentOutcome {
    const reason = isAgentError(error) ? oneLine(error.message) : oneLine(errorText(error));
    const code = isAgentError(error) ? error.code : "generic";
    // Where nothing was ever started, nothing has to be stopped.
    if (verb === "stop" && code !== "generic" && !this.#started.of(resource.id).mayRun)
      return { outcome: "state", state: "stopped", reason };
    return { outcome: "error", code, reason };
  }

  /** What a script prints is its log. */
  #log({ resource, verb, intervalMs }: AgentCall, result: RunResult, code: number, secrets: readonly string[]): void {
    const isGood = verb === "monitor" ? IS_STATE.has(code) : code === SUCCESS;
    const level = !isGood ? "warn" : intervalMs > 0 ? "debug" : "info";
    const lines = `${result.stderr}\n${result.stdout}`.split("\n").filter((line) => line.trim() !== "");
    const plugin = nameOf(resource);
    for (const line of lines.slice(-LOGGED_LINES)) {
      const text = `${verb}: ${oneLine(redact(line, secrets), LOGGED_CHARACTERS)}`;
      this.#around.log({ level, text, plugin, resource: resource.id });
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

/** `ocf:heartbeat:IPaddr2`. What is started stands under it; a plugin under its name alone, which has no colon. */
function nameOf({ class: agentClass, provider, type }: AgentCall["resource"]): string {
  return [agentClass, provider, type].filter((part) => part !== undefined).join(":");
}

function identityOf(name: string): Omit<AgentCall["resource"], "id"> {
  const [agentClass = "", ...rest] = name.split(":");
  // The name of a unit may have colons.
  const provider = agentClass === "ocf" && rest.length > 1 ? rest.shift() : undefined;
  const type = rest.join(":");
  return { class: agentClass, type, ...given({ provider }) };
}

function runsAs({ verb, parameters, resource }: AgentCall, { as }: StartedResource): RunsAs {
  if (as !== undefined && ENDING.has(verb)) return as;
  return { type: nameOf(resource), parameters, permissions: {}, by: "start" };
}
