// `systole simulate`, with the options of crm_simulate.

import { Command, Option } from "commander";
import { checkBoolean, parseOperation } from "../../client/simulate/simulation.ts";
import type { OperationSpec } from "../../formats/simulate/inject.ts";
import { SystoleError } from "../../os/errors.ts";
import { CommandExit } from "../failure.ts";
import type { CliIo } from "../io.ts";
import { runBatch } from "./batch.ts";
import { runSimulation, type SimulateCommandOptions } from "./handlers.ts";
import { runProfile } from "./profile.ts";

const HELP = `
An OPERATION is RESOURCE_OPERATION_INTERVALMS@NODE=RC, for example web_monitor_10000@n1=7 ("not running").
Options about nodes, tickets and operations may be repeated.

Examples:
  systole simulate --xml-file cib.xml --simulate
  systole simulate report.tar.gz --run
  systole cib query | systole simulate --xml-pipe --run --node-down n2
  systole simulate -x cib.xml -S --op-inject web_monitor_10000@n1=7 --op-fail web_start_0@n1=1
  systole simulate -x cib.xml --show-scores --show-utilization --quiet
  systole simulate --profile cib.xml --repeat 100

Exit codes: 0 done, 1 a file cannot be read, or the plan cannot be made or run to its end, 64 the command line is
wrong, 65 the data is not a CIB or has no such node, 73 a file cannot be written.`;

export function simulateCommand(io: CliIo): Command {
  const command = new Command("simulate")
    .description("show what the cluster would do: the state of a CIB, the plan for it, and the state after it")
    .argument("[cib]", "a CIB in XML, or an archive from systole report; the same as --xml-file")
    .addHelpText("after", HELP)
    .action(async (file: string | undefined, options: SimulateCommandOptions) => {
      throw new CommandExit(await dispatch(io, file === undefined ? options : { xmlFile: file, ...options }));
    });
  addSourceOptions(command);
  addShowOptions(command);
  addEventOptions(command);
  addFileOptions(command);
  return command;
}

function addSourceOptions(command: Command): void {
  command
    .optionsGroup("Input:")
    .option("-x, --xml-file <file>", "read this file (- for standard input)")
    .option("-p, --xml-pipe", "read standard input")
    .addOption(new Option("-L, --live-check", "read the running cluster").hideHelp())
    .addOption(new Option("-j, --pending", "show pending operations (the default)").hideHelp())
    .optionsGroup("Actions (by default, show the state):")
    .option("-R, --run", "compute the plan")
    .option("-S, --simulate", "compute the plan and simulate its successful execution")
    .option("-X, --in-place", "like --simulate, and write the resulting CIB back to the file")
    .option("-P, --profile <path>", "time the planning of a CIB, or of all .xml files in a directory")
    .option("-N, --repeat <n>", "the number of times to plan each file of --profile", parseRepeat, 1)
    .option("--batch <folder>", "simulate all cases in a directory with an index.json")
    .option("--out-dir <folder>", "where --batch writes")
    .option("--family <name>", "only that family of --batch");
}

function addShowOptions(command: Command): void {
  command
    .optionsGroup("What to show:")
    .option("-A, --show-attrs", "show node attributes")
    .option("-c, --show-failcounts", "show fail counts and failed operations")
    .option("-s, --show-scores", "show the score of each resource on each node")
    .option("-U, --show-utilization", "show the capacity of nodes and the utilization of resources")
    .option("-Q, --quiet", "show scores and utilization, when asked for, and nothing else")
    .option("--json", "print the plan and all that was asked for as JSON");
}

function addEventOptions(command: Command): void {
  const names = (flags: string, text: string) => command.option(flags, text, collect);
  const operations = (flags: string, text: string) => command.option(flags, text, collectOperation);
  command.optionsGroup("Simulated events:").option("-t, --set-datetime <date>", "use this date and time (ISO 8601)");
  names("-u, --node-up <node>", "bring the node online; a node that is not configured is added");
  names("-d, --node-down <node>", "take the node offline");
  names("-f, --node-fail <node>", "fail the node");
  operations("-i, --op-inject <operation>", "inject this operation result before the plan is computed");
  operations("-F, --op-fail <operation>", "inject this operation result while the plan is executed");
  command
    .option("-q, --quorum <bool>", "set the quorum state; needs another of these events", parseYes("--quorum"))
    .option("-w, --watchdog <bool>", "set whether a watchdog is active", parseYes("--watchdog"));
  names("-g, --ticket-grant <ticket>", "grant the ticket");
  names("-r, --ticket-revoke <ticket>", "revoke the ticket");
  names("-b, --ticket-standby <ticket>", "put the ticket in standby");
  names("-e, --ticket-activate <ticket>", "activate the ticket");
}

function addFileOptions(command: Command): void {
  command
    .optionsGroup("What to write:")
    .option("-I, --save-input <file>", "write the CIB with the simulated events, before the plan is run")
    .option("-O, --save-output <file>", "write the CIB after the plan was run")
    .option("-G, --save-graph <file>", "write the transition graph")
    .option("-D, --save-dotfile <file>", "write the transition graph for Graphviz")
    .option("-a, --all-actions", "include blocked actions in the Graphviz file");
  command.optionsGroup("Help:");
}

const collect = (value: string, list: readonly string[] = []): readonly string[] => [...list, value];

const collectOperation = (text: string, list: readonly OperationSpec[] = []) => [...list, parseOperation(text)];

const parseYes = (option: string) => (text: string) => checkBoolean(option, text);

/** More passes would take days even for the smallest CIB. */
const MAX_REPEAT = 1_000_000;

function parseRepeat(text: string): number {
  const count = Number(text);
  if (/^\d+$/.test(text) && count <= MAX_REPEAT) return count;
  throw usage(`--repeat needs a whole number up to ${MAX_REPEAT}, not "${text}".`);
}

function usage(text: string): SystoleError {
  return new SystoleError("usage", text);
}

async function dispatch(io: CliIo, options: SimulateCommandOptions): Promise<number> {
  const { batch, profile } = options;
  if (batch !== undefined) {
    if (options.outDir === undefined) throw usage("--batch needs --out-dir DIRECTORY to write to.");
    return runBatch(io, batch, options.outDir, options.family);
  }
  if (profile !== undefined) return await runProfile(io, profile, options);
  if (options.liveCheck) {
    throw usage(
      'The running cluster is not read from here. Pipe its CIB in: "systole cib query | systole simulate --xml-pipe".',
    );
  }
  const source = options.xmlPipe ? "-" : options.xmlFile;
  if (source === undefined)
    throw usage("No CIB was named. Name one with --xml-file FILE, or pipe it in with --xml-pipe.");
  if (source === "-" && options.inPlace) {
    throw usage(
      "--in-place writes back to the file that was read, so it cannot use standard input. Name it with --xml-file.",
    );
  }
  return await runSimulation(io, source, options);
}
