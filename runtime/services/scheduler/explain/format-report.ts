// Formats the report of `systole explain`.

import { groupBy } from "../../../kernel/objects.ts";
import { implicitResource } from "../../../model/cib/implicit-resources.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { commandLine } from "../../../model/command-line.ts";
import type { ActionExplanation, InstanceExplanation, Reason, WaitExplanation } from "../result.ts";
import { does, isBlocked } from "./action-explanation.ts";
import { explainedNodes, mergedReasons, type NodeGroup } from "./merge-reasons.ts";
import { nodeViewTexts } from "./node-view.ts";
import { isBannedByFailures } from "./remedies/brief.ts";
import { effectsText } from "./remedies/effects.ts";
import { OBSTACLES } from "./remedies/obstacles.ts";
import type { ChangeReport } from "./remedies/searches.ts";
import { type ExplainReport, type InstanceReport, instancesOf } from "./report.ts";

/** Maximum length of a chain of causes. */
const MAX_DEPTH = 9;

export interface ReportLine {
  readonly depth: number;
  readonly text: string;
}

/** Whether an instance has failed on a node. To the scheduler, it runs until it is stopped. */
export type FailureCheck = (resource: string, node: string) => boolean;

interface Page {
  readonly report: ExplainReport;
  readonly hasFailed: FailureCheck;
  readonly print: (depth: number, text: string) => void;
  /** The changes printed so far, which other instances of the same resource do not repeat. */
  readonly offered: Set<string>;
  /** The parts of bundles that have a paragraph of their own. */
  readonly implicit: readonly string[];
}

/** A chain of causes, at an instance on `node`. It explains each resource once. */
interface Chain extends Page {
  readonly node?: string | undefined;
  readonly explained: Set<string>;
}

export function reportLines(report: ExplainReport, hasFailed: FailureCheck = () => false): ReportLine[] {
  const { nodeActions, nodeView, instances, afterMaintenance, unanswered } = report;
  const lines: ReportLine[] = [];
  const implicit = instances.map(({ resource }) => resource).filter((id) => implicitResource(report.cib, id));
  const print = (depth: number, text: string) => lines.push({ depth, text });
  const page: Page = { report, hasFailed, print, offered: new Set(), implicit };
  const paragraph = (...texts: readonly string[]) => {
    if (lines.length > 0) page.print(0, "");
    for (const text of texts) page.print(0, text);
  };

  for (const action of nodeActions) printNodeAction(page, action);
  if (nodeView !== undefined) paragraph(...nodeViewTexts(nodeView));
  for (const instance of instances) {
    paragraph();
    printInstance(page, instance);
  }
  for (const bundle of bannedBundles(report, implicit))
    paragraph(`After the fix: ${commandLine("resource", "cleanup", bundle)}`);
  if (afterMaintenance.length > 0) paragraph(`as soon as the maintenance ends: ${effectsText(afterMaintenance)}`);
  if (unanswered > 0)
    paragraph(`no change was searched for in ${unanswered} more cases; name a resource or a node to narrow the search`);
  return lines;
}

/**
 * The bundles with a part that failures have banned. They get fixed advice, since the search does not cover such parts.
 */
function bannedBundles({ cib, all }: ExplainReport, implicit: readonly string[]): Set<string> {
  const banned = all.filter((one) => implicit.includes(one.resource) && isBannedByFailures(one));
  return new Set(banned.flatMap(({ resource }) => implicitResource(cib, resource)?.bundle ?? []));
}

function stepOf({ operation, operationKey }: ActionExplanation): "leaving" | "unfencing" | "fencing" {
  return operation !== "stonith" ? "leaving" : operationKey.endsWith("-on") ? "unfencing" : "fencing";
}

const MAX_NAMED = 6;

const DONE: Readonly<Record<string, string>> = { stonith: "fencing", do_shutdown: "leaving", monitor: "probe" };

/** "stop on n1, start on n2", "stop and start on n1". */
function actionText(actions: readonly ActionExplanation[]): string {
  const [first] = actions;
  const where = first?.node === undefined ? "" : ` on ${first.node}`;
  if (actions.every(({ node }) => node === first?.node)) {
    return `${actions.map(({ operation }) => operation).join(" and ")}${where}`;
  }
  return actions.map(({ operation, node }) => (node === undefined ? operation : `${operation} on ${node}`)).join(", ");
}

function waitsText(waits: readonly WaitExplanation[]): string {
  const probes = waits.filter(({ operation }) => operation === "monitor");
  const others = waits.filter(({ operation }) => operation !== "monitor");
  const texts = others.slice(0, MAX_NAMED).map(waitText);
  if (others.length > MAX_NAMED) texts.push(`${others.length - MAX_NAMED} more`);
  if (probes.length > 0) {
    const nodes = [...new Set(probes.map(({ node }) => node))].join(", ");
    const constraints = [...new Set(probes.flatMap(({ constraint }) => constraint ?? []))];
    texts.push(`probes on ${nodes}${constraints.length === 0 ? "" : ` (order ${constraints.join(", ")})`}`);
  }
  return texts.join("; ");
}

