// The type of `ctx.$`: zx's `$`, as far as it applies to plugins. It needs neither zx's types nor Node's.

/** Milliseconds, or a text such as `"500ms"`, `"5s"` or `"1m"`. */
export type CommandDuration = number | `${number}` | `${number}ms` | `${number}s` | `${number}m`;

/** One argument. The output of a command stands for its stdout without the last newline. */
export type CommandWord = string | number | bigint | boolean | CommandOutput;

/** A value in `${...}`. An array gives one argument per element; a promise is awaited. */
export type CommandValue = CommandWord | readonly CommandWord[] | PromiseLike<CommandWord | readonly CommandWord[]>;

/** Options of `$({ ... })`. When assigned to `$` itself, they apply to the rest of the call. */
export interface CommandOptions {
  /** Working directory, as `directory` of `ctx.run`. */
  cwd?: string | undefined;
  /** Additional environment variables. Pass passwords here, never as arguments. */
  env?: Record<string, string | undefined> | undefined;
  /** The user to run as, as `user` of `ctx.run`. */
  user?: string | undefined;
  /** Written to the command's standard input, which is then closed. */
  input?: string | Uint8Array | CommandOutput | undefined;
  /** Resolves for any exit code. A denied command still fails the call. */
  nothrow?: boolean | undefined;
  /** Sends `timeoutSignal` after this time. */
  timeout?: CommandDuration | undefined;
  /** Default SIGTERM. */
  timeoutSignal?: string | undefined;
  /** Terminates the command with SIGTERM. */
  signal?: AbortSignal | undefined;
  /** Writes commands and their output to the log. */
  verbose?: boolean | undefined;
  /** Overrides `verbose`. */
  quiet?: boolean | undefined;
  /** Where iterating and `lines` split the output. Default: at line breaks. */
  delimiter?: string | RegExp | undefined;
  /** The command starts only with `run()`. */
  halt?: boolean | undefined;
}

/** The result of a command: zx's ProcessOutput. A failed command rejects with it. */
export interface CommandOutput extends Error, Iterable<string> {
  readonly stdout: string;
  readonly stderr: string;
  /** stdout and stderr in the order of arrival. `text`, `lines` and `json` read this, as in zx. */
  readonly stdall: string;
  /** Null if a signal terminated it; 127 if the program is not installed. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** Whether the exit code is 0. */
  readonly ok: boolean;
  /** Milliseconds. */
  readonly duration: number;
  text(): string;
  lines(delimiter?: string | RegExp): string[];
  json<Value = unknown>(): Value;
}

/** Connects a command's output to the input of another command. */
export interface CommandPipe {
  (pieces: TemplateStringsArray, ...values: readonly CommandValue[]): Command;
  (destination: Command): Command;
}

/** A running command: zx's ProcessPromise. Iterating gives the lines of stdout as they arrive. */
export interface Command extends Promise<CommandOutput>, AsyncIterable<string> {
  /** Resolves for any exit code. A denied command still fails the call. */
  nothrow(enabled?: boolean): this;
  quiet(enabled?: boolean): this;
  verbose(enabled?: boolean): this;
  /** Sends the signal (default SIGTERM) after this time. */
  timeout(duration: CommandDuration, signal?: string): this;
  /** Signals the command's process group. Default SIGTERM. */
  kill(signal?: string): Promise<void>;
  /** Starts a command that was created with `halt`. */
  run(): this;
  readonly pipe: CommandPipe & { readonly stdout: CommandPipe; readonly stderr: CommandPipe };
  readonly stdin: { write(data: string | Uint8Array): unknown; end(): unknown };
  /** Resolves for any exit code. */
  readonly exitCode: Promise<number | null>;
  text(): Promise<string>;
  lines(delimiter?: string | RegExp): Promise<string[]>;
  json<Value = unknown>(): Promise<Value>;
}

/**
 * Runs a command, written as in zx: `` await $`zpool import ${pool}` ``. An interpolated value is always one argument.
 * Commands and pipelines need `permissions.run`; any other shell syntax needs `permissions.shell`.
 */
export interface Dollar extends CommandOptions {
  (pieces: TemplateStringsArray, ...values: readonly CommandValue[]): Command;
  (options: CommandOptions): Dollar;
}
