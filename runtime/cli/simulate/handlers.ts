// Implements `systole simulate` for one CIB: reads it, simulates, prints, and writes the requested files.

import { accessSync, constants, realpathSync, statSync, writeFileSync } from "node:fs";
import { isScore } from "../../compat/simulate/assignment-text.ts";
import { hasInjections, type Injections, type OperationSpec, unknownNodes } from "../../compat/simulate/inject.ts";
import { type Simulation, simulate, textOf } from "../../compat/simulate/report.ts";
import { formatXml } from "../../compat/xml.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { didYouMean } from "../../model/nearest.ts";
import { parseInstant } from "../../model/values/iso8601.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { EXIT, type ExitCode, errorText, invalidData, SystoleError } from "../../os/errors.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { readCibDocument } from "../cib-file.ts";
import type { CliIo } from "../io.ts";
import { inspectCib, problemLines } from "./inspect.ts";

export interface SimulateCommandOptions {
  readonly xmlFile?: string;
  readonly xmlPipe?: true;
  readonly liveCheck?: true;
  readonly run?: true;
  readonly simulate?: true;
  readonly inPlace?: true;
  readonly showAttrs?: true;
  readonly showFailcounts?: true;
  readonly showScores?: true;
  readonly showUtilization?: true;
  readonly quiet?: true;
  readonly json?: true;
  readonly setDatetime?: string;
  readonly nodeUp?: readonly string[];
  readonly nodeDown?: readonly string[];
  readonly nodeFail?: readonly string[];
  readonly opInject?: readonly OperationSpec[];
  readonly opFail?: readonly OperationSpec[];
  readonly quorum?: string;
  readonly watchdog?: string;
  readonly ticketGrant?: readonly string[];
  readonly ticketRevoke?: readonly string[];
  readonly ticketStandby?: readonly string[];
  readonly ticketActivate?: readonly string[];
  readonly saveInput?: string;
  readonly saveOutput?: string;
  readonly saveGraph?: string;
  readonly saveDotfile?: string;
  readonly allActions?: true;
  readonly profile?: string;
  readonly repeat: number;
  readonly batch?: string;
  readonly outDir?: string;
  readonly family?: string;
}

/** Returns the exit code. */
export async function runSimulation(io: CliIo, source: string, options: SimulateCommandOptions): Promise<ExitCode> {
  const { cib, text } = await readCibDocument(io, source);
  const found = inspectCib(cib, source === "-" ? "The standard input" : source);
  if (options.setDatetime !== undefined) parseDate(options.setDatetime);
  const injections = injectionsOf(options);
  refuseUnknownNodes(cib, injections);
  const run = options.simulate === true || options.inPlace === true || options.opFail !== undefined;
  const { showScores = false, showUtilization = false, saveGraph, saveDotfile, json = false } = options;
  const wantsPlan = options.run === true || showScores || showUtilization || json;
  const result = simulate(cib, {
    text,
    injections,
    run,
    md5Hex,
    showScores,
    showUtilization,
    clockEpochSeconds: Math.floor(Date.now() / 1000),
    timeZone: localZone,
    ...given({ date: options.setDatetime }),
    plan: wantsPlan || saveGraph !== undefined || saveDotfile !== undefined,
    failures: options.opFail ?? [],
    details: { attributes: options.showAttrs === true, failCounts: options.showFailcounts === true },
    quiet: options.quiet === true,
  });
  io.err(textOf(result.lines, "err"));
  const problems = [...found, ...(result.schedule?.problems ?? [])];
  for (const line of problemLines(problems)) io.err(`${line}\n`);
  if (json) io.out(`${JSON.stringify({ ...asData(result, options), problems }, undefined, 2)}\n`);
  else io.out(textOf(result.lines, "out"));
  warnOfIneffectiveOptions(io, options, injections, result);
  saveFiles(source, options, result);
  return result.run?.complete === false ? EXIT.failed : EXIT.ok;
}

