// Runs resource agents through an `AgentClass`: one program per invocation, whose exit code is the result.

import { AgentError } from "../../../sdk/errors.ts";
import type { PreflightResult, ResourceReport, RunResult, SharedRecord } from "../../../sdk/mod.ts";
import { quotedOutput } from "../../../sdk/quoted-output.ts";
import type { Watch } from "../../../sdk/watch.ts";
import { assert } from "../../kernel/assert.ts";
import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { oneLine, plainText } from "../../model/one-line.ts";
import { BUNDLED_TRAITS } from "../../model/plugins/bundled-traits.ts";
import { isDistinctive, isPasswordName, secretsInParameter } from "../../model/secrets.ts";
import { type CommandResult, type RunContext, runCommand } from "../../os/programs/run.ts";
import { type AgentCall, type ParameterNotes, UNRECORDED_MONITOR } from "../../services/calls.ts";
import type { Attempt, Invocation } from "../../services/start-records/invocation.ts";
import { agentName } from "../../services/start-records/records.ts";
import type { ScriptRunner } from "../calls/agents.ts";
import type { InstanceDeps } from "../calls/instance.ts";
import { progressReporter } from "../calls/progress.ts";
import { redact } from "../catalogue/redact.ts";
import type { ResolvedParameters } from "../catalogue/secret-references.ts";
import type { PreflightCall } from "../types.ts";

export interface ScriptCommand {
  readonly path: string;
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly notes?: ParameterNotes;
  interpret(result: RunResult): ScriptResult;
}

/** A call that the class carries out itself, with several programs. */
export interface Procedure {
  perform(signal: AbortSignal): Promise<ScriptResult>;
}

/** An OCF exit code, with the script's reason if it gave one. */
export interface ScriptResult {
  readonly code: number;
  readonly reason: string;
  /** What a procedure's monitor has found besides the state. */
  readonly report?: Pick<ResourceReport, "degraded" | "detail">;
}

/** Runs a program within the call's deadline. Resolves whatever its exit code is. */
export type RunProgram = (path: string, args: readonly string[]) => Promise<RunResult>;

/** What a class needs for a preflight. */
export interface ScriptCheck {
  run(path: string, args: readonly string[], environment?: Readonly<Record<string, string>>): Promise<RunResult>;
  /** Removes the secrets of the resource. `notes` name those that the agent declares. */
  redact(text: string, notes?: ParameterNotes): string;
}

/** A built-in class of resource agents, such as `ocf` or `systemd`. */
export interface AgentClass {
  /** Prepares the call. Rejects with AgentError if the agent cannot run here. */
  command(
    call: AgentCall,
    run: RunProgram,
    warn: (text: string) => void,
    configured?: Invocation["configured"],
    record?: SharedRecord,
    progress?: (detail: string) => void,
  ): Promise<ScriptCommand | Procedure>;
  /** Whether a start could succeed on this node. Changes nothing. Rejects like `command`. */
  preflight(call: Required<Omit<PreflightCall, "files">>, check: ScriptCheck): Promise<PreflightResult>;
  /** Undoes what the class has set up for a service that keeps running outside the cluster. */
  release?(type: string, run: RunProgram, signal: AbortSignal): Promise<void>;
  /** Describes a stray copy, as a plugin's `strayCheck` does. Without this function, the monitor is asked. */
  strayCheck?(type: string, run: RunProgram, signal: AbortSignal): Promise<string | undefined>;
  /** What to watch while a resource of this type runs. */
  watchesOf?(type: string): readonly Watch[];
}

/** Bounds the script output in the log. */
const LOGGED_LINES = 50;
const LOGGED_CHARACTERS = 500;

const MAX_REASON_CHARACTERS = 300;
/** Room for the output that a procedure quotes. */
const MAX_EXPLANATION_CHARACTERS = 900;
/** How much error output is kept. It is far more than is quoted, because it is redacted before it is shortened. */
const KEPT_ERROR_BYTES = 16_384;

