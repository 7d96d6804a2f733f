// Assembles the `systole` command tree, runs it and reports failures. Only the command that is called is loaded, and
// its handlers only when they run: see docs/internals/optimisations.md.

import { Command, CommanderError } from "commander";
import { EXIT } from "../os/errors.ts";
import { buildVersion } from "../os/version.ts";
import { aliasHelp, withoutAlias } from "./aliases.ts";
import { exitCodesText, type FailureReport, reportOf } from "./failure.ts";
import type { CliIo } from "./io.ts";
import { acceptWait, configureHelp, offerForce } from "./options.ts";
import { commandAt, suggestCommand } from "./suggestions.ts";

const MAX_HELP_WIDTH = 110;

/** The names of top-level commands, separated by spaces, and what defines them. */
type Entry = readonly [names: string, define: (io: CliIo) => Promise<Command | Command[]>];

/** By the headings of the help, in its order. */
const GROUPS: Readonly<Record<string, readonly Entry[]>> = {
  "Daily operation": [
    ["status", async (io) => (await import("./commands/status/command.ts")).statusCommand(io)],
    ["resource", async (io) => (await import("./commands/resource/command.ts")).resourceCommand(io)],
    ["standby online maintenance stop", async (io) => (await import("./commands/node/command.ts")).nodeCommands(io)],
    ["events", async (io) => (await import("./commands/events/command.ts")).eventsCommand(io)],
    ["web", async (io) => (await import("./commands/web/command.ts")).webCommand(io)],
  ],
  Diagnosis: [
    ["doctor", async (io) => (await import("./commands/doctor/command.ts")).doctorCommand(io)],
    ["incident", async (io) => (await import("./commands/incident/command.ts")).incidentCommand(io)],
    ["availability", async (io) => (await import("./commands/incident/command.ts")).availabilityCommand(io)],
    ["quorum", async (io) => (await import("./commands/quorum/command.ts")).quorumCommand(io)],
    ["explain", async (io) => (await import("./explain/command.ts")).explainCommand(io)],
    ["what-if", async (io) => (await import("./commands/what-if/command.ts")).whatIfCommand(io)],
    ["simulate", async (io) => lazySimulateCommand(io)],
    ["report", async (io) => (await import("./report/command.ts")).reportCommand(io)],
  ],
  Configuration: [
    ["constraint", async (io) => (await import("./commands/constraint/command.ts")).constraintCommand(io)],
    ["tag", async (io) => (await import("./commands/tag/command.ts")).tagCommand(io)],
    ["attribute", async (io) => (await import("./commands/node/command.ts")).attributeCommand(io)],
    ["property", async (io) => (await import("./commands/options/command.ts")).propertyCommand(io)],
    ["defaults", async (io) => (await import("./commands/options/command.ts")).defaultsCommand(io)],
    ["alert", async (io) => (await import("./commands/alert/command.ts")).alertCommand(io)],
    ["ticket", async (io) => (await import("./commands/ticket/command.ts")).ticketCommand(io)],
    ["secret", async (io) => (await import("./commands/secret/command.ts")).secretCommand(io)],
    ["acl", async (io) => (await import("./commands/acl/command.ts")).aclCommand(io)],
    ["cib", async (io) => (await import("./commands/cib/command.ts")).cibCommand(io)],
    ["config", async (io) => (await import("./config/command.ts")).configCommand(io)],
    ["plugin", async (io) => (await import("./commands/plugin/command.ts")).pluginCommand(io)],
  ],
  Fencing: [
    ["fence-device", async (io) => (await import("./commands/fence-device/command.ts")).deviceCommand(io)],
    ["fencing", async (io) => (await import("./commands/fencing/command.ts")).fencingCommand(io)],
    ["fence", async (io) => (await import("./commands/node/command.ts")).fenceCommand(io)],
  ],
  "Clusters and nodes": [
    ["demo", async () => (await import("./demo/command.ts")).demoCommand()],
    ["cluster", async (io) => (await import("./commands/cluster/command.ts")).clusterCommand(io)],
    ["member", async (io) => (await import("./commands/member/command.ts")).memberCommand(io)],
    ["remote", async (io) => (await import("./commands/remote/command.ts")).remoteCommand(io)],
    ["key", async (io) => (await import("./commands/files.ts")).keyCommand(io)],
    ["backup restore", async (io) => (await import("./commands/files.ts")).backupCommands(io)],
    ["node", async (io) => (await import("./commands/files.ts")).nodeCommand(io)],
    ["arbiter", async (io) => (await import("./commands/arbiter/command.ts")).arbiterCommand(io)],
  ],
  Migration: [
    ["migrate", async (io) => (await import("./commands/migrate/command.ts")).migrateCommand(io)],
    ["import", async (io) => (await import("./import/command.ts")).importCommand(io)],
    ["export", async (io) => (await import("./commands/export/command.ts")).exportCommand(io)],
  ],
  "Plugin development": [
    ["new", async (io) => (await import("./commands/project.ts")).newCommand(io)],
    ["agent", async (io) => (await import("./agent/command.ts")).agentCommand(io)],
    ["conform", async (io) => (await import("./commands/conform/command.ts")).conformCommand(io)],
    ["dev", async (io) => (await import("./commands/dev/command.ts")).devCommand(io)],
    ["docs", async (io) => (await import("./docs/command.ts")).docsCommand(io)],
    ["vendor", async (io) => (await import("./commands/project.ts")).vendorCommand(io)],
  ],
  Help: [
    [
      "completion",
      async (io) => (await import("./completion/command.ts")).completionCommand(io, (name) => outline(io, name)),
    ],
  ],
};

