// Computes the completions of a partial command line from the program's own command definitions.

import type { Command, Option } from "commander";
import { aliasesAfter, withoutAlias } from "../aliases.ts";
import type { CliIo } from "../io.ts";
import type { SessionOptions } from "../session.ts";
import type { CompletionContext, Outline, Shell } from "./types.ts";

/** A shell inserts a completion unquoted, so it must contain no shell metacharacters. */
const SHELL_SAFE = /^[\p{L}\p{N}_][\p{L}\p{N}._:=@%+,/-]*$|^--?[a-z][a-z-]*$/u;

/** The candidates for the last word. */
export async function complete(
  io: CliIo,
  options: SessionOptions,
  outline: Outline,
  shell: Shell,
  words: readonly string[],
): Promise<string[]> {
  const typed = shell === "bash" ? split(words.join(" ")) : words;
  const last = typed.at(-1) ?? "";
  const before = withoutAlias(typed.slice(1, -1));
  const program = await outline(before.find((word) => !word.startsWith("-")));
  const line = parseCommandLine(program, before);
  const hasHost = before.some((word) => /^--host(=|$)/.test(word));
  const at: CompletionContext = { command: line.path.join(" "), args: line.args, given: line.given, hasHost };

  // Commands and flags are completed without the code that asks a node.
  const namesFor: Lookup = async (what) => (await import("./names.ts")).namesFor(io, options, what, at);
  const found = await candidates(namesFor, line, last);
  const aliases = aliasesAfter(typed.slice(1, -1)).map(([word]) => word);
  const fitting = [...new Set([...found, ...aliases])].filter((word) => word.startsWith(last) && SHELL_SAFE.test(word));

  // bash replaces only the text after the last "=" or ":".
  const kept = shell === "bash" ? Math.max(last.lastIndexOf("="), last.lastIndexOf(":")) + 1 : 0;
  return fitting.map((word) => word.slice(kept));
}

/** Finds the values for a placeholder of the help, such as `node`. */
type Lookup = (what: string) => Promise<readonly string[]>;

async function candidates(namesFor: Lookup, { command, args, open }: ParsedCommandLine, last: string) {
  if (open !== undefined) return open.argChoices ?? (await valuesOf(namesFor, placeholder(open), last));
  if (last.startsWith("-")) return command.options.flatMap(({ long, hidden }) => (long && !hidden ? [long] : []));
  const members = args.length === 0 ? command.commands.map((member) => member.name()) : [];
  const { registeredArguments: wanted } = command;
  const argument = wanted[args.length] ?? (wanted.at(-1)?.variadic ? wanted.at(-1) : undefined);
  if (argument === undefined) return members;
  return [...members, ...(argument.argChoices ?? (await namesFor(argument.name())))];
}

/** The completions of an option's value. In a list such as `n1,n2`, only the last part is completed. */
async function valuesOf(namesFor: Lookup, what: string, last: string): Promise<string[]> {
  const isList = what.endsWith(",...");
  const before = isList ? last.slice(0, last.lastIndexOf(",") + 1) : "";
  const names = await namesFor(what.replace(",...", ""));
  const listed = before.split(",");
  return names.filter((name) => !listed.includes(name)).map((name) => `${before}${name}`);
}

/** The name of an option's value in the help: `node` for `--node <node>`. */
function placeholder({ flags, long }: Option): string {
  if (long === "--meta") return "meta";
  return /[<[](.+)[>\]]/.exec(flags)?.[1] ?? "";
}

interface ParsedCommandLine {
  readonly command: Command;
  /** The words that name the command, such as `resource`, `create`. */
  readonly path: readonly string[];
  readonly args: readonly string[];
  /** The values of the options so far, and the flags that take no value. */
  readonly given: readonly string[];
  /** The option that still needs its value. */
  readonly open: Option | undefined;
}

function parseCommandLine(program: Command, words: readonly string[]): ParsedCommandLine {
  let command = program;
  let open: Option | undefined;
  const path: string[] = [];
  const args: string[] = [];
  const given: string[] = [];

  for (const word of words) {
    if (open !== undefined) {
      given.push(word);
      open = undefined;
    } else if (word.startsWith("-")) {
      const option = command.options.find(({ long, short }) => word === long || word === short);
      if (option?.required) open = option;
      else if (option !== undefined) given.push(word);
    } else {
      const member = args.length === 0 ? command.commands.find((subcommand) => subcommand.name() === word) : undefined;
      if (member === undefined) args.push(word);
      else {
        command = member;
        path.push(word);
      }
    }
  }

  return { command, path, args, given, open };
}

/** Splits a line as a shell does. The last word may be empty, or lack its closing quote. */
function split(line: string): string[] {
  const words: string[] = [];
  let word = "";
  let quote = "";
  for (let at = 0; at < line.length; at += 1) {
    const character = line.charAt(at);
    if (quote !== "") {
      if (character === quote) quote = "";
      else word += character;
    } else if (character === '"' || character === "'") quote = character;
    else if (character === "\\") {
      at += 1;
      word += line.charAt(at);
    } else if (/\s/.test(character)) {
      if (word !== "" || /["']/.test(line.charAt(at - 1))) words.push(word);
      word = "";
    } else word += character;
  }
  return [...words, word];
}
