// Generates docs/reference/commands.md from the command definitions.

import type { Argument, Command, Option } from "commander";
import { ALIASES } from "../../runtime/cli/aliases.ts";
import { exitCodesText } from "../../runtime/cli/failure.ts";
import type { CliIo } from "../../runtime/cli/io.ts";
import { forceSwitchover, WAIT_HELP } from "../../runtime/cli/options.ts";
import { createProgram } from "../../runtime/cli/program.ts";
import { simulateCommand } from "../../runtime/cli/simulate/command.ts";
import { EXIT } from "../../runtime/os/errors.ts";

/** Documented once for all commands. */
const COMMON = ["--json", "--socket", "--host", "--reason", "--plan"];

/** Whether the option has the meaning that the opening gives it. Some commands give the same flag another. */
function hasUsualMeaning({ long, description }: Option): boolean {
  return long === "--if-missing" || description === WAIT_HELP || description === forceSwitchover().description;
}

const OPENING = `# Commands

<!-- Written by the program. After a change of its commands: npm run golden -- --rewrite -->

This page lists every command of \`systole\`, with its arguments, options and examples. \`systole COMMAND --help\` prints the same text for one command.

## Options of many commands

A command lists these options after "Also". If it gives one of them another meaning, its own table says so.

| option | what it does |
|---|---|
| \`--json\` | Prints one JSON document instead of text. An error is printed as JSON too: \`{"ok":false,"error":{...}}\`. |
| \`--socket <path>\` | The control socket of the node to connect to. The default is the variable \`SYSTOLE_SOCKET\`, or else \`/run/systole/control.sock\`. |
| \`--host <host>\` | Uses the node of [another machine](../operate/sites.md), through your own \`ssh\`. \`status\`, \`config plan\` and \`config apply\` take several. |
| \`--reason <text>\` | The reason for a change, which \`systole cib history\` shows. |
| \`--plan\` | Only shows what would change, and what the cluster would do then. Nothing is changed. |
| \`--yes\` | Skips the confirmation. Most commands ask for one before services stop or move, but only at a terminal, and not with \`--json\`. A command that makes you type a name, such as \`cluster stop\` or \`fence\`, always needs a confirmation: without a terminal and without \`--yes\`, it exits with 64. |
| \`--wait\` | Waits for the result, and exits with 1 if the change fails. |
| \`--if-missing\` | If the object exists as given, succeeds without a change. |
| \`--force\`, \`--force-switchover\` | Does not ask the promoted instance [whether a switchover or the stop of a replica is safe](../operate/switchover.md#a-switchover-is-checked-first). |
| \`--help\` | Prints the help of the command. |`;

/** No output and no prompts: only the definitions are read. */
export const SILENT: CliIo = {
  out: () => {},
  err: () => {},
  data: () => {},
  env: {},
  outIsTerminal: false,
  columns: 80,
  rows: 24,
  inIsTerminal: false,
  ask: async () => undefined,
  readStdin: async () => new Uint8Array(),
  interrupted: () => new AbortController().signal,
  exit: (code) => {
    throw new Error(`exit ${code}`);
  },
};

interface Found {
  readonly name: string;
  readonly command: Command;
}

/** Each command that has an action, by its full name. */
function commandsBelow(command: Command, above: string): Found[] {
  return command.commands.flatMap((member) => {
    const name = `${above} ${member.name()}`;
    // The program loads this command lazily, and knows only its name until then.
    const whole = name === "systole simulate" ? simulateCommand(SILENT) : member;
    const isFamily = whole.commands.length > 0 && whole.registeredArguments.length + whole.options.length === 0;
    return [...(isFamily ? [] : [{ name, command: whole }]), ...commandsBelow(whole, name)];
  });
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("<", "&lt;").replace(/\s+/g, " ");
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.?!]$/.test(text) ? "" : "."}`;
}

function more({ argChoices, defaultValue, defaultValueDescription }: Argument | Option): string {
  const choices = argChoices === undefined ? [] : [`one of ${argChoices.map((word) => `\`${word}\``).join(", ")}`];
  const shown = defaultValueDescription ?? `\`${defaultValue}\``;
  const without = defaultValue === undefined || defaultValue === true ? [] : [`default ${shown}`];
  const both = [...choices, ...without];
  return both.length === 0 ? "" : ` (${both.join("; ")})`;
}

