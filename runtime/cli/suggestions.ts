// Suggests a command for an unknown one. Users follow such hints without thinking, so a harmless input never leads
// to a command that stops, moves or deletes something.

import type { Command } from "commander";
import { nearest } from "../model/nearest.ts";
import { aliasesAfter, withoutAlias } from "./aliases.ts";

/**
 * Commands that only read, or add something new. Any other counts as destructive, and so does a new one until it is
 * listed.
 */
const HARMLESS: ReadonlySet<string> = new Set([
  ...[
    "status",
    "events",
    "incident",
    "availability",
    "doctor",
    "report",
    "quorum",
    "fencing",
    "simulate",
    "explain",
    "docs",
    "completion",
    "help",
  ],
  ...["list", "show", "get", "why", "query", "diff", "history", "verify", "plan", "types", "describe", "permissions"],
  ...["export", "backup", "conform", "start", "create", "new"],
]);

/** Undefined if the path names no command. */
export function commandAt(program: Command, words: readonly string[]): Command | undefined {
  return words.reduce<Command | undefined>(
    (above, word) => above?.commands.find((one) => one.name() === word),
    program,
  );
}

/** A command group does nothing itself. */
function isHarmless(command: Command): boolean {
  return HARMLESS.has(command.name()) || (command.commands.length > 0 && command.registeredArguments.length === 0);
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
  if (HARMLESS.has(typed) && path.length === 0 && commandAt(program, ["resource", typed])) return `resource ${typed}`;
  const isMeantHarmless = HARMLESS.has(typed) || harmless.some((word) => word.startsWith(typed));
  const typoMatch = isMeantHarmless ? undefined : all.find(([word]) => isTypoOf(typed, word))?.[0];
  return typoMatch ?? nearest(typed, harmless) ?? harmless.find((word) => typed.length > 2 && word.startsWith(typed));
}
