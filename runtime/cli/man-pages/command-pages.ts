// Generates the man pages of the commands from the same definitions as --help: systole(1), and one page for each
// top-level command.

import type { Argument, Command, Option } from "commander";
import { entry, section, text } from "../../authoring/docs/roff.ts";
import { ALIASES } from "../aliases.ts";
import { exitCodes } from "../failure.ts";

/** The text of each page, by name. `commands` must be fully loaded. */
export function commandPages(program: Command, commands: readonly Command[]): ReadonlyMap<string, string> {
  const members = commands.map((command) => [`systole-${command.name()}`, command] as const);
  const overview = members.flatMap(([page, command]) => entry(`${page}(1)`, command.description(), ""));
  const codes = exitCodes().flatMap(({ code, meaning }) => entry(code, meaning, ""));
  const first = page("systole", program.description(), [
    ...section("SYNOPSIS", [text("systole COMMAND [options]")]),
    ...section("COMMANDS", overview),
    ...section(
      "ALIASES",
      ALIASES.flatMap(([alias, command]) => entry(`systole ${alias}`, `systole ${command}`, "")),
    ),
    ...section("EXIT STATUS", codes),
    ...section("SEE ALSO", [text("systole.json(5), systole-options(7)")]),
  ]);
  return new Map([
    ["systole", first],
    ...members.map(([name, command]) => [name, commandPage(name, command)] as const),
  ]);
}

/** A man page of any section. */
export function page(name: string, summary: string, lines: readonly string[], part = "1"): string {
  const title = `.TH "${text(name.toUpperCase())}" ${part} "" "Systole" "Systole"`;
  const about = `${text(name)} \\- ${text(summary.replace(/\.$/, ""))}`;
  return `${[title, ...section("NAME", [about]), ...lines].join("\n")}\n`;
}

function commandPage(name: string, command: Command): string {
  const each = leaves(command, `systole ${command.name()}`).flatMap(([words, leaf]) => [
    `.SS ${text(words)}`,
    text(sentence(leaf.description())),
    ".PP",
    text([words, ...leaf.registeredArguments.map(argumentName), "[options]"].join(" ")),
    ...leaf.registeredArguments.flatMap((argument) =>
      entry(argumentName(argument), argument.description, choices(argument)),
    ),
    ...leaf.options
      .filter(({ hidden }) => !hidden)
      .flatMap((option) => entry(option.flags, option.description, choices(option))),
  ]);
  return page(name, command.description(), [
    ...section("COMMANDS", each),
    ...section("SEE ALSO", [text("systole(1)")]),
  ]);
}

/** The commands that get a section, each with its full name. A group that only holds subcommands gets none. */
function leaves(command: Command, words: string): readonly (readonly [words: string, command: Command])[] {
  const below = command.commands.flatMap((member) => leaves(member, `${words} ${member.name()}`));
  const isFamily = command.commands.length > 0 && command.registeredArguments.length + command.options.length === 0;
  return isFamily ? below : [[words, command], ...below];
}

function argumentName(argument: Argument): string {
  return argument.required ? `<${argument.name()}>` : `[${argument.name()}]`;
}

/** The remark on the allowed values and the default of an argument or option. */
function choices({ argChoices, defaultValue, defaultValueDescription }: Argument | Option): string {
  const allowed = argChoices === undefined ? [] : [`one of ${argChoices.join(", ")}`];
  const preset =
    defaultValue === undefined || typeof defaultValue === "boolean"
      ? []
      : [`default ${defaultValueDescription ?? defaultValue}`];
  return [...allowed, ...preset].join("; ");
}

function sentence(words: string): string {
  return `${words.charAt(0).toUpperCase()}${words.slice(1)}${/[.?!]$/.test(words) ? "" : "."}`;
}