function argumentRow(argument: Argument): string {
  const name = argument.required ? `<${argument.name()}>` : `[${argument.name()}]`;
  return `| \`${name}\` | ${cell(argument.description)}${more(argument)} |`;
}

function optionRow(option: Option): string {
  const needed = option.mandatory ? "; required" : "";
  return `| \`${option.flags}\` | ${cell(option.description)}${needed}${more(option)} |`;
}

function table(heading: string, rows: readonly string[]): string[] {
  return rows.length === 0 ? [] : [[`| ${heading} | |`, "|---|---|", ...rows].join("\n")];
}

/** The help text below the options: examples as a code block, the rest unchanged. */
function closing(command: Command): string[] {
  let text = "";
  const writeOut = (more: string): void => {
    text += more;
  };
  command.configureOutput({ writeOut }).outputHelp();
  const after = text.slice(text.indexOf(command.helpInformation()) + command.helpInformation().length);
  return after
    .trim()
    .split(/\n\n+/)
    .filter((part) => part !== "" && !part.startsWith("Aliases:"))
    .map((part) => {
      const [, examples] = /^Examples?:\n([\s\S]+)$/.exec(part) ?? [];
      if (examples === undefined) return part.replaceAll("\n", " ").replaceAll("<", "&lt;");
      return `\`\`\`sh\n${examples.replace(/^ {2}/gm, "")}\n\`\`\``;
    });
}

function section({ name, command }: Found): string {
  const options = command.options.filter((option) => !option.hidden);
  // Elsewhere --yes answers another question.
  const told = options.some(({ long }) => long === "--plan") ? [...COMMON, "--yes"] : COMMON;
  const usual = [...options.filter(hasUsualMeaning), ...options.filter(({ long }) => told.includes(long ?? ""))];
  const own = options.filter((option) => !usual.includes(option));
  const common = usual.map((option) => `\`${option.long}\``);
  const groups = [...new Set(own.map((option) => option.helpGroupHeading ?? "option"))];
  const words = command.registeredArguments.map((one) => (one.required ? `<${one.name()}>` : `[${one.name()}]`));
  return [
    `## ${name}`,
    sentence(command.description()),
    `\`${[name, ...words, ...(options.length > 0 ? ["[options]"] : [])].join(" ")}\``,
    ...table("argument", command.registeredArguments.map(argumentRow)),
    ...groups.flatMap((group) =>
      table(
        group.replace(/:$/, ""),
        own.filter((option) => (option.helpGroupHeading ?? "option") === group).map(optionRow),
      ),
    ),
    ...(common.length === 0 ? [] : [`Also ${common.join(", ")}.`]),
    ...closing(command),
  ].join("\n\n");
}

function exitCodes(): string {
  const rows = [...exitCodesText().matchAll(/^ +(\d+) {2}(.+)$/gm)].map(([, code, text]) => `| ${code} | ${text} |`);
  if (rows.length !== Object.keys(EXIT).length) throw new Error("an exit code has no words");
  return ["## Exit codes", ["| code | meaning |", "|---|---|", ...rows].join("\n")].join("\n\n");
}

function aliases(): string {
  const rows = ALIASES.map(([alias, command]) => `| \`systole ${alias}\` | \`systole ${command}\` |`);
  const table = ["| alias | command |", "|---|---|", ...rows].join("\n");
  return ["## Aliases", "An alias takes the arguments and options of its command.", table].join("\n\n");
}

/** The expected content of the page. */
export async function commandsPage(): Promise<string> {
  const found = commandsBelow(await createProgram(SILENT), "systole");
  const anchor = (name: string): string => name.replaceAll(" ", "-");
  const list = found.map(({ name, command }) => `| [${name}](#${anchor(name)}) | ${cell(command.description())} |`);
  const overview = ["## All commands", ["| command | what it does |", "|---|---|", ...list].join("\n")].join("\n\n");
  return `${[OPENING, exitCodes(), overview, aliases(), ...found.map(section)].join("\n\n")}\n`;
}
