// Reads which command a wrapper turns into: a launcher such as `env`, or a shell script that ends with `exec`. Nothing
// of the wrapper is left in that process. Only literal text is understood, and nothing is run.

import { resolve } from "node:path";

export interface Invocation {
  readonly program: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly directory?: string;
}

export const SHELL = /^(ba|da|a|k|z)?sh$/;
export const LAUNCHER = /^(env|nohup|nice|ionice|setsid|chrt|taskset|stdbuf)$/;

const ASSIGNMENT = /^(\w+)=(.*)$/s;
const WORD = /(?:"[^"]*"|'[^']*'|\S)+/g;
const REDIRECTION = /\s\d?(>>?|<)\s*\S+/g;
const ALL_ARGUMENTS = /^"?\$@"?$/;
const EXPANSION = /[$`\\*?~|&(){}]/;
const WITHOUT_EFFECT = /^(set -\w|umask|ulimit|mkdir|echo|sleep)/;

function withVariables(command: Invocation, words: readonly string[]): Invocation {
  const variables = words.flatMap((word) => {
    const [, name, value = ""] = ASSIGNMENT.exec(word) ?? [];
    return name === undefined ? [] : [[name, value] as const];
  });
  return { ...command, env: { ...command.env, ...Object.fromEntries(variables) } };
}

/** The command that a launcher runs: its arguments from the first that is no option, number or assignment. */
export function behindLauncher(command: Invocation): Invocation | undefined {
  const start = command.args.findIndex((word) => !/^(-\w*|--|[\d,-]+)$/.test(word) && !ASSIGNMENT.test(word));
  const [program, ...args] = start < 0 ? [] : command.args.slice(start);
  return program === undefined ? undefined : { ...withVariables(command, command.args.slice(0, start)), program, args };
}

/**
 * The command that a script ends in; undefined if the script is not understood. `command` has the script's arguments.
 */
export function behindScript(text: string, command: Invocation): Invocation | undefined {
  const lines = text.replace(/^\s*#.*|\\\n/gm, "").split(/\n|;|&&/);
  let current = command;

  for (const line of lines.filter((statement) => !WITHOUT_EFFECT.test(statement.trim()))) {
    const written: readonly string[] = line.replace(REDIRECTION, "").match(WORD) ?? [];
    if (written.some((word) => EXPANSION.test(word) && !ALL_ARGUMENTS.test(word))) return undefined;

    const [verb, first, ...rest] = written.flatMap((word) =>
      ALL_ARGUMENTS.test(word) ? command.args : word.replace(/"([^"]*)"|'([^']*)'/g, "$1$2"),
    );
    if (verb === undefined || (verb === "exec" && first === undefined)) continue;
    if (first === undefined) return undefined;

    if (verb === "exec") return { ...current, program: first, args: rest };
    if (verb === "cd") current = { ...current, directory: resolve(current.directory ?? "/", first) };
    else if (verb === "export") current = withVariables(current, [first, ...rest]);
    else return undefined;
  }
  return undefined;
}
