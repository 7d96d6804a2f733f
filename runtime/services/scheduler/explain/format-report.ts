// Formats the report of `systole explain`.

import { given } from "../../../kernel/objects.ts";
import { baseId } from "../../../model/cib/resources.ts";
import type { ActionExplanation, InstanceExplanation, Reason } from "../result.ts";
import { actionText, waitsText } from "./format-actions.ts";
import { explainedNodes, mergedReasons, type NodeGroup } from "./merge-reasons.ts";
import { nodeViewTexts } from "./node-view.ts";
import { effectsText } from "./remedies/effects.ts";
import { OBSTACLES } from "./remedies/obstacles.ts";
import type { SmallestChange } from "./remedies/smallest-change.ts";
import { type ExplainReport, followReason, type InstanceReport, isBlocked, type NodeReport } from "./report.ts";

/** Maximum length of a chain of causes. */
const MAX_DEPTH = 9;

export interface ReportLine {
  readonly depth: number;
  readonly text: string;
}

export function reportLines(report: ExplainReport): ReportLine[] {
  const lines: ReportLine[] = [];
  const offered = new Set<string>();
  for (const action of report.nodeActions) lines.push(...nodeActionLines(report, action));
  if (report.nodeView !== undefined) {
    if (lines.length > 0) lines.push({ depth: 0, text: "" });
    for (const text of nodeViewTexts(report.nodeView)) lines.push({ depth: 0, text });
  }
  for (const instance of report.instances) {
    if (lines.length > 0) lines.push({ depth: 0, text: "" });
    lines.push(...instanceLines(report, instance, offered));
  }
  if (report.afterMaintenance.length > 0) {
    const text = `as soon as the maintenance ends: ${effectsText(report.afterMaintenance)}`;
    lines.push({ depth: 0, text: "" }, { depth: 0, text });
  }
  if (report.unanswered > 0) {
    const what = `no change was searched for in ${report.unanswered} more cases; name a resource or a node to ask for less`;
    lines.push({ depth: 0, text: "" }, { depth: 0, text: what });
  }
  return lines;
}

function nodeActionLines(report: ExplainReport, action: ActionExplanation): ReportLine[] {
  const { operation, node, state, because } = action;
  const on = operation === "stonith" && action.operationKey.endsWith("-on");
  const guest = state === "implied" ? "is to be fenced (by the stop of what it runs in)" : "is to be fenced";
  const fenced = on ? "is to be unfenced" : guest;
  const step = operation !== "stonith" ? "leaving" : on ? "unfencing" : "fencing";
  const what = operation !== "stonith" ? "is to leave" : state === "blocked" ? "cannot be fenced" : fenced;
  return [...causeLines(report, `${node} ${what}`, because, 0), ...waitLines(action, 1, step)];
}

/** "STATEMENT because REASON", followed by the nested causes. */
function causeLines(report: ExplainReport, statement: string, because: readonly Reason[], depth: number): ReportLine[] {
  const merged = mergedReasons(because);
  const [first] = merged;
  if (first === undefined) return [{ depth, text: statement }];
  const printed = new Set<string>();
  if (merged.length > 1) {
    return [
      { depth, text: `${statement} because:` },
      ...merged.flatMap((reason) => reasonLines(report, reason, undefined, depth + 1, printed)),
    ];
  }
  const deeper = mergedReasons(first.because ?? []);
  const lines: ReportLine[] = [
    { depth, text: `${statement} because ${first.text}${deeper.length > 0 ? ", because:" : ""}` },
  ];
  for (const reason of deeper) lines.push(...reasonLines(report, reason, undefined, depth + 1, printed));
  return lines;
}

