// Runs one simulation: current status, injections, transition summary, execution, and revised status. The result is
// both data and crm_simulate's output.

import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { executionDate } from "../../model/cib/moment.ts";
import { formatInstant, parseInstant, type ZoneOffset } from "../../model/values/iso8601.ts";
import {
  blockedSteps,
  type Cluster,
  type ReleasedAction,
  type Schedule,
  scheduleCluster,
} from "../../services/scheduler/mod.ts";
import { readCluster } from "../../services/scheduler/read.ts";
import { attributeSection } from "../status/attributes.ts";
import { failureSection } from "../status/failures.ts";
import { historySection } from "../status/history.ts";
import { nodeSection } from "../status/nodes.ts";
import { outlineLines } from "../status/outline.ts";
import { resourceSection } from "../status/resource-text.ts";
import { countInstances } from "../status/resources.ts";
import { managementWarning } from "../status/summary.ts";
import { viewOf } from "../status/view.ts";
import { transitionElement } from "../transition-xml.ts";
import { formatXml } from "../xml.ts";
import { assignmentHeader, assignmentText } from "./assignment-text.ts";
import { type DetailOptions, type Details, detailsOf } from "./details.ts";
import { dotText } from "./dot.ts";
import { newestChange } from "./history-edit.ts";
import { hasInjections, type Injections, inject, type OperationSpec } from "./inject.ts";
import { type RunResult, runTransition } from "./run-transition.ts";
import { schemaNotices } from "./schema-notices.ts";
import type { DraftOptions } from "./status-draft.ts";

export interface SimulateOptions {
  /** The current time, used if neither the CIB nor `date` gives one. */
  readonly clockEpochSeconds: number;
  readonly md5Hex: (text: string) => string;
  /** The CIB's source text. If given, schema violations are reported. */
  readonly text?: string;
  /** The simulated time (ISO 8601). */
  readonly date?: string;
  /** The default zone for times in the CIB and in `date`; UTC if absent. */
  readonly timeZone?: ZoneOffset;
  readonly injections?: Injections;
  readonly plan: boolean;
  /** Execute the transition; everything succeeds except `failures`. */
  readonly run: boolean;
  readonly failures?: readonly OperationSpec[];
  /** Compute the scores without printing them. */
  readonly withScores?: boolean;
  readonly showScores?: boolean;
  readonly showUtilization?: boolean;
  readonly details?: DetailOptions;
  /** Print only scores and utilization. */
  readonly quiet?: boolean;
}

export interface OutputLine {
  readonly stream: "out" | "err";
  readonly text: string;
  /** The score or capacity that the line shows. */
  readonly assignment?: Schedule["assignment"][number];
}

export interface Simulation {
  readonly lines: readonly OutputLine[];
  readonly details: Details;
  readonly modifications: readonly string[];
  /** The scheduler's input, after injections. */
  readonly input: Element;
  readonly schedule?: Schedule;
  /** Lazy renderings of the graph; empty without a plan. */
  readonly graphXml: () => string;
  readonly dot: (allActions: boolean) => string;
  /** Present if the transition was executed. */
  readonly run?: RunResult;
  readonly detailsAfter?: Details;
  readonly after: Element;
}

const NO_DETAILS: DetailOptions = { attributes: false, failCounts: false };

function dateLine(cib: Element, date: string | undefined): string[] {
  if (date !== undefined) return [`Setting effective cluster time: ${date}`];
  const recorded = executionDate(cib);
  return recorded === undefined ? [] : [`Using the original execution date of: ${formatInstant(recorded)}`];
}

/** The notices before the status: maintenance mode, and disabled or blocked resources. */
function preamble(cluster: Cluster): string[] {
  const { total, disabled, blocked } = countInstances(cluster);
  const counts = `${disabled} of ${total} resource instances DISABLED and ${blocked} BLOCKED from further action due to failure`;
  return [
    ...(cluster.definitions.properties.maintenance ? [...managementWarning(cluster), ""] : []),
    ...(disabled > 0 || blocked > 0 ? [counts, ""] : []),
  ];
}

