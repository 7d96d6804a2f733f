// Programs of the fake world: `run`, `spawn` and `shell` over the same scripted commands.

import type { Run, RunOptions, RunResult } from "../context.ts";
import { AgentError } from "../errors.ts";
import type { Shell } from "../shell.ts";
import type { ExitStatus, Spawn, Subprocess } from "../streams.ts";
import { type FakeGuard, FakePipe, settle } from "./fake-pipe.ts";
import { unscripted } from "./unscripted.ts";

/** What a scripted command prints, and how it ends. */
export interface ScriptedOutput extends Partial<RunResult> {
  /**
   * Makes the program interactive. If it was spawned, it keeps running, and this function answers its next input. It
   * exits with `code` if its input ends first.
   */
  readonly onInput?: (input: string) => ScriptedOutput;
}

/**
 * The handler of a scripted command. The default result is success without output. Its standard input is
 * `options.input`.
 */
export type ScriptedRun = (args: readonly string[], options: RunOptions) => ScriptedOutput;

const FIRST_PID = 20_000;

/**
 * The spawned programs of one call. A program's handler needs all its input at once, so it runs when stdin is closed,
 * or else when the plugin is idle. The oldest runs first, so each stage of a pipeline gets the output of the previous
 * one.
 */
class Subprocesses {
  readonly #pending = new Set<() => void>();
  #started = 0;
  #activity = 0;
  #watching = false;

  start(first: (input: string) => ScriptedOutput): Subprocess {
    const stdin = new FakePipe();
    const stdout = new FakePipe();
    const stderr = new FakePipe();
    let exit = (_: ExitStatus | Promise<never>): void => undefined;
    const exited = new Promise<ExitStatus>((resolve) => {
      exit = resolve;
    });
    exited.catch(() => undefined);
    const finish = (outcome: ExitStatus | Promise<never>): void => {
      this.#pending.delete(run);
      this.#activity += 1;
      exit(outcome);
      for (const pipe of [stdin, stdout, stderr]) void pipe.end();
    };

    let script = first;
    let code = 0;
    const run = (): void => {
      if (!this.#pending.delete(run)) return;
      try {
        const output = script(stdin.takeText());
        void stdout.write(new TextEncoder().encode(output.stdout));
        void stderr.write(new TextEncoder().encode(output.stderr));
        code = output.code ?? 0;
        if (output.onInput === undefined) finish({ code });
        else script = output.onInput;
      } catch (error) {
        finish(Promise.reject(error));
      }
    };

    this.#started += 1;
    this.#schedule(run);
    return {
      pid: FIRST_PID + this.#started,
      stdin: {
        write: (bytes) => {
          if (!stdin.ended) this.#schedule(run);
          return stdin.write(bytes);
        },
        async end() {
          run();
          finish({ code });
        },
      },
      stdout: { read: stdout.read },
      stderr: { read: stderr.read },
      wait: () => exited,
      kill: async (signal = "SIGTERM") => finish({ code: -1, signal }),
    };
  }

  #schedule(run: () => void): void {
    this.#pending.add(run);
    this.#activity += 1;
    void this.#runWhenIdle();
  }

  async #runWhenIdle(): Promise<void> {
    if (this.#watching) return;
    this.#watching = true;
    while (this.#pending.size > 0) {
      const before = this.#activity;
      await settle();
      const [oldest] = this.#pending;
      if (this.#activity === before) oldest?.();
    }
    this.#watching = false;
  }
}

/** Creates `run`, `spawn` and `shell`. Each command adds a line to `history`. */
export function fakePrograms(
  world: { readonly commands?: Readonly<Record<string, ScriptedRun>> },
  history: string[],
  guard: FakeGuard,
): { readonly run: Run; readonly spawn: Spawn; readonly shell: Shell } {
  const subprocesses = new Subprocesses();
  const find = (program: string, args: readonly string[]): ((options: RunOptions) => ScriptedOutput) => {
    history.push([program, ...args].join(" "));
    const command = world.commands?.[program];
    if (command === undefined) {
      const message = `The program ${program} is not installed on this node.`;
      throw unscripted(
        new AgentError("not-installed", message, { systemCode: "ENOENT" }),
        `${program} in \`commands\``,
      );
    }

    return (options) => command(args, options);
  };

  const spawn: Spawn = async (program, args = [], { pipeline: _, ...options } = {}) => {
    await guard();
    const script = find(program, args);
    return subprocesses.start((input) => script(input === "" ? options : { ...options, input }));
  };

  return {
    async run(program, args = [], options = {}) {
      await guard();
      const { onInput: _, ...output } = find(program, args)(options);
      const result = { code: 0, stdout: "", stderr: "", ...output };
      if (result.code !== 0 && options.allowFailure !== true)
        throw new AgentError("generic", `${program} failed with exit code ${result.code}: ${result.stderr}`);
      return result;
    },
    spawn,
    shell: (script, options) => spawn(world.commands?.["bash"] === undefined ? "sh" : "bash", ["-c", script], options),
  };
}