/** "web runs on n2", "web is to move from n1 to n2". */
function formatState(instance: InstanceExplanation): string {
  const { resource, node, activeOn, leftFailed, actions } = instance;
  const role = isBlocked(instance, "promote") ? "Unpromoted" : instance.role;
  const now = activeOn.join(" and ");
  const promoted = role === "Promoted" ? " and be promoted" : "";
  if (node === undefined) return now === "" ? `${resource} is stopped` : `${resource} is to stop on ${now}`;
  if (activeOn.length === 0) return `${resource} is to start on ${node}${promoted}`;
  if (activeOn.length === 1 && activeOn[0] === node) {
    if (leftFailed) return `${resource} has failed on ${node}, and is not recovered`;
    const does = (wanted: string) =>
      actions.some(({ operation, state }) => operation === wanted && state !== "blocked");
    if (does("demote") && role !== "Promoted") return `${resource} is to be demoted on ${node}`;
    if (role !== "Promoted") return `${resource} runs on ${node}`;
    return does("promote") && !does("demote")
      ? `${resource} is to be promoted on ${node}`
      : `${resource} is promoted on ${node}`;
  }
  if (activeOn.includes(node)) return `${resource} is to run on ${node} only (now on ${now})`;
  return `${resource} is to move from ${now} to ${node}${promoted}`;
}

/** Describes a resource whose start or stop is blocked. */
function formatBlocked({ resource, node, activeOn, actions }: InstanceExplanation): string | undefined {
  const blocked = actions.filter(({ state }) => state === "blocked");
  const now = activeOn.join(" and ");
  if (blocked.some(({ operation }) => operation === "start") && node !== undefined) {
    const stops = actions.some(({ operation, state }) => operation === "stop" && state !== "blocked");
    if (activeOn.length === 0) return `${resource} is stopped, and cannot start on ${node}`;
    return stops
      ? `${resource} is to stop on ${now}, and cannot start on ${node}`
      : `${resource} stays on ${now}, and cannot start on ${node}`;
  }
  if (blocked.some(({ operation }) => operation === "stop")) {
    return `${resource} cannot be stopped on ${now}`;
  }
  return undefined;
}

/** @param offered changes already printed for another instance of the same resource */
function instanceLines(report: ExplainReport, instance: InstanceReport, offered: Set<string>): ReportLine[] {
  const printed = new Set([instance.resource]);
  const why = (depth: number) =>
    mergedReasons(instance.because).flatMap((reason) => reasonLines(report, reason, instance.node, depth, printed));
  const lines: ReportLine[] = [];
  const stuck = formatBlocked(instance);
  if (stuck === undefined) {
    lines.push({ depth: 0, text: `${formatState(instance)} because:` }, ...why(1));
  } else {
    const [first] = instance.actions.filter(({ state }) => state === "blocked");
    const place = instance.node === undefined ? "it is to be stopped" : `its place is ${instance.node}`;
    lines.push({ depth: 0, text: `${stuck} because:` });
    for (const reason of mergedReasons(first?.because ?? [])) {
      lines.push(...reasonLines(report, reason, instance.node, 1, printed));
    }
    lines.push({ depth: 1, text: `${place} because:` }, ...why(2));
  }
  for (const group of explainedNodes(instance)) lines.push(...nodeLines(instance, group, offered));
  lines.push(...actionLines(report, instance, stuck !== undefined));
  return lines;
}

/** Actions with the same cause share a line. */
function actionLines(report: ExplainReport, instance: InstanceReport, stuck: boolean): ReportLine[] {
  const lines: ReportLine[] = [];
  const blocked = instance.actions.filter(({ state }) => state === "blocked");
  const known = stuck ? blocked[0]?.because[0]?.text : undefined;
  let rest = instance.actions.filter(({ state }) => state !== "blocked");
  while (rest[0] !== undefined) {
    const [first] = rest;
    const cause = first.because[0]?.text;
    const same = rest.filter(({ because, state }) => because[0]?.text === cause && state === first.state);
    rest = rest.filter((action) => !same.includes(action));
    const head = first.state === "implied" ? "no need to" : "to do:";
    const statement = `${head} ${actionText(same)}`;
    if (cause === known) lines.push({ depth: 1, text: `${statement} for the same reason` });
    else lines.push(...causeLines(report, statement, first.because, 1));
    for (const action of same) lines.push(...waitLines(action, 2, same.length > 1 ? action.operation : undefined));
  }
  for (const action of stuck ? blocked.slice(1) : blocked) {
    const cause = action.because[0]?.text;
    const statement = `cannot be done: ${actionText([action])}`;
    if (cause === known) lines.push({ depth: 1, text: `${statement} for the same reason` });
    else lines.push(...causeLines(report, statement, action.because, 1));
  }
  return lines;
}