const COMMANDS = Object.values(GROUPS).flat();

/** Scripts find the commands under "Commands:", up to the next heading that ends with a colon. */
function headingOf(entry: Entry): string {
  const groups = Object.entries(GROUPS);
  const [heading] = groups.find(([, entries]) => entries.includes(entry)) ?? [];
  return heading === groups[0]?.[0] ? `Commands:\n\n${heading}` : `${heading}`;
}

function entryOf(name: string | undefined): Entry | undefined {
  return COMMANDS.find(([names]) => names.split(" ").some((each) => each === name));
}

/** The program as far as a command line needs it that starts with `word`. */
function programFor(io: CliIo, word: string | undefined): Promise<Command> {
  if (word === "--version") return createProgram(io, []);
  const entry = entryOf(word);
  return createProgram(io, entry === undefined ? COMMANDS : [entry]);
}

/** For completion: the program with the command `name`, or else with the mere names of all commands. */
export async function outline(io: CliIo, name: string | undefined): Promise<Command> {
  const entry = entryOf(name);
  if (entry !== undefined) return createProgram(io, [entry]);
  const program = await createProgram(io, []);
  for (const each of COMMANDS.flatMap(([names]) => names.split(" "))) program.command(each);
  return program;
}

export async function createProgram(io: CliIo, entries = COMMANDS): Promise<Command> {
  const program = new Command("systole")
    .description("Keeps services alive on a set of machines.")
    .version(buildVersion());
  const commands = await Promise.all(entries.map((entry) => commandsOf(entry, io)));
  for (const command of commands.flat()) program.addCommand(command);
  program.commandsGroup("Help").helpCommand(true);

  program
    .addHelpText("after", aliasHelp([]))
    .addHelpText(
      "after",
      `\nExamples:\n  systole demo\n  systole status --watch\n  systole resource move web node2\n\n${exitCodesText()}`,
    );
  for (const name of ["resource", "node", "stonith"])
    commandAt(program, withoutAlias([name]))?.addHelpText("after", aliasHelp([name]));
  for (const command of withMembers(program)) offerForce(command);
  return program;
}

async function commandsOf(entry: Entry, io: CliIo): Promise<Command[]> {
  const [, define] = entry;
  return [await define(io)].flat().map((command) => command.helpGroup(headingOf(entry)));
}

/** A placeholder that forwards its arguments: the real command needs the scheduler, which is large. */
function lazySimulateCommand(io: CliIo): Command {
  return new Command("simulate")
    .description("simulate what the cluster would do with a CIB")
    .argument("[words...]")
    .usage("[options]")
    .allowUnknownOption()
    .helpOption(false)
    .action(async (_words: readonly string[], _options: object, proxy: Command) => {
      const { simulateCommand } = await import("./simulate/command.ts");
      const command = prepare(simulateCommand(io).name("systole simulate"), io);
      await command.parseAsync(proxy.args, { from: "user" });
    });
}

/** Makes a command write to `io` and throw instead of exiting. */
function prepare(command: Command, io: CliIo): Command {
  configureHelp(command, Math.min(io.columns, MAX_HELP_WIDTH));
  for (const each of withMembers(command)) {
    acceptWait(each);
    each.exitOverride();
    each.configureOutput({ writeOut: io.out, writeErr: () => {}, getOutHasColors: () => false });
  }
  return command;
}

/** Runs one command line, without node and the program name, and returns the exit code. */
export async function runCli(argv: readonly string[], io: CliIo): Promise<number> {
  const words = withoutAlias(argv);
  const program = prepare(await programFor(io, words[0]), io);
  const json = argv.includes("--json");
  try {
    await program.parseAsync([...words], { from: "user" });
    return EXIT.ok;
  } catch (error) {
    if (error instanceof CommanderError) {
      if (error.exitCode === 0) return EXIT.ok;
      const report = usageReport(error, argv, await createProgram(io));
      printFailure(io, json, report);
      return report.exitCode;
    }
    const report = reportOf(error);
    if (report === undefined) throw error;
    printFailure(io, json, report);
    return report.exitCode;
  }
}

function withMembers(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withMembers)];
}

function printFailure(io: CliIo, json: boolean, report: FailureReport): void {
  const { code, message, details, exitCode, review } = report;
  if (message === "") return;
  if (json) io.out(`${JSON.stringify({ ok: false, error: { code, message, details, exitCode }, review })}\n`);
  else io.err(`${[`systole: ${message}`, ...details.map((detail) => `  ${detail}`)].join("\n")}\n`);
}

/** Describes a usage error, with a suggestion. */
function usageReport(error: CommanderError, argv: readonly string[], program: Command): FailureReport {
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
    const member = command.commands.find((one) => one.name() === word);
    if (member === undefined) break;
    command = member;
    words.push(word);
  }
  return words.join(" ");
}