/** Monitor results of a healthy or cleanly stopped service. */
const IS_STATE = new Set<number>([OCF.ok, OCF.notRunning, OCF.promoted, OCF.degraded, OCF.degradedPromoted]);

type ScriptDeps = Pick<InstanceDeps, "childEnvironment" | "log" | "cluster" | "replaceRecord" | "onReport">;

export class ScriptAgents implements ScriptRunner {
  readonly #classes: ReadonlyMap<string, AgentClass>;
  readonly #deps: ScriptDeps;
  /** By resource: describes the script that is running. */
  readonly #running = new Map<string, () => string | undefined>();

  constructor(classes: Readonly<Record<string, AgentClass>>, deps: ScriptDeps) {
    this.#classes = new Map(Object.entries(classes));
    this.#deps = deps;
  }

  serves(resource: AgentCall["resource"]): boolean {
    return this.#classes.has(resource.class);
  }

  watchesOf(resource: AgentCall["resource"]): readonly Watch[] {
    return this.#classes.get(resource.class)?.watchesOf?.(resource.type) ?? [];
  }

  describe(resource: string): string | undefined {
    return this.#running.get(resource)?.();
  }

  async run(invocation: Invocation, resolved: ResolvedParameters<string>, signal: AbortSignal): Promise<Attempt> {
    const { given: parameters, secrets } = resolved;
    const call = { ...invocation.call, parameters };
    const { resource, verb } = call;
    const plugin = agentName(resource);
    const agentClass = this.#classes.get(resource.class);
    assert(agentClass !== undefined, `a call of ${plugin}, which no class serves`);
    // A script has no way to object to a planned change.
    if (verb === "veto") return { outcome: { outcome: "done" } };
    if (verb === "action") throw new AgentError("unimplemented", `${plugin} has no operator actions.`);

    const { childEnvironment } = this.#deps;
    const { isMonitor } = invocation;
    const deps = { signal, childEnvironment, isAgent: true, forResource: resource.id, isMonitor };
    const run: RunProgram = (program, args) => runCommand(program, args, { allowFailure: true }, deps);
    const warn = (text: string) => this.#deps.log({ level: "warn", text, plugin, resource: resource.id });
    const progress = progressReporter(call, this.#deps, (text) => redact(text, secrets));
    const command = await agentClass.command(call, run, warn, invocation.configured, this.#recordOf(call), progress);

    signal.throwIfAborted();
    // Writes the start record, if this call needs one. A script has no permissions to record.
    invocation.begin({ permissions: {} });
    if ("perform" in command) {
      const { code, reason, report } = await command.perform(signal);
      const explanation = oneLine(redact(reason, secrets), MAX_EXPLANATION_CHARACTERS);
      return { outcome: { outcome: "exit", code, reason: explanation }, ...given({ report }) };
    }

    const { path, notes } = command;
    const hidden = [...secrets, ...secretValues(parameters, notes)];
    const result = await this.#runScript(resource.id, command, deps, hidden);

    if (result.code < 0) {
      this.#log(call, result, result.code, hidden);
      const quote = quotedOutput(redact(result.stderr.slice(-KEPT_ERROR_BYTES), hidden));
      const reason = plainText(`${path} was killed by ${result.signal ?? "a signal"} at "${verb}"${quote}.`);
      return { outcome: { outcome: "unknown", reason, ...given({ notes }) } };
    }

    const { code, reason } = command.interpret(result);
    this.#log(call, result, code, hidden);
    const shown = oneLine(redact(reason, hidden), MAX_REASON_CHARACTERS);
    return { outcome: { outcome: "exit", code, reason: shown, ...given({ notes }) } };
  }

  async release(
    resource: AgentCall["resource"],
    parameters: AgentCall["parameters"],
    signal: AbortSignal,
  ): Promise<void> {
    // No plugin is called for a release. A plugin that runs a unit has the same drop-in as the class `systemd`, which
    // removes it.
    const unit = parameters[BUNDLED_TRAITS[agentName(resource)]?.unitParameter ?? ""];
    const agentClass = this.#classes.get(unit === undefined ? resource.class : "systemd");
    await agentClass?.release?.(unit ?? resource.type, this.#runner(signal), signal);
  }

  async strayCheck(resource: AgentCall["resource"], signal: AbortSignal): Promise<string | undefined> {
    return await this.#classes.get(resource.class)?.strayCheck?.(resource.type, this.#runner(signal), signal);
  }

  async preflight(
    call: Required<Omit<PreflightCall, "files">>,
    { given: parameters, secrets }: ResolvedParameters<string>,
    signal: AbortSignal,
  ): Promise<PreflightResult> {
    const agentClass = this.#classes.get(call.resource.class);
    assert(agentClass !== undefined, `a preflight of ${agentName(call.resource)}, which no class serves`);

    const context = {
      signal,
      childEnvironment: this.#deps.childEnvironment,
      isAgent: true,
      forResource: call.resource.id,
    };
    return await agentClass.preflight(
      { ...call, parameters },
      {
        run: (path, args, env = {}) => runCommand(path, args, { env, allowFailure: true }, context),
        redact: (text, notes) => redact(text, [...secrets, ...secretValues(parameters, notes)]),
      },
    );
  }

  /** The resource's shared record. A monitor that must leave no trace cannot write it. */
  #recordOf({ resource: { id }, meta }: AgentCall): SharedRecord {
    const { cluster, replaceRecord } = this.#deps;
    return {
      get: async () => await cluster?.record?.(id),
      replace: async (expected, value) =>
        !(UNRECORDED_MONITOR in meta) && (await replaceRecord?.(id, expected, value)) === true,
    };
  }

  /** Runs the programs of a release or a stray check, which are not operations. */
  #runner(signal: AbortSignal): RunProgram {
    const context = { signal, childEnvironment: this.#deps.childEnvironment };
    return (program, args) => runCommand(program, args, { allowFailure: true }, context);
  }

  async #runScript(
    resource: string,
    { path, args, environment: env = {} }: ScriptCommand,
    context: RunContext,
    secrets: readonly string[],
  ): Promise<CommandResult> {
    let errors = Buffer.alloc(0);
    const onErrorOutput = (chunk: Buffer): void => {
      errors = Buffer.concat([errors, chunk]).subarray(-KEPT_ERROR_BYTES);
    };
    const describe = (): string | undefined => {
      const quote = quotedOutput(redact(errors.toString(), secrets));
      return quote === "" ? undefined : `${path} was still running${quote}`;
    };

    this.#running.set(resource, describe);
    try {
      return await runCommand(path, args, { env, allowFailure: true }, { ...context, onErrorOutput });
    } finally {
      if (this.#running.get(resource) === describe) this.#running.delete(resource);
    }
  }

  #log({ resource, verb, intervalMs }: AgentCall, result: RunResult, code: number, secrets: readonly string[]): void {
    const isGood = verb === "monitor" ? IS_STATE.has(code) : code === OCF.ok;
    const level = !isGood ? "warn" : intervalMs > 0 ? "debug" : "info";
    const lines = `${result.stderr}\n${result.stdout}`.split("\n").filter((line) => line.trim() !== "");
    const plugin = agentName(resource);
    for (const line of lines.slice(-LOGGED_LINES)) {
      const text = `${verb}: ${oneLine(redact(line, secrets), LOGGED_CHARACTERS)}`;
      this.#deps.log({ level, text, plugin, resource: resource.id });
    }
  }
}

/**
 * The parameter values to redact from a script's output. Names that look like passwords count too, because few agents
 * declare their secrets, and many print the command that failed. A mere flag such as `passive=1` is left readable.
 */
function secretValues(parameters: AgentCall["parameters"], notes: ParameterNotes | undefined): string[] {
  const declared = new Set(notes?.secret);
  return Object.entries(parameters).flatMap(([name, value]) =>
    declared.has(name) || isPasswordName(name)
      ? [value]
      : secretsInParameter(name, value, declared).filter(isDistinctive),
  );
}
