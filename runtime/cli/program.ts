// Assembles the `systole` command tree, runs it and reports failures. Only the command that is called is loaded, and
// its handlers only when they run: see docs/internals/optimisations.md.

import { Command, CommanderError } from "commander";
import { asLines } from "../model/one-line.ts";
import { EXIT } from "../os/errors.ts";
import { buildVersion } from "../os/version.ts";
import { aliasHelp, withoutAlias } from "./aliases.ts";
import { type AnyDefinition, commandAt, Definition, withMembers } from "./definition.ts";
import { exitCodesText, type FailureReport, reportData, reportOf } from "./failure.ts";
import type { CliIo } from "./io.ts";
import { acceptCommonFlags, offerForce, refuseHost } from "./options.ts";

const MAX_HELP_WIDTH = 110;

/** The names of top-level commands, separated by spaces, and the loader of their definitions. */
type Entry = readonly [names: string, load: () => Promise<AnyDefinition | AnyDefinition[]>];

/** The top-level commands under the headings of the help, in the help's order. */
const GROUPS: Readonly<Record<string, readonly Entry[]>> = {
  "Daily operation": [
    ["status", async () => (await import("./commands/status/command.ts")).statusCommand],
    ["resource", async () => (await import("./commands/resource/command.ts")).resourceCommand],
    ["standby online maintenance stop", async () => (await import("./commands/node/command.ts")).nodeCommands],
    ["patch", async () => (await import("./commands/patch/command.ts")).patchCommand],
    ["events", async () => (await import("./commands/events/command.ts")).eventsCommand],
    ["web", async () => (await import("./commands/web/command.ts")).webCommand],
  ],
  Diagnosis: [
    ["doctor", async () => (await import("./commands/doctor/command.ts")).doctorCommand],
    ["incident", async () => (await import("./commands/incident/command.ts")).incidentCommand],
    ["availability", async () => (await import("./commands/incident/command.ts")).availabilityCommand],
    ["quorum", async () => (await import("./commands/quorum/command.ts")).quorumCommand],
    ["explain", async () => (await import("./explain/command.ts")).explainCommand],
    ["what-if", async () => (await import("./commands/what-if/command.ts")).whatIfCommand],
    ["drill", async () => (await import("./commands/drill/command.ts")).drillCommand],
    ["compare", async () => (await import("./commands/compare/command.ts")).compareCommand],
    ["log-level", async () => (await import("./commands/log-level/command.ts")).logLevelCommand],
    ["simulate", async () => new Definition(lazySimulateCommand).harmless()],
    ["report", async () => (await import("./report/command.ts")).reportCommand],
  ],
  Configuration: [
    ["constraint", async () => (await import("./commands/constraint/command.ts")).constraintCommand],
    ["tag", async () => (await import("./commands/tag/command.ts")).tagCommand],
    ["attribute", async () => (await import("./commands/node/command.ts")).attributeCommand],
    ["property", async () => (await import("./commands/options/command.ts")).propertyCommand],
    ["defaults", async () => (await import("./commands/options/command.ts")).defaultsCommand],
    ["alert", async () => (await import("./commands/alert/command.ts")).alertCommand],
    ["ticket", async () => (await import("./commands/ticket/command.ts")).ticketCommand],
    ["file", async () => (await import("./commands/file/command.ts")).fileCommand],
    ["secret", async () => (await import("./commands/secret/command.ts")).secretCommand],
    ["acl", async () => (await import("./commands/acl/command.ts")).aclCommand],
    ["cib", async () => (await import("./commands/cib/command.ts")).cibCommand],
    ["config", async () => (await import("./config/command.ts")).configCommand],
    ["plugin", async () => (await import("./commands/plugin/command.ts")).pluginCommand],
  ],
  Fencing: [
    ["fence-device", async () => (await import("./commands/fence-device/command.ts")).deviceCommand],
    ["fencing", async () => (await import("./commands/fencing/command.ts")).fencingCommand],
    ["fence", async () => (await import("./commands/node/command.ts")).fenceCommand],
  ],
  "Clusters and nodes": [
    ["demo", async () => new Definition((await import("./demo/command.ts")).demoCommand)],
    ["cluster", async () => (await import("./commands/cluster/command.ts")).clusterCommand],
    ["member", async () => (await import("./commands/member/command.ts")).memberCommand],
    ["remote", async () => (await import("./commands/remote/command.ts")).remoteCommand],
    ["key", async () => (await import("./commands/files.ts")).keyCommand],
    ["backup restore", async () => (await import("./commands/files.ts")).backupCommands],
    ["node", async () => (await import("./commands/files.ts")).nodeCommand],
    ["relay", async () => (await import("./commands/relay/command.ts")).relayCommand],
    ["upgrade", async () => (await import("./commands/upgrade/command.ts")).upgradeCommand],
    ["arbiter", async () => (await import("./commands/arbiter/command.ts")).arbiterCommand],
  ],
  Migration: [
    ["migrate", async () => (await import("./commands/migrate/command.ts")).migrateCommand],
    ["import", async () => (await import("./commands/import/command.ts")).importCommand],
    ["export", async () => (await import("./commands/export/command.ts")).exportCommand],
  ],
  "Plugin development": [
    ["new", async () => (await import("./commands/project.ts")).newCommand],
    ["agent", async () => (await import("./commands/agent/command.ts")).agentCommand],
    ["conform", async () => (await import("./commands/conform/command.ts")).conformCommand],
    ["dev", async () => (await import("./commands/dev/command.ts")).devCommand],
    ["docs", async () => (await import("./commands/docs/command.ts")).docsCommand],
    ["vendor", async () => (await import("./commands/project.ts")).vendorCommand],
  ],
  Help: [["completion", async () => (await import("./completion/command.ts")).completionCommand(outline)]],
};

