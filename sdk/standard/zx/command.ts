// One command of `$`: zx's own ProcessPromise, with all access to processes and files routed through `ctx`.

import { Buffer } from "node:buffer";
import { Writable } from "node:stream";
import { type LogEntry, type ProcessOutput, ProcessPromise, quote, $ as zx } from "zx/core";
import type { FileWriter, Log } from "../../mod.ts";
import { AgentError, isAgentError } from "../../mod.ts";
import { findCall } from "../call.ts";
import { Child, NOT_FOUND_EXIT_CODE, type ShellFailure } from "../commands/child.ts";
import { definedVariables, type Job, type Launcher, launch, type Plan, planCommand } from "../commands/launch.ts";
import { type Fragment, invalidCommand } from "../commands/parse.ts";
import { restrictToOwner } from "../ownership.ts";
import { type Failure, failureOfError, failureOfExit, markFailure } from "./failure.ts";
import type { Settings } from "./settings.ts";

/** zx's default script prefix. */
const STRICT_MODE = "set -euo pipefail; ";

/** zx keeps all output in memory, and a plugin that exceeds its memory limit loses all its calls. */
const MAX_OUTPUT_BYTES = 16 * 1024 * 1024;

export interface DollarContext extends Launcher {
  readonly log: Log;
  readonly fs: Pick<FileWriter, "writeBytes">;
}

/** The call in which a command runs. `fail` fails that call, whatever the plugin catches. */
export interface Scope {
  readonly context: DollarContext;
  fail(error: unknown): void;
}

/** A tagged template and its call site. */
export interface Template {
  readonly pieces: readonly (string | undefined)[];
  readonly values: readonly unknown[];
  readonly origin: { readonly stack?: string };
}

function toWord(value: unknown): Fragment {
  if (value === undefined || value === null) throw invalidCommand(`an interpolated value is ${value}`);
  const isOutput = typeof value === "object" && "stdout" in value;
  return { value: isOutput && typeof value.stdout === "string" ? value.stdout.replace(/\n$/, "") : String(value) };
}

async function planTemplate({ pieces, values }: Template): Promise<Plan> {
  const resolved = await Promise.all(values);
  const fragments = pieces.flatMap((piece, index) => {
    if (piece === undefined) throw invalidCommand("it has an escape sequence that JavaScript does not know");
    if (index >= resolved.length) return [piece];
    const words = [resolved[index]].flat().map(toWord);
    return [piece, ...words.flatMap((word, position) => (position === 0 ? [word] : [" ", word]))];
  });
  return planCommand(fragments, STRICT_MODE);
}

function logEntry(log: Log, entry: LogEntry): void {
  if (entry.kind === "cmd") log.info(`$ ${entry.cmd}`);
  const text = entry.kind === "stdout" || entry.kind === "stderr" ? entry.data.toString().trimEnd() : "";
  if (text !== "") log.info(text);
}

const executions = new WeakMap<object, Execution>();

/** One command: its ProcessPromise, and the hooks that make zx start it through `ctx`. */
class Execution {
  readonly promise: ProcessPromise;
  readonly #scope: Scope;
  readonly #settings: Settings;
  readonly #template: Template;
  /** The settings for a command that is written as `.pipe` of this one. */
  readonly #inherited: Settings;
  readonly #plan: Promise<Plan>;
  /** The commands that `.pipe` connects with this one, itself included. */
  #connected = new Set<Execution>([this]);
  readonly #sources: Execution[] = [];
  #job: Promise<Job> | undefined;
  #child: Child | undefined;
  #failure: Failure | undefined;