/** The minimum column width, and the padding that a longer name adds. */
const NARROWEST = 5;
const MARGIN = 2;

/** The transition summary, with crm_simulate's column widths. */
export function plannedLines(actions: readonly ReleasedAction[]): string[] {
  let subjectWidth = NARROWEST;
  let detailWidth = NARROWEST;
  for (const { subject, detail } of actions) {
    if (detail === "") continue;
    if (subject.length > subjectWidth) subjectWidth = subject.length + MARGIN;
    detailWidth = Math.max(detailWidth, detail.length);
  }
  const lines: string[] = [];
  for (const { verb, subject, detail, reason } of actions) {
    if (detail === "") {
      // A node action without a reason is logged, but not printed.
      if (reason !== undefined) lines.push(`  * ${verb} ${subject} '${reason}'`);
      continue;
    }
    const place = `( ${detail.padStart(detailWidth)} )${reason === undefined ? "" : `  ${reason}`}`;
    lines.push(`  * ${verb.padEnd(8)}   ${subject.padEnd(subjectWidth)}   ${place}`);
  }
  return lines;
}

class Simulator {
  readonly lines: OutputLine[] = [];
  readonly options: SimulateOptions;
  readonly details: DetailOptions;
  /** Whether the next section needs an empty line before it. */
  #printed = false;

  constructor(options: SimulateOptions) {
    this.options = options;
    this.details = options.details ?? NO_DETAILS;
  }