function waitText({ operation, resource, node, code, constraint }: WaitExplanation): string {
  const what = code === "unfencing" ? "unfencing" : (DONE[operation] ?? operation);
  const whose = resource ?? node ?? "";
  const where = resource === undefined || node === undefined ? "" : ` on ${node}`;
  return `${what} of ${whose}${where}${constraint === undefined ? (WHY[code] ?? "") : ` (${code} ${constraint})`}`;
}

const WHY: Readonly<Record<string, string>> = {
  group: " (order of the group)",
  member: " (order of its clone)",
  bundle: " (order of the bundle)",
  container: " (its container or host)",
  capacity: " (frees capacity)",
  replacement: " (it may replace that service)",
  "start-order": " (reverse order of their starts)",
  guest: " (its node)",
};

function printNodeAction(page: Page, action: ActionExplanation): void {
  const { node, state, because } = action;
  const step = stepOf(action);
  const fencing =
    state === "implied" ? "is to be fenced (by stopping its container or virtual machine)" : "is to be fenced";
  const planned = { fencing, unfencing: "is to be unfenced", leaving: "is to leave" }[step];
  printCause(page, 0, `${node} ${state === "blocked" && step !== "leaving" ? "cannot be fenced" : planned}`, because);
  if (action.waitsFor.length > 0) page.print(1, `${step} waits for ${waitsText(action.waitsFor)}`);
}

function printInstance(page: Page, instance: InstanceReport): void {
  const { resource, node, actions } = instance;
  // Nobody expects a container to run inside of its own bundle.
  const because = instance.because.filter(({ code }) => code !== "bundle-node" || !page.implicit.includes(resource));
  const known = page.implicit.includes(resource) ? [resource] : [resource, ...page.implicit];
  const chain = { node, explained: new Set(known), ...page };
  const stuck = formatBlocked(instance);
  const headline = stuck === undefined ? undefined : actions.find(({ state }) => state === "blocked");
  printReasons(chain, 0, stuck ?? formatState(page, instance), headline?.because ?? because);
  if (stuck !== undefined)
    printReasons(chain, 1, node === undefined ? "it is to be stopped" : `it is assigned to ${node}`, because);

  for (const group of explainedNodes(instance)) printNodes(page, instance, group);
  printActions(page, actions, headline);
}

/** Actions with the same cause share a line. `headline` is the blocked action that was explained first. */
function printActions(page: Page, actions: readonly ActionExplanation[], headline?: ActionExplanation): void {
  const printWhy = (statement: string, because: readonly Reason[] = []) => {
    if (because[0]?.text === headline?.because[0]?.text) page.print(1, `${statement} for the same reason`);
    else printCause(page, 1, statement, because);
  };

  const possible = actions.filter(({ state }) => state !== "blocked");
  for (const same of groupBy(possible, ({ state, because }) => `${state} ${because[0]?.text}`).values()) {
    printWhy(`${same[0]?.state === "implied" ? "no need to" : "to do:"} ${actionText(same)}`, same[0]?.because);
    for (const { operation, waitsFor } of same.filter((action) => action.waitsFor.length > 0))
      page.print(2, `${same.length > 1 ? `${operation} ` : ""}waits for ${waitsText(waitsFor)}`);
  }
  for (const action of actions.filter((one) => one.state === "blocked" && one !== headline))
    printWhy(`cannot be done: ${actionText([action])}`, action.because);
}

/** A single reason shares the line of the statement. */
function printCause(page: Page, depth: number, statement: string, because: readonly Reason[]): void {
  const chain = { explained: new Set<string>(), ...page };
  const [first, second] = mergedReasons(because);
  if (first === undefined) page.print(depth, statement);
  else if (second !== undefined) printReasons(chain, depth, statement, because);
  else if (first.because?.length) printReasons(chain, depth, `${statement} because ${first.text},`, first.because);
  else page.print(depth, `${statement} because ${first.text}`);
}

/** Each reason is followed by its own causes, or else by those of the resource that it refers to. */
function printReasons(chain: Chain, depth: number, statement: string, because: readonly Reason[]): void {
  chain.print(depth, `${statement} because:`);
  const goesOn = depth + 1 < MAX_DEPTH;
  for (const reason of mergedReasons(because)) {
    if (goesOn && reason.because?.length) {
      printReasons(chain, depth + 1, `- ${reason.text},`, reason.because);
      continue;
    }

    chain.print(depth + 1, `- ${reason.text}`);
    const next = goesOn ? partnerOf(chain, reason) : undefined;
    if (next === undefined || chain.explained.has(next.resource)) continue;
    chain.explained.add(next.resource);
    printReasons({ ...chain, node: next.node }, depth + 2, formatState(chain, next), next.because);
  }
}

