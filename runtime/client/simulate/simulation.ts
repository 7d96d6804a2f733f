// Simulates one CIB for `systole simulate` and crm_simulate: validates it and the options, and returns what to print
// and to save.

import {
  hasInjections,
  type Injections,
  type OperationSpec,
  parseOperationSpec,
  unknownNodes,
} from "../../formats/simulate/inject.ts";
import { type Simulation, simulate } from "../../formats/simulate/report.ts";
import { formatXml } from "../../formats/xml.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { subtree } from "../../model/cib/elements.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { commandLine } from "../../model/command-line.ts";
import { didYouMean } from "../../model/nearest.ts";
import { parseInstant } from "../../model/values/iso8601.ts";
import { parseBoolean } from "../../model/values/text.ts";
import { invalidData, SystoleError } from "../../os/errors.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { inspectCib, type SimulationProblem } from "./inspect.ts";

/** Named after the options of crm_simulate. */
export interface SimulationOptions {
  readonly run?: boolean | undefined;
  readonly simulate?: boolean | undefined;
  readonly inPlace?: boolean | undefined;
  readonly showAttrs?: boolean | undefined;
  readonly showFailcounts?: boolean | undefined;
  readonly showScores?: boolean | undefined;
  readonly showUtilization?: boolean | undefined;
  readonly quiet?: boolean | undefined;
  readonly allActions?: boolean | undefined;
  readonly setDatetime?: string | undefined;
  readonly quorum?: string | undefined;
  readonly watchdog?: string | undefined;
  readonly nodeUp?: readonly string[] | undefined;
  readonly nodeDown?: readonly string[] | undefined;
  readonly nodeFail?: readonly string[] | undefined;
  readonly ticketGrant?: readonly string[] | undefined;
  readonly ticketRevoke?: readonly string[] | undefined;
  readonly ticketStandby?: readonly string[] | undefined;
  readonly ticketActivate?: readonly string[] | undefined;
  readonly opInject?: readonly OperationSpec[] | undefined;
  readonly opFail?: readonly OperationSpec[] | undefined;
  readonly saveInput?: string | undefined;
  readonly saveOutput?: string | undefined;
  readonly saveGraph?: string | undefined;
  readonly saveDotfile?: string | undefined;
}

export interface SimulatedDocument {
  readonly cib: Element;
  /** The document's XML text. If it is given, schema violations are reported. */
  readonly text?: string;
  /** The file, or "-" for the standard input. */
  readonly source: string;
}

export interface SimulationOutcome {
  readonly result: Simulation;
  readonly problems: readonly SimulationProblem[];
  /** About options that had no effect. */
  readonly warnings: readonly string[];
  /** To be written by the caller. */
  readonly files: readonly { readonly path: string; readonly text: string }[];
}

/** @throws SystoleError if the CIB cannot be planned, or an option does not fit it */
export function simulateDocument(
  { cib, text, source }: SimulatedDocument,
  options: SimulationOptions,
): SimulationOutcome {
  const found = inspectCib(cib, source === "-" ? "Standard input" : source);
  if (options.setDatetime !== undefined) parseDate(options.setDatetime);
  const injections = injectionsOf(options);
  refuseUnknownNodes(cib, injections);

  const { showScores = false, showUtilization = false, saveGraph, saveDotfile, opFail = [] } = options;
  const wantsPlan = options.run === true || showScores || showUtilization;
  const result = simulate(cib, {
    injections,
    run: options.simulate === true || options.inPlace === true || opFail.length > 0,
    md5Hex,
    showScores,
    showUtilization,
    clockEpochSeconds: Math.floor(Date.now() / 1000),
    timeZone: localZone,
    ...given({ text, date: options.setDatetime }),
    plan: wantsPlan || saveGraph !== undefined || saveDotfile !== undefined,
    failures: opFail,
    details: { attributes: options.showAttrs === true, failCounts: options.showFailcounts === true },
    quiet: options.quiet === true,
  });

  return {
    result,
    problems: [...found, ...(result.schedule?.problems ?? [])],
    warnings: [...ineffectiveOptions(injections, result), ...remoteNodeWarnings(cib, injections)],
    files: filesOf(source, options, result),
  };
}

/** Parses a date to epoch seconds. */
export function parseDate(date: string): number {
  const moment = parseInstant(date, localZone);
  if (moment !== undefined) return moment;
  const message = `"${date}" is not a date. Use a format such as 2026-11-22 08:00:00Z.`;
  throw new SystoleError("usage", message);
}

function injectionsOf(options: SimulationOptions): Injections {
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

/**
 * Warns that --node-up, --node-down and --node-fail do not decide whether a remote node is online. As in crm_simulate,
 * they edit only the membership.
 */
function remoteNodeWarnings(cib: Element, { nodesUp, nodesDown, nodesFailed }: Injections): string[] {
  const names = [...nodesUp, ...nodesDown, ...nodesFailed].filter((name) => remoteNodes(cib).has(name));
  return [...new Set(names)].map(
    (name) =>
      `${name} is not a member, so only its connection decides whether it is online. To see its loss, fail the connection's monitor with --op-inject, or run: ${commandLine("what-if", name)}`,
  );
}

function refuseUnknownNodes(cib: Element, injections: Injections): void {
  const [name] = unknownNodes(cib, injections);
  if (name === undefined) return;
  if (remoteNodes(cib).has(name))
    throw invalidData("unknown-node", `${name} has never been connected in this CIB. Use one in which it is online.`);

  const known = subtree(cib).flatMap((part) => (part.name === "node" ? (part.attributes["uname"] ?? []) : []));
  const remedy = "Name a node of the CIB, or add this one with --node-up.";
  const message = `There is no node "${name}" in this CIB.${didYouMean(name, known)} ${remedy}`;
  throw invalidData("unknown-node", message);
}

function ineffectiveOptions(injections: Injections, result: Simulation): string[] {
  const unmet = (result.run?.unmet ?? []).map(
    ({ text }) => `--op-fail ${text} matches no operation of the plan, so no failure was injected.`,
  );
  if (injections.quorum === undefined || hasInjections(injections)) return unmet;
  return [
    "--quorum alone has no effect, as in crm_simulate, so the CIB's own value was used. Give it together with another event, for instance --node-up of a node that is online.",
    ...unmet,
  ];
}

function filesOf(source: string, options: SimulationOptions, result: Simulation): SimulationOutcome["files"] {
  const xml = (cib: Element) => formatXml(cib, { indent: "  " });
  const file = (path: string | undefined, text: () => string) => (path === undefined ? [] : [{ path, text: text() }]);
  return [
    ...file(options.saveInput, () => xml(result.input)),
    ...file(options.saveGraph, result.graphXml),
    ...file(options.saveDotfile, () => result.dot(options.allActions === true)),
    ...file(options.saveOutput, () => xml(result.after)),
    ...file(options.inPlace ? source : undefined, () => xml(result.after)),
  ];
}

/** @throws SystoleError `usage` */
export function parseOperation(text: string): OperationSpec {
  const spec = parseOperationSpec(text);
  if (spec !== undefined) return spec;
  throw new SystoleError(
    "usage",
    `"${text}" is not an operation with a result, so nothing was simulated. Write RESOURCE_OPERATION_INTERVALMS@NODE=RC, for example web_monitor_10000@n1=7.`,
  );
}

/** Returns the text. @throws SystoleError `usage` */
export function checkBoolean(option: string, text: string): string {
  if (parseBoolean(text) !== undefined) return text;
  throw new SystoleError("usage", `${option} takes true or false, not "${text}".`);
}