function waitLines(action: ActionExplanation, depth: number, name: string | undefined): ReportLine[] {
  const text = waitsText(action.waitsFor);
  if (text === undefined) return [];
  return [{ depth, text: `${name === undefined ? "waits" : `${name} waits`} for ${text}` }];
}

/** A reason, followed by the reasons of the resource that it refers to. */
function reasonLines(
  report: ExplainReport,
  reason: Reason,
  node: string | undefined,
  depth: number,
  printed: Set<string>,
): ReportLine[] {
  const deeper = depth < MAX_DEPTH ? mergedReasons(reason.because ?? []) : [];
  const lines: ReportLine[] = [{ depth, text: `- ${reason.text}${deeper.length > 0 ? ", because:" : ""}` }];
  for (const inner of deeper) lines.push(...reasonLines(report, inner, node, depth + 1, printed));
  const next = depth < MAX_DEPTH && deeper.length === 0 ? followReason(report, reason, node) : undefined;
  if (next === undefined || printed.has(next.resource)) return lines;
  printed.add(next.resource);
  lines.push({ depth: depth + 1, text: `${formatState(next)} because:` });
  for (const inner of mergedReasons(next.because)) {
    lines.push(...reasonLines(report, inner, next.node, depth + 2, printed));
  }
  return lines;
}

function nodeLines(instance: InstanceReport, { names, node, text }: NodeGroup, offered: Set<string>): ReportLine[] {
  // A reason common to all nodes was already printed.
  const statement =
    instance.node === undefined && instance.because.some((reason) => reason.text === node.excluded?.text);
  const were = names.length > 1 ? "were" : "was";
  const lines: ReportLine[] =
    statement || text === undefined
      ? []
      : [{ depth: 1, text: `${names.join(", ")} ${were} not chosen because ${text}` }];
  const depth = lines.length === 0 ? 1 : 2;
  for (const { text: change, sideEffects } of changeTexts(node, names)) {
    const key = `${baseId(instance.resource)} ${change}`;
    if (!offered.has(key)) {
      lines.push({ depth, text: change });
      if (sideEffects !== undefined) lines.push({ depth: depth + 1, text: sideEffects });
    }
    offered.add(key);
  }
  return lines;
}

interface ChangeText {
  readonly text: string;
  readonly sideEffects?: string;
}

function changeTexts(node: NodeReport, names: readonly string[]): ChangeText[] {
  return node.changes.map(({ goal, change, none }) => {
    const where = names.join(" or ");
    const aim =
      goal === "promoted"
        ? `promote it on ${where}`
        : goal === "absent"
          ? `move it off ${where}`
          : `run it on ${where}`;
    if (none !== undefined && OBSTACLES.has(none.code)) return { text: none.text };
    if (change === undefined)
      return { text: `no small change was found to ${aim}${none === undefined ? "" : `: ${none.text}`}` };
    const parts = change.parts.map(({ text, command }) => (command === undefined ? text : `${text} (${command})`));
    // Each constraint exists for a reason that the search does not know.
    const deleted = change.parts.flatMap(({ deletes }) => deletes ?? []);
    const lead =
      deleted.length === 0
        ? `smallest change to ${aim}`
        : `to ${aim}, first review ${deleted.join(" and ")} (systole constraint list). Only if that is no longer wanted`;
    const text = `${lead}: ${parts.join("; and ")}`;
    return { text, ...given({ sideEffects: sideEffectsText(change) }) };
  });
}

function sideEffectsText({ effects, moreMayMove }: SmallestChange): string | undefined {
  const more = moreMayMove ? "other resources may move too (name the node to see which)" : "";
  const texts = [...(effects.length === 0 ? [] : [effectsText(effects)]), ...(more === "" ? [] : [more])];
  return texts.length === 0 ? undefined : `other effects: ${texts.join("; ")}`;
}
