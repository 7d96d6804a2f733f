// crm_mon: shows the status of the cluster.

import { simpleStatus } from "../../formats/status/summary.ts";
import { element } from "../../kernel/cib/element.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import type { ToolContext } from "../context.ts";
import { ToolError, toToolError } from "../exit-codes.ts";
import { isOnce, isXml, type MonOptions, OPTIONS, type Selection, selectionOf, UNSUPPORTED } from "../mon/options.ts";
import { reportElements, reportText } from "../mon/report.ts";
import { liveSnapshot, readSnapshot, type Snapshot } from "../mon/snapshot.ts";
import { indentedXml } from "../output.ts";
import { defineTool, PACEMAKER_VERSION } from "../tool.ts";

const DEFAULT_INTERVAL = "5s";
const NAGIOS_CRITICAL = 2;

export const tool = defineTool({
  summary: "Shows the status of the cluster, or of the CIB in the file that CIB_file names.",
  options: OPTIONS,
  unsupported: UNSUPPORTED,
  supportsXml: (options) => !options.has("as-xml", "simple-status"),
  placement: (options) => (isOnce(options) ? "node-if-small" : "process"),
  async run(options, context) {
    const selection = selectionOf(options);
    if (options.has("simple-status")) return printSimple(context);
    if (context.cib.isLive && !isOnce(options)) return printContinuously(options, selection, context);
    context.print(format(await connect(context), options, selection));
    return "ok";
  },
});

async function printContinuously(options: MonOptions, selection: Selection, context: ToolContext): Promise<never> {
  const intervalMs = parseIntervalMs(options.get("interval") ?? DEFAULT_INTERVAL);
  if (intervalMs === 0) throw new ToolError("usage", "--interval must be a positive duration, such as 5s.");
  const { follow } = await import("../mon/follow.ts");
  return follow(context, {
    intervalMs,
    redraws: process.stdout.isTTY && !options.has("disable-ncurses", "output-as"),
    isQuiet: options.has("quiet"),
    format: (report) => reportText(liveSnapshot(report, context), options, selection),
  });
}

/** Reads the status. A failure begins with the phrase that monitoring scripts match. */
async function connect(context: ToolContext): Promise<Snapshot> {
  return readSnapshot(context).catch((error: unknown) => {
    const { exit, message } = toToolError(error);
    throw new ToolError(exit, context.cib.isLive ? `Connection to cluster failed: ${message}` : message);
  });
}

function format(snapshot: Snapshot, options: MonOptions, selection: Selection): string {
  if (!isXml(options)) return reportText(snapshot, options, selection);
  const sections = reportElements(snapshot, options, selection);
  const roots = options.has("as-xml") ? [element("crm_mon", { version: PACEMAKER_VERSION }, sections)] : sections;
  return roots.map(indentedXml).join("");
}

async function printSimple(context: ToolContext): Promise<number> {
  try {
    context.print(`${simpleStatus((await connect(context)).cluster)}\n`);
    // The exit code is 0 even for CLUSTER WARN, as in Pacemaker 2.1.5.
    return 0;
  } catch (error) {
    context.printError(`crm_mon: CLUSTER CRIT: ${toToolError(error).message}\n`);
    return NAGIOS_CRITICAL;
  }
}