  constructor(scope: Scope, inherited: Settings, settings: Settings, template: Template) {
    this.#scope = scope;
    this.#inherited = inherited;
    this.#settings = settings;
    this.#template = template;
    this.#plan = planTemplate(template);
    // A malformed command is reported when it starts, and must not be an unhandled rejection before.
    this.#plan.catch(() => undefined);

    // zx takes an empty input for none, and would leave stdin open.
    const input = settings.input === "" ? Buffer.alloc(0) : settings.input;
    const options: object = {
      ...settings,
      input,
      halt: true,
      shell: true,
      prefix: "",
      postfix: "",
      preferLocal: false,
      quote,
      spawn: (_command: string, _args: unknown, how: { stdio?: unknown; signal?: AbortSignal }) => this.#spawn(how),
      log: (entry: LogEntry) => this.promise.isVerbose() && logEntry(scope.context.log, entry),
    };

    const pieces = template.pieces.map((piece) => piece ?? "");
    this.promise = zx(options)(Object.assign(pieces, { raw: pieces }), ...template.values);
    executions.set(this.promise, this);
    this.#adapt();

    // Another call may not await a command that its own call left unfinished. A finished command is only a result,
    // which any call may read.
    const call = findCall();
    restrictToOwner(this.promise, () => (call?.ended === true && this.promise.output === null ? call : undefined), [
      "then",
    ]);
  }

