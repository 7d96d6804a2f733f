// Assembles the `systole` command tree, runs it and reports failures. Commands import their handlers lazily, so that
// `systole status` starts quickly.

import { Command, CommanderError } from "commander";
import { SYSTOLE_VERSION } from "../kernel/release.ts";
import { EXIT } from "../os/errors.ts";
import { agentCommand } from "./agent/command.ts";
import { aliasHelp, withoutAlias } from "./aliases.ts";
import { alertCommand } from "./commands/alert/command.ts";
import { arbiterCommand } from "./commands/arbiter/command.ts";
import { cibCommand } from "./commands/cib/command.ts";
import { clusterCommand } from "./commands/cluster/command.ts";
import { conformCommand } from "./commands/conform/command.ts";
import { constraintCommand } from "./commands/constraint/command.ts";
import { devCommand } from "./commands/dev/command.ts";
import { doctorCommand } from "./commands/doctor/command.ts";
import { eventsCommand } from "./commands/events/command.ts";
import { exportCommand } from "./commands/export/command.ts";
import { deviceCommand } from "./commands/fence-device/command.ts";
import { fencingCommand } from "./commands/fencing/command.ts";
import { backupCommands, keyCommand, nodeCommand } from "./commands/files.ts";
import { memberCommand } from "./commands/member/command.ts";
import { attributeCommand, fenceCommand, nodeCommands } from "./commands/node/command.ts";
import { defaultsCommand, propertyCommand } from "./commands/options/command.ts";
import { pluginCommand } from "./commands/plugin/command.ts";
import { newCommand, vendorCommand } from "./commands/project.ts";
import { quorumCommand } from "./commands/quorum/command.ts";
import { resourceCommand } from "./commands/resource/command.ts";
import { statusCommand } from "./commands/status/command.ts";
import { tagCommand } from "./commands/tag/command.ts";
import { ticketCommand } from "./commands/ticket/command.ts";
import { completionCommand } from "./completion/command.ts";
import { configCommand } from "./config/command.ts";
import { demoCommand } from "./demo/command.ts";
import { docsCommand } from "./docs/command.ts";
import { explainCommand } from "./explain/command.ts";
import { exitCodesText, type FailureReport, reportOf } from "./failure.ts";
import { importCommand } from "./import/command.ts";
import type { CliIo } from "./io.ts";
import { acceptWait, configureHelp, offerForce } from "./options.ts";
import { reportCommand } from "./report/command.ts";
import { commandAt, suggestCommand } from "./suggestions.ts";

const MAX_HELP_WIDTH = 110;

export function createProgram(io: CliIo): Command {
  const program = new Command("systole")
    .description("Keeps services alive on a set of machines.")
    .version(SYSTOLE_VERSION)
    .addCommand(statusCommand(io))
    .addCommand(quorumCommand(io))
    .addCommand(eventsCommand(io))
    .addCommand(doctorCommand(io))
    .addCommand(reportCommand(io))
    .addCommand(clusterCommand(io))
    .addCommand(resourceCommand(io));
  for (const command of nodeCommands(io)) program.addCommand(command);
  program
    .addCommand(memberCommand(io))
    .addCommand(attributeCommand(io))
    .addCommand(propertyCommand(io))
    .addCommand(defaultsCommand(io))
    .addCommand(constraintCommand(io))
    .addCommand(tagCommand(io))
    .addCommand(ticketCommand(io))
    .addCommand(alertCommand(io))
    .addCommand(fenceCommand(io))
    .addCommand(deviceCommand(io))
    .addCommand(fencingCommand(io))
    .addCommand(cibCommand(io))
    .addCommand(configCommand(io))
    .addCommand(lazySimulateCommand(io))
    .addCommand(explainCommand(io))
    .addCommand(pluginCommand(io))
    .addCommand(nodeCommand(io))
    .addCommand(arbiterCommand(io))
    .addCommand(keyCommand(io));
  for (const command of backupCommands(io)) program.addCommand(command);
  program
    .addCommand(newCommand(io))
    .addCommand(vendorCommand(io))
    .addCommand(agentCommand(io))
    .addCommand(conformCommand(io))
    .addCommand(devCommand(io))
    .addCommand(docsCommand(io))
    .addCommand(importCommand(io))
    .addCommand(exportCommand(io))
    .addCommand(demoCommand())
    .addCommand(completionCommand(io, () => program))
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

/** A placeholder that forwards its arguments: the real command needs the scheduler, which is large. */
function lazySimulateCommand(io: CliIo): Command {
  return new Command("simulate")
    .description("show what the cluster would do with a CIB; needs no running node")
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
  const program = prepare(createProgram(io), io);
  const json = argv.includes("--json");
  try {
    await program.parseAsync([...withoutAlias(argv)], { from: "user" });
    return Number(process.exitCode ?? EXIT.ok);
  } catch (error) {
    if (error instanceof CommanderError) {
      if (error.exitCode === 0) return EXIT.ok;
      const report = usageReport(error, argv, program);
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
  const { code, message, details, exitCode } = report;
  if (message === "") return;
  if (json) io.out(`${JSON.stringify({ ok: false, error: { code, message, details, exitCode } })}\n`);
  else io.err(`${[`systole: ${message}`, ...details.map((detail) => `  ${detail}`)].join("\n")}\n`);
}

/** Describes a usage error, with a suggestion. */
function usageReport(error: CommanderError, argv: readonly string[], program: Command): FailureReport {
  const helpOf = innermostCommand(withoutAlias(argv), program);
  const next = `"${helpOf} --help" says how it is used.`;
  const common = { code: "usage", exitCode: EXIT.usage, details: [] } as const;
  if (error.code === "commander.help") {
    const what = helpOf === "systole" ? "What shall be done" : `What shall "${helpOf}" do`;
    return { ...common, message: `${what}? ${next}` };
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
