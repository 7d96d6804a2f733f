// Runs resource agents through an `AgentClass`: one program per invocation, whose exit code is the result.

import { AgentError, type RunResult } from "../../../sdk/mod.ts";
import type { Watch } from "../../../sdk/watch.ts";
import { assert } from "../../kernel/assert.ts";
import { given } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { isDistinctive, secretsInParameter } from "../../model/secrets.ts";
import { runCommand } from "../../os/programs/run.ts";
import type { AgentCall, AgentOutcome, ParameterNotes } from "../../services/calls.ts";
import type { Invocation } from "../../services/start-records/invocation.ts";
import { agentName } from "../../services/start-records/records.ts";
import type { ScriptRunner } from "../calls/agents.ts";
import type { InstanceDeps } from "../calls/instance.ts";
import { redact } from "../catalogue/redact.ts";
import type { ResolvedParameters } from "../catalogue/secret-references.ts";
import type { Lifetime } from "../lifetime.ts";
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
  /** What to watch while a resource of this type runs. */
  watchesOf?(type: string): readonly Watch[];
}

/** Bounds the script output in the log. */
const LOGGED_LINES = 50;
const LOGGED_CHARACTERS = 500;

/** Monitor results of a healthy or cleanly stopped service. */
const IS_STATE = new Set([OK, NOT_RUNNING, 8, 190, 191]);

export class ScriptAgents implements ScriptRunner {
  readonly #classes: ReadonlyMap<string, AgentClass>;
  readonly #deps: Pick<InstanceDeps, "childEnvironment" | "log">;

  constructor(classes: Readonly<Record<string, AgentClass>>, deps: Pick<InstanceDeps, "childEnvironment" | "log">) {
    this.#classes = new Map(Object.entries(classes));
    this.#deps = deps;
  }

  serves(resource: AgentCall["resource"]): boolean {
    return this.#classes.has(resource.class);
  }

  watchesOf(resource: AgentCall["resource"]): readonly Watch[] {
    return this.#classes.get(resource.class)?.watchesOf?.(resource.type) ?? [];
  }

  async run(invocation: Invocation, resolved: ResolvedParameters<string>, lifetime: Lifetime): Promise<AgentOutcome> {
    const { given: parameters, secrets } = resolved;
    const call = { ...invocation.call, parameters };
    const { resource, verb } = call;
    const plugin = agentName(resource);
    const kind = this.#classes.get(resource.class);
    assert(kind !== undefined, `a call of ${plugin}, which no class serves`);
    if (verb === "veto") return { outcome: "done" };
    if (verb === "action") throw new AgentError("unimplemented", `${plugin} has no operator actions.`);

    const { childEnvironment } = this.#deps;
    const deps = { signal: lifetime.signal, childEnvironment, isAgent: true, forResource: resource.id };
    const command = await kind.command(
      call,
      (program, args) => runCommand(program, args, { allowFailure: true }, deps),
      (text) => this.#deps.log({ level: "warn", text, plugin, resource: resource.id }),
    );
    if ("code" in command) return { outcome: "exit", ...command };

    lifetime.throwIfOver();
    invocation.begin({});
    const { path, args, environment = {}, notes } = command;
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