  /** Replaces the members that would use zx's global settings, real signals or real files. */
  #adapt(): void {
    const { promise } = this;
    const { stdout, stderr, stdall } = promise.pipe;
    const pipe = Object.assign(this.#piping(stdout), {
      stdout: this.#piping(stdout),
      stderr: this.#piping(stderr),
      stdall: this.#piping(stdall),
    });
    const kill = async (signal?: string | null): Promise<void> => {
      this.#child?.kill(signal ?? this.#settings.killSignal);
    };
    const timeout = (duration: unknown, signal = this.#settings.timeoutSignal): unknown =>
      Reflect.apply(ProcessPromise.prototype.timeout, promise, [duration, signal]);
    // zx has no public hook between making the output and settling the promise. Its version is pinned.
    const settle = Reflect.get(ProcessPromise.prototype, "finalize");
    const finalize = (output: ProcessOutput): void => {
      if (!output.ok && promise.output === null) this.#explain(output);
      Reflect.apply(settle, promise, [output]);
    };
    for (const [name, value] of Object.entries({ pipe, kill, timeout, finalize }))
      Object.defineProperty(promise, name, { value });
  }

  /** Gives the output of a failed command the code and message of an AgentError. */
  #explain(output: ProcessOutput): void {
    // When a source fails, zx ends the destination and gives it the source's status.
    const source = this.#sources.find(({ promise }) => promise.stage === "rejected");
    this.#failure ??= source === undefined ? undefined : source.#failure;
    this.#failure ??=
      output.cause === null
        ? failureOfExit(output, this.#child?.program ?? "The command")
        : failureOfError(output.cause);
    if (this.#failure.denied === true) this.promise.nothrow(false);
    markFailure(output, this.#failure, this.#template.origin);
  }

  #piping(pipe: ProcessPromise["pipe"]["stdout"]) {
    const piping = (target: unknown, ...values: unknown[]): unknown => {
      let destination = typeof target === "string" ? this.#fileWriter(target) : target;
      if (Array.isArray(target)) {
        const settings = { ...this.#inherited, signal: this.promise.signal };
        const template = { pieces: target, values, origin: originOf(piping) };
        destination = new Execution(this.#scope, this.#inherited, settings, template).promise;
      }
      const next = destination instanceof ProcessPromise ? executions.get(destination) : undefined;
      if (next !== undefined) {
        next.#sources.push(this);
        const connected = new Set([...this.#connected, ...next.#connected]);
        for (const member of connected) member.#connected = connected;
      }
      // zx keeps open pipes in a global table, where those of a call that timed out would stay.
      findCall()?.onEnd(() => Reflect.apply(this.promise.unpipe, this.promise, [destination]));
      return Reflect.apply(pipe, undefined, [destination]);
    };
    return piping;
  }

  /**
   * The destination of `.pipe("file")`. It collects the output and writes the file once, unless the command rejects.
   */
  #fileWriter(path: string): Writable {
    const chunks: Buffer[] = [];
    const write = async (): Promise<void> => {
      await this.promise;
      await this.#scope.context.fs
        .writeBytes(path, Buffer.concat(chunks), { preserve: true })
        .catch((error: unknown) => {
          if (isAgentError(error) && error.denied === true) this.#scope.fail(error);
          throw error;
        });
    };
    const writer = new Writable({
      write(chunk: Buffer, _encoding, done) {
        chunks.push(chunk);
        done();
      },
      final: (done) => void write().then(() => done(), done),
    });
    // zx would resolve on an event of its own as soon as the output has ended, before the file is written.
    const emit = writer.emit.bind(writer);
    writer.emit = (event: string | symbol, ...args: unknown[]) => typeof event === "string" && emit(event, ...args);
    this.promise.catch(() => undefined);
    return writer;
  }

  /**
   * Starts the command. It first waits for the plans of all commands that were piped with it in the same turn, so that
   * a denial of one starts none.
   */
  async #launch(): Promise<Job> {
    const plan = await this.#plan;
    const others = [...this.#connected].filter((member) => member !== this);
    const plans = await Promise.all(others.map((member) => member.#plan));
    // Let connected scripts start first: whether a shell is granted shows only when one is started.
    if ("pipeline" in plan)
      await Promise.all(others.map((member, index) => ("script" in (plans[index] ?? {}) ? member.#job : undefined)));
    const { cwd, env, user } = this.#settings;
    return launch(this.#scope.context, plan, {
      pipefail: true,
      connected: plans.flatMap((other) => ("pipeline" in other ? other.pipeline : [])),
      env: definedVariables(env ?? {}),
      ...(cwd === undefined ? {} : { directory: cwd }),
      ...(user === undefined ? {} : { user }),
    });
  }

  #spawn({ stdio, signal }: { stdio?: unknown; signal?: AbortSignal }): Child {
    const call = findCall();
    const start = (): Promise<Job> => {
      this.#job = this.#launch();
      return this.#job;
    };

    const child = new Child(start, {
      stdio,
      signal,
      log: this.#scope.context.log,
      killSignal: this.#settings.killSignal,
      translate: (error) => this.#translate(error),
      guard: (work) => {
        try {
          // A command that was left running is killed with its call, silently.
          if (call?.ended !== true) work();
        } catch (error) {
          this.#scope.fail(error);
        }
      },
    });

    this.#child = child;
    // zx listens for the first error only.
    child.on("error", () => undefined);
    this.#limitOutput(child);
    return child;
  }

  /**
   * Translates an error of the host. A missing program gets the exit code 127. Any other error rejects even with
   * `.nothrow()`, which covers only exit codes.
   */
  #translate(error: unknown): Error | ShellFailure {
    this.#failure ??= failureOfError(error);
    if (this.#failure.code === "not-installed") return { code: NOT_FOUND_EXIT_CODE, stderr: "" };
    for (const member of this.#connected) member.promise.nothrow(false);
    if (this.#failure.denied === true) this.#scope.fail(this.#atOrigin(this.#failure));
    return error instanceof Error ? error : new Error(String(error));
  }

  #atOrigin({ code, message, denied }: Failure): AgentError {
    const error = new AgentError(code, message, { denied });
    markFailure(error, { code, message }, this.#template.origin);
    return error;
  }

  #limitOutput(child: Child): void {
    let bytes = 0;
    const count = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes <= MAX_OUTPUT_BYTES || this.#failure !== undefined) return;
      const reason = `The command printed more than ${MAX_OUTPUT_BYTES / 1024 / 1024} MiB, and was killed.`;
      child.emit("error", this.#translate(new AgentError("generic", reason)));
      child.kill("SIGKILL");
      child.stdout?.destroy();
      child.stderr?.destroy();
    };
    child.stdout?.on("data", count);
    child.stderr?.on("data", count);
  }
}

/** The stack trace of the caller of `callee`. */
export function originOf(callee: (...args: never[]) => unknown): { readonly stack?: string } {
  const origin = {};
  Error.captureStackTrace(origin, callee);
  return origin;
}

/** `inherited`: the settings of the call; `options`: those of this command. */
export function startCommand(scope: Scope, inherited: Settings, options: Settings, template: Template): ProcessPromise {
  const settings = { ...inherited, ...options };
  const { promise } = new Execution(scope, { ...inherited }, { ...settings, env: { ...settings.env } }, template);
  return settings.halt === true ? promise : promise.run();
}