const COMMANDS = Object.values(GROUPS).flat();

/**
 * The help's heading for an entry. The first heading is preceded by "Commands:", because scripts look for the commands
 * from there up to the next heading that ends with a colon.
 */
function headingOf(entry: Entry): string {
  const groups = Object.entries(GROUPS);
  const [heading] = groups.find(([, entries]) => entries.includes(entry)) ?? [];
  return heading === groups[0]?.[0] ? `Commands:\n\n${heading}` : `${heading}`;
}

function entryOf(name: string | undefined): Entry | undefined {
  return COMMANDS.find(([names]) => names.split(" ").some((each) => each === name));
}

/** Builds the program with only the command `word`. If `word` is unknown, all commands are loaded. */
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
  const [, load] = entry;
  return [await load()].flat().map((definition) => definition.build(io).helpGroup(headingOf(entry)));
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
  const helpWidth = Math.min(io.columns, MAX_HELP_WIDTH);
  for (const each of withMembers(command)) {
    each.configureHelp({ helpWidth, sortSubcommands: false, showGlobalOptions: false });
    acceptCommonFlags(each);
    refuseHost(each);
    each.exitOverride();
    each.configureOutput({ writeOut: io.out, writeErr: () => {}, getOutHasColors: () => false });
  }
  return command;
}

/** Runs one command line, without node and the program name, and returns the exit code. */
export async function runCli(argv: readonly string[], io: CliIo): Promise<number> {
  // Commander's help command reads only one word, so `help resource move` becomes `resource move --help`.
  const isNestedHelp = argv[0] === "help" && argv.length > 2;
  const words = withoutAlias(isNestedHelp ? [...argv.slice(1), "--help"] : argv);
  const program = prepare(await programFor(io, words[0]), io);
  // What follows "--" belongs to another program.
  const json = argv.find((word) => word === "--json" || word === "--") === "--json";
  try {
    await program.parseAsync([...words], { from: "user" });
    return EXIT.ok;
  } catch (error) {
    if (error instanceof CommanderError) {
      if (error.exitCode === 0) return EXIT.ok;
      const { usageReport } = await import("./suggestions.ts");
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

function printFailure(io: CliIo, json: boolean, report: FailureReport): void {
  const { message, details } = report;
  if (message === "") return;
  if (json) io.out(`${JSON.stringify({ ok: false, ...reportData(report) })}\n`);
  else io.err(`systole: ${message}\n${asLines(details.map((detail) => `  ${detail}`))}`);
}