  #print(...texts: readonly string[]): void {
    for (const text of texts) this.lines.push({ stream: "out", text });
  }

  #printError(...texts: readonly string[]): void {
    for (const text of texts) this.lines.push({ stream: "err", text });
  }

  #gap(): void {
    if (this.#printed) this.#print("");
    this.#printed = true;
  }

  #printUnlessQuiet(...texts: readonly string[]): void {
    if (!this.options.quiet) this.#print(...texts);
  }

  #momentOf(cib: Element): number {
    const { date, timeZone, clockEpochSeconds } = this.options;
    return (date === undefined ? executionDate(cib) : parseInstant(date, timeZone)) ?? clockEpochSeconds;
  }

  /** Simulated events are never older than the newest recorded one. */
  #draftOptions({ definitions }: Cluster, cib: Element): DraftOptions {
    return {
      nowEpochSeconds: Math.max(this.#momentOf(cib), newestChange(cib)),
      md5Hex: this.options.md5Hex,
      startFailureFatal: definitions.properties.startFailureFatal,
    };
  }

  #read(cib: Element): Cluster {
    const { options } = this;
    this.#printUnlessQuiet(...dateLine(cib, options.date));
    return readCluster(cib, {
      nowEpochSeconds: this.#momentOf(cib),
      timeZoneOffsetMinutes: options.timeZone ?? 0,
      md5Hex: options.md5Hex,
      secretsRemoved: true,
      withScores: options.showScores === true || options.withScores === true,
      withUtilization: options.showUtilization === true,
    });
  }

  begin(cib: Element): { cluster: Cluster; details: Details } {
    if (this.options.text !== undefined) this.#printError(...schemaNotices(cib, this.options.text));
    const cluster = this.#read(cib);
    const details = detailsOf(cluster, this.details);
    if (!this.options.quiet) {
      this.#print(...preamble(cluster), "Current cluster status:", ...statusLines(cluster, this.details, true));
      this.#printed = true;
    }
    return { cluster, details };
  }

  inject(cib: Element, cluster: Cluster): { cib: Element; cluster: Cluster; modifications: readonly string[] } {
    const { injections } = this.options;
    if (injections === undefined || !hasInjections(injections)) return { cib, cluster, modifications: [] };
    const injected = inject(cluster, cib, injections, this.#draftOptions(cluster, cib));
    this.#gap();
    this.#printUnlessQuiet("Performing Requested Modifications:", ...injected.lines.map((line) => `  * ${line}`));
    this.#printError(...injected.remarks);
    return { cib: injected.cib, cluster: this.#read(injected.cib), modifications: injected.lines };
  }

  plan(cluster: Cluster): Schedule {
    const { showScores = false, showUtilization = false, quiet = false } = this.options;
    const schedule = scheduleCluster(cluster);
    if (showScores || showUtilization) {
      this.#gap();
      // With `quiet`, scores are printed without heading and bullets.
      const bare = quiet && showScores;
      if (!bare) this.#print(`${assignmentHeader(showScores, showUtilization)}:`);
      for (const assignment of schedule.assignment)
        this.lines.push({ stream: "out", text: `${bare ? "" : "  * "}${assignmentText(assignment)}`, assignment });
    }
    if (!quiet) {
      this.#gap();
      this.#print("Transition Summary:", ...plannedLines(schedule.summary));
    }
    return schedule;
  }

  run(cib: Element, cluster: Cluster, schedule: Schedule): RunResult {
    const { failures = [] } = this.options;
    const result = runTransition(cib, schedule.graph, { ...this.#draftOptions(cluster, cib), failures });
    this.#gap();
    this.#printUnlessQuiet("Executing Cluster Transition:");
    for (const { kind, text } of result.lines) this.#printUnlessQuiet(kind === "item" ? `  * ${text}` : text);

    // The scheduler leaves the actions of an ordering cycle out of the graph, so such a transition is incomplete too.
    const complete = result.complete && !schedule.problems.some(({ code }) => code === "order-circle");
    if (!complete) this.#printError("Transition failed: terminated", "An invalid transition was produced");
    return { ...result, complete };
  }

  end(cib: Element): Details {
    const cluster = this.#read(cib);
    this.#print("", "Revised Cluster Status:", ...statusLines(cluster, this.details, false));
    return detailsOf(cluster, this.details);
  }
}

/** The caller must have validated `options.date`. */
export function simulate(cib: Element, options: SimulateOptions): Simulation {
  const simulator = new Simulator(options);
  const { cluster: first, details } = simulator.begin(cib);
  const { cib: input, cluster, modifications } = simulator.inject(cib, first);
  const schedule = options.plan || options.run ? simulator.plan(cluster) : undefined;
  const run = schedule !== undefined && options.run ? simulator.run(input, cluster, schedule) : undefined;
  const detailsAfter = run !== undefined && !options.quiet ? simulator.end(run.cib) : undefined;
  return {
    lines: simulator.lines,
    details,
    modifications,
    input,
    after: run?.cib ?? input,
    ...given({ schedule }),
    graphXml: () => (schedule === undefined ? "" : formatXml(transitionElement(schedule.graph, 1), { indent: "  " })),
    dot: (allActions) => {
      if (schedule === undefined) return "";
      return dotText(schedule.graph, allActions ? blockedSteps(cluster) : []);
    },
    ...given({ run, detailsAfter }),
  };
}

/** Joins the lines of one stream, or of both in order. */
export function textOf(lines: readonly OutputLine[], stream?: OutputLine["stream"]): string {
  const wanted = stream === undefined ? lines : lines.filter((line) => line.stream === stream);
  return wanted.map(({ text }) => `${text}\n`).join("");
}

/** The sections of the status that crm_simulate prints. `pending`: show operations in progress, such as "Starting". */
function statusLines(cluster: Cluster, details: DetailOptions, pending: boolean): string[] {
  const view = viewOf(cluster, { release: "3.0", pending });
  const sections = [...nodeSection(view), ...resourceSection(view)];
  if (details.attributes) sections.push(...attributeSection(view));
  if (details.failCounts)
    sections.push(...historySection(view, { operations: false, timing: false }), ...failureSection(view));

  return sections.flatMap((section) => ["", ...outlineLines([section], 1)]).slice(1);
}