/**
 * The instance that a reason refers to, preferring the one on the same node, then a promoted one, then one that has a
 * node.
 */
function partnerOf({ report, node }: Chain, { code, resource }: Reason): InstanceExplanation | undefined {
  if (!["colocation", "member", "anti-colocation"].includes(code) || resource === undefined) return undefined;
  const members = instancesOf(report.cib, report.all, resource);
  const placed = members.filter((one) => one.node !== undefined);
  const promoted = placed.find(({ role }) => role === "Promoted");
  return placed.find((one) => one.node === node) ?? promoted ?? placed[0] ?? members[0];
}

function printNodes({ print, offered }: Page, instance: InstanceReport, { names, node, text }: NodeGroup): void {
  // The reasons of an instance without a node were already printed.
  const isKnown = instance.node === undefined && instance.because.some((reason) => reason.text === node.excluded?.text);
  const isStated = text !== undefined && !isKnown;
  if (isStated) print(1, `${names.join(", ")} ${names.length > 1 ? "were" : "was"} not chosen because ${text}`);

  const depth = isStated ? 2 : 1;
  for (const result of node.changes) {
    const advice = formatChange(result, names);
    const key = `${baseId(instance.resource)} ${advice}`;
    if (offered.has(key)) continue;
    offered.add(key);
    print(depth, advice);

    const others = result.change?.effects.length ? [effectsText(result.change.effects)] : [];
    if (result.change?.moreMayMove) others.push("other resources may move too (name the node to see which)");
    if (others.length > 0) print(depth + 1, `other effects: ${others.join("; ")}`);
  }
}

const AIMS = { runs: "run it on", promoted: "promote it on", absent: "move it off" };

function formatChange({ goal, change, none }: ChangeReport, nodes: readonly string[]): string {
  const aim = `${AIMS[goal]} ${nodes.join(" or ")}`;
  if (none !== undefined && OBSTACLES.has(none.code)) return none.text;
  if (change === undefined) return `no small change was found to ${aim}${none === undefined ? "" : `: ${none.text}`}`;

  const parts = change.parts.map(({ text, command }) => (command ? `${text} (${command})` : text)).join("; and ");
  const deleted = change.parts.flatMap(({ deletes }) => deletes ?? []).join(" and ");
  if (deleted === "") return `smallest change to ${aim}: ${parts}`;
  // Each constraint exists for a reason that the search does not know.
  return `to ${aim}, first review ${deleted} (systole constraint list). Only if that is no longer wanted: ${parts}`;
}

/** "web runs on n2", "web is to move from n1 to n2". */
function formatState({ report, hasFailed }: Page, instance: InstanceExplanation): string {
  const { resource, node, activeOn, leftFailed, role } = instance;
  const isPromoted = role === "Promoted" && !isBlocked(instance, "promote");
  const now = activeOn.join(" and ");
  const promoted = isPromoted ? " and be promoted" : "";
  if (node === undefined) return now === "" ? `${resource} is stopped` : `${resource} is to stop on ${now}`;
  if (activeOn.length === 0) return `${resource} is to start on ${node}${promoted}`;
  if (!activeOn.includes(node)) return `${resource} is to move from ${now} to ${node}${promoted}`;
  if (activeOn.length > 1) return `${resource} is to run on ${node} only (now on ${now})`;

  const restarts = does(instance, "start");
  const fence = report.nodeActions.find((action) => action.node === node && stepOf(action) === "fencing");
  if (fence !== undefined && !restarts)
    return `${resource} may still run on ${node}, which ${fence.state === "blocked" ? "cannot" : "is to"} be fenced, and is kept there`;
  if (leftFailed) return `${resource} has failed on ${node}, and is not recovered`;

  const demotes = does(instance, "demote");
  if (!isPromoted && demotes) return `${resource} is to be demoted on ${node}`;
  if (isPromoted && does(instance, "promote") && !demotes) return `${resource} is to be promoted on ${node}`;
  if (hasFailed(resource, node)) return `${resource} has failed, and is kept on ${node}`;
  if (restarts) return `${resource} is to restart on ${node}${promoted}`;
  return `${resource} ${isPromoted ? "is promoted" : "runs"} on ${node}`;
}

/** Describes a resource whose start or stop is blocked. */
function formatBlocked(instance: InstanceExplanation): string | undefined {
  const { resource, node, activeOn } = instance;
  const now = activeOn.join(" and ");
  if (isBlocked(instance, "start") && node !== undefined) {
    const state = now === "" ? "is stopped" : `${does(instance, "stop") ? "is to stop" : "stays"} on ${now}`;
    return `${resource} ${state}, and cannot start on ${node}`;
  }
  return isBlocked(instance, "stop") ? `${resource} cannot be stopped on ${now}` : undefined;
}
