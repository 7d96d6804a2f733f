// crm_simulate: the scheduler's plan for a CIB, with simulated events.

import { problemLines } from "../../client/simulate/inspect.ts";
import {
  checkBoolean,
  parseOperation,
  type SimulatedDocument,
  type SimulationOptions,
  simulateDocument,
} from "../../client/simulate/simulation.ts";
import { assignmentText } from "../../formats/simulate/assignment-text.ts";
import type { OutputLine } from "../../formats/simulate/report.ts";
import { formatScore } from "../../model/values/score.ts";
import { SystoleError } from "../../os/errors.ts";
import { parseDocument } from "../cib-store.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { defineTool, type ParsedOptions } from "../tool.ts";

const OPTIONS = {
  "live-check": { aliases: "L", help: "Read the running cluster, or what CIB_shadow or CIB_file names (the default)" },
  "xml-file": { aliases: "x", value: "FILE", help: "Read this file; - is the standard input" },
  "xml-pipe": { aliases: "p", help: "Read the standard input" },
  run: { aliases: "R", help: "Show the plan" },
  simulate: { aliases: "S", help: "Also simulate its execution, and show the resulting status" },
  "in-place": { aliases: "X", help: "Like --simulate, and write the result back to the file" },
  "show-attrs": { aliases: "A", help: "Show node attributes" },
  "show-failcounts": { aliases: "c", help: "Show fail counts and failed operations" },
  "show-scores": { aliases: "s", help: "Show the score of each resource on each node" },
  "show-utilization": { aliases: "U", help: "Show capacities and their use" },
  pending: { aliases: "j", help: "Show pending operations (the default)" },
  quiet: { aliases: "Q", help: "Show only scores and utilization" },
  "set-datetime": { aliases: "t", value: "DATE", help: "Simulate this time (ISO 8601)" },
  "node-up": { aliases: "u", value: "NODE", help: "Simulate that the node is online" },
  "node-down": { aliases: "d", value: "NODE", help: "Simulate that the node has left" },
  "node-fail": { aliases: "f", value: "NODE", help: "Simulate that the node has failed" },
  "op-inject": { aliases: "i", value: "OPERATION", help: "Simulate a result before the plan: web_monitor_10000@n1=7" },
  "op-fail": { aliases: "F", value: "OPERATION", help: "Simulate a result during the plan: web_start_0@n1=1" },
  quorum: { aliases: "q", value: "BOOLEAN", help: "Simulate that there is quorum, or none" },
  watchdog: { aliases: "w", value: "BOOLEAN", help: "Simulate that there is a watchdog, or none" },
  "ticket-grant": { aliases: "g", value: "TICKET", help: "Simulate that the ticket is granted" },
  "ticket-revoke": { aliases: "r", value: "TICKET", help: "Simulate that the ticket is revoked" },
  "ticket-standby": { aliases: "b", value: "TICKET", help: "Simulate that the ticket is in standby" },
  "ticket-activate": { aliases: "e", value: "TICKET", help: "Simulate that the ticket is active" },
  "save-input": { aliases: "I", value: "FILE", help: "Write the CIB with the simulated events" },
  "save-output": { aliases: "O", value: "FILE", help: "Write the resulting CIB" },
  "save-graph": { aliases: "G", value: "FILE", help: "Write the transition graph as XML" },
  "save-dotfile": { aliases: "D", value: "FILE", help: "Write the transition graph for Graphviz" },
  "all-actions": { aliases: "a", help: "Include optional actions in the file for Graphviz" },
} as const;

type Given = ParsedOptions<typeof OPTIONS>;

export const tool = defineTool({
  summary: "Shows what the cluster would do, for the running cluster or a file. It never changes the cluster.",
  options: OPTIONS,
  unsupported: { "--profile -P --repeat -N": 'Use "systole simulate --profile".' },
  run: async (options, context) => {
    const { result, problems, warnings, files } = simulate(await readDocument(options, context), options);
    for (const line of result.lines) {
      if (line.stream === "out") context.print(`${inEmulatedForm(line)}\n`);
      else context.printError(`${line.text}\n`);
    }
    const shown = problems.filter(({ severity }) => severity === "error" || options.has("verbose"));
    for (const line of [...problemLines(shown), ...warnings]) context.printError(`${line}\n`);
    for (const { path, text } of files) context.process().writeFile(path, text);
    return result.run?.complete === false ? "error" : "ok";
  },
});

/**
 * Prints promotion scores and capacities as Pacemaker 2.1 does, without bullets, because scripts cut them by column.
 */
function inEmulatedForm({ text, assignment }: OutputLine): string {
  if (assignment?.step === "promotion")
    return `${assignment.resource} promotion score on ${assignment.node}: ${formatScore(assignment.score)}`;
  return assignment?.step === "original" || assignment?.step === "remaining" ? assignmentText(assignment) : text;
}

async function readDocument(options: Given, context: ToolContext): Promise<SimulatedDocument> {
  const { cibFile, readFile } = context.process();
  const sources = { "live-check": undefined, "xml-file": options.get("xml-file"), "xml-pipe": "-" };
  const source = sources[options.last("live-check", "xml-file", "xml-pipe") ?? "live-check"];
  if (options.has("in-place") && (source ?? cibFile ?? "-") === "-")
    throw new ToolError("usage", "--in-place needs a file. Name it with --xml-file, CIB_file or CIB_shadow.");
  if (source === undefined) return { cib: await context.cib.read(), source: cibFile ?? "The CIB" };
  return { cib: parseDocument(await readFile(source), source), source };
}

function simulate(document: SimulatedDocument, options: Given) {
  try {
    return simulateDocument(document, simulationOptions(options));
  } catch (error) {
    if (error instanceof SystoleError && error.code === "usage") throw new ToolError("usage", error.message);
    throw error;
  }
}

function simulationOptions(options: Given): SimulationOptions {
  const boolean = (name: "quorum" | "watchdog") =>
    options
      .all(name)
      .map((text) => checkBoolean(`--${name}`, text))
      .at(-1);

  return {
    run: options.has("run"),
    simulate: options.has("simulate"),
    inPlace: options.has("in-place"),
    showAttrs: options.has("show-attrs"),
    showFailcounts: options.has("show-failcounts"),
    showScores: options.has("show-scores"),
    showUtilization: options.has("show-utilization"),
    quiet: options.has("quiet"),
    allActions: options.has("all-actions"),
    setDatetime: options.get("set-datetime"),
    quorum: boolean("quorum"),
    watchdog: boolean("watchdog"),
    nodeUp: options.all("node-up"),
    nodeDown: options.all("node-down"),
    nodeFail: options.all("node-fail"),
    ticketGrant: options.all("ticket-grant"),
    ticketRevoke: options.all("ticket-revoke"),
    ticketStandby: options.all("ticket-standby"),
    ticketActivate: options.all("ticket-activate"),
    opInject: options.all("op-inject").map(parseOperation),
    opFail: options.all("op-fail").map(parseOperation),
    saveInput: options.get("save-input"),
    saveOutput: options.get("save-output"),
    saveGraph: options.get("save-graph"),
    saveDotfile: options.get("save-dotfile"),
  };
}
