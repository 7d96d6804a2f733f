// Describes a usage error, and suggests a command for an unknown one. Users follow such hints without thinking, so a
// harmless input never leads to a command that stops, moves or deletes something.

import type { Command, CommanderError } from "commander";
import { nearest } from "../model/nearest.ts";
import { EXIT } from "../os/errors.ts";
import { aliasesAfter, withoutAlias } from "./aliases.ts";
import { commandAt, harmlessCommands, withMembers } from "./definition.ts";
import type { FailureReport } from "./failure.ts";

/** Whether a command is safe to suggest. A group of subcommands is, because it does nothing itself. */
function isHarmless(command: Command): boolean {
  return harmlessCommands.has(command) || (command.commands.length > 0 && command.registeredArguments.length === 0);
}

/**
 * Whether `typed` is `name` with one letter missing, or two neighbours swapped. A substituted letter could be another
 * word: top, shop, step.
 */
function isTypoOf(typed: string, name: string): boolean {
  return [...name].some((letter, at) => {
    const before = name.slice(0, at);
    const after = name.slice(at + 1);
    return at > 0 && (typed === before + after || typed === before + after.slice(0, 1) + letter + after.slice(1));
  });
}

/** The command path to suggest in place of `typed`, which follows `path`. */
export function suggestCommand(program: Command, path: readonly string[], typed: string): string | undefined {
  const members = commandAt(program, withoutAlias(path))?.commands ?? [];
  const aliases = aliasesAfter(path).map(([word, words]) => [word, commandAt(program, words)] as const);
  const all = [...members.map((member) => [member.name(), member] as const), ...aliases];
  const harmless = all.flatMap(([word, command]) => (command !== undefined && isHarmless(command) ? [word] : []));

  // A verb such as `show` at the top level probably lacks `resource`.
  const isHarmlessVerb = withMembers(program).some(
    (command) => command.name() === typed && harmlessCommands.has(command),
  );
  if (isHarmlessVerb && path.length === 0 && commandAt(program, ["resource", typed])) return `resource ${typed}`;

  // If the input looks like a harmless command, suggest only a harmless one. Otherwise a clear typo may match any.
  const isMeantHarmless = isHarmlessVerb || harmless.some((word) => word.startsWith(typed));
  const typoMatch = isMeantHarmless ? undefined : all.find(([word]) => isTypoOf(typed, word))?.[0];
  return typoMatch ?? nearest(typed, harmless) ?? harmless.find((word) => typed.length > 2 && word.startsWith(typed));
}

/** Describes a usage error, with a suggestion. */
export function usageReport(error: CommanderError, argv: readonly string[], program: Command): FailureReport {
  const helpOf = innermostCommand(withoutAlias(argv), program);
  const next = `See "${helpOf} --help".`;
  const common = { code: "usage", exitCode: EXIT.usage, details: [] } as const;
  if (error.code === "commander.help") {
    const what = helpOf === "systole" ? "A command is missing" : `"${helpOf}" needs a subcommand`;
    return { ...common, message: `${what}. ${next}` };
  }
  const [firstLine = "", suggestion] = error.message.replace(/^error: /, "").split("\n");
  const unknown = /^unknown command '(.*)'$/.exec(firstLine)?.[1];
  const suggested =
    unknown === undefined
      ? /\(Did you mean ((?:one of )?--.+?)\?\)/.exec(suggestion ?? "")?.[1]
      : suggestCommand(program, argumentsBefore(unknown, argv, program), unknown);
  const sentence = `${firstLine.charAt(0).toUpperCase()}${firstLine.slice(1).replace(/'/g, '"').replace(/\.$/, "")}.`;
  const hint = suggested === undefined ? "" : ` Did you mean "${suggested}"?`;
  return { ...common, message: `${sentence}${hint} ${next}` };
}

/** The arguments before the unknown command, with an alias as it was typed. */
function argumentsBefore(unknown: string, argv: readonly string[], program: Command): readonly string[] {
  const at = argv.findIndex(
    (word, index) => word === unknown && !commandAt(program, withoutAlias(argv.slice(0, index + 1))),
  );
  return argv.slice(0, at);
}

/** The innermost command that the arguments name, whose help the error refers to. */
function innermostCommand(argv: readonly string[], program: Command): string {
  let command = program;
  const words = ["systole"];
  for (const word of argv) {
    const member = command.commands.find((subcommand) => subcommand.name() === word);
    if (member === undefined) break;
    command = member;
    words.push(word);
  }
  return words.join(" ");
}