/** Parses a date to epoch seconds. */
export function parseDate(date: string): number {
  const moment = parseInstant(date, localZone);
  if (moment !== undefined) return moment;
  const message = `"${date}" is not a date. Write it like 2026-11-22 08:00:00Z.`;
  throw new SystoleError("usage", message);
}

function injectionsOf(options: SimulateCommandOptions): Injections {
  return {
    ...given({ quorum: options.quorum, watchdog: options.watchdog }),
    nodesUp: options.nodeUp ?? [],
    nodesDown: options.nodeDown ?? [],
    nodesFailed: options.nodeFail ?? [],
    ticketsGranted: options.ticketGrant ?? [],
    ticketsRevoked: options.ticketRevoke ?? [],
    ticketsStandby: options.ticketStandby ?? [],
    ticketsActivated: options.ticketActivate ?? [],
    operations: options.opInject ?? [],
  };
}

function refuseUnknownNodes(cib: Element, injections: Injections): void {
  const [name] = unknownNodes(cib, injections);
  if (name === undefined) return;
  const known = nodeNames(cib);
  const remedy = "Name a node of the CIB, or add this one with --node-up.";
  const message = `There is no node "${name}" in this CIB, so nothing can happen to it.${didYouMean(name, known)} ${remedy}`;
  throw invalidData("unknown-node", message);
}

function nodeNames(element: Element): string[] {
  const own = element.name === "node" ? element.attributes["uname"] : undefined;
  return [...(own === undefined ? [] : [own]), ...element.children.flatMap(nodeNames)];
}

/** Warns of options that had no effect. */
function warnOfIneffectiveOptions(
  io: CliIo,
  options: SimulateCommandOptions,
  injections: Injections,
  result: Simulation,
): void {
  if (options.quorum !== undefined && !hasInjections(injections)) {
    io.err(
      "--quorum alone has no effect, as in crm_simulate, so the CIB's own value was used. Give it together with another event, for instance --node-up of a node that is online.\n",
    );
  }
  for (const { text } of result.run?.unmet ?? []) {
    io.err(
      `The plan has no operation that --op-fail ${text} means, so nothing failed for it. See what it runs above.\n`,
    );
  }
}

function asData(result: Simulation, options: SimulateCommandOptions): object {
  const { assignment = [], ...plan } = result.schedule ?? {};
  return {
    ...plan,
    ...(options.showScores ? { scores: assignment.filter(isScore) } : {}),
    ...(options.showUtilization ? { utilization: assignment.filter((line) => !isScore(line)) } : {}),
    ...(result.modifications.length === 0 ? {} : { modifications: result.modifications }),
    ...result.details,
    ...(result.run === undefined
      ? {}
      : { run: { lines: result.run.lines, complete: result.run.complete, ...result.detailsAfter } }),
  };
}

function saveFiles(source: string, options: SimulateCommandOptions, result: Simulation): void {
  const { saveInput, saveOutput, saveGraph, saveDotfile } = options;
  const xml = (cib: Element) => formatXml(cib, { indent: "  " });
  if (saveInput !== undefined) writeText(saveInput, xml(result.input));
  if (saveGraph !== undefined) writeText(saveGraph, result.graphXml());
  if (saveDotfile !== undefined) writeText(saveDotfile, result.dot(options.allActions === true));
  if (saveOutput !== undefined) writeText(saveOutput, xml(result.after));
  if (options.inPlace) writeText(source, xml(result.after));
}

/** Replaces a regular file atomically. A terminal or pipe is written directly. */
function replaceFile(file: string, text: string): void {
  const known = statSync(file, { throwIfNoEntry: false });
  if (known === undefined || !known.isFile()) writeFileSync(file, text);
  else {
    accessSync(file, constants.W_OK);
    writeFileAtomic(realpathSync(file), text, { mode: known.mode, concurrent: true });
  }
}

function writeText(file: string, text: string): void {
  try {
    replaceFile(file, text);
  } catch (error) {
    const message = `${file} cannot be written (${errorText(error)}). Choose a place that this user may write to.`;
    throw new SystoleError("file-unwritable", message);
  }
}
