// Output of `systole what-if`: a line for each node, or the details of one.

import { evidenceLines } from "../../../advice/forecast/readiness-evidence.ts";
import {
  type Downtime,
  type Effect,
  isFailure,
  type NodeLoss,
  type Remark,
  type WhatIfReport,
} from "../../../advice/forecast/types.ts";
import { someNames } from "../../../advice/forecast/wording.ts";
import { whatIf } from "../../../client/diagnostics/what-if.ts";
import { asLines } from "../../../model/one-line.ts";
import { refused } from "../../../os/errors.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, line, type RenderOptions, span, wrap } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";

export interface WhatIfFlags extends SessionOptions {
  readonly devices: boolean;
}

const SOURCES = { recorded: "recorded", configured: "configured", none: "nothing is recorded" } as const;

const VERDICTS = {
  survives: { word: "survived", tone: "good" },
  fails: { word: "NOT SURVIVED", tone: "bad" },
  unknown: { word: "unknown", tone: "warn" },
} as const;

export async function showWhatIf(io: CliIo, flags: WhatIfFlags, node: string | undefined): Promise<void> {
  const report = await withClient(io, flags, (session) => whatIf(session, { node, readDevices: flags.devices }));
  if (flags.json) io.out(`${JSON.stringify({ ok: report.isSurvived, ...report })}\n`);
  else io.out(asLines(reportLines(report, node !== undefined, renderOptions(io))));
  if (!report.isSurvived) throw refused("not-survived", "");
}

function reportLines(report: WhatIfReport, isDetailed: boolean, screen: RenderOptions): string[] {
  const { losses, offlineNodes, alreadyDown, missingFiles = [], restartFaults = [] } = report;
  const remarks = [
    ...[...restartFaults, ...missingFiles].map(({ text }) => `Fault: ${text}`),
    ...new Set(losses.flatMap(({ warnings }) => warnings.map(warningText))),
    ...(offlineNodes.length === 0 ? [] : [`Offline already: ${offlineNodes.join(", ")}.`]),
    ...(alreadyDown.length === 0 ? [] : [`Down already, and not counted: ${someNames(alreadyDown)}.`]),
    ...report.notes.map(({ text }) => text),
    ...(isDetailed ? [] : ['"systole what-if NODE" shows the details.']),
  ];
  const sections = [
    wrap(report.summary, "", screen, VERDICTS[report.verdict].tone),
    ...(isDetailed ? losses.flatMap((loss) => detailSections(loss, screen)) : [overviewLines(losses, screen)]),
    evidenceLines(report.evidence, report.epochMs).flatMap(({ text, tone }) => wrap(text, "", screen, tone)),
    remarks.flatMap((text) => wrap(text, "", screen)),
  ];
  return sections.filter((lines) => lines.length > 0).flatMap((lines, at) => (at === 0 ? lines : ["", ...lines]));
}

function warningText({ text, isNote }: Remark): string {
  return `${isNote ? "Note" : "Warning"}: ${text}`;
}

function overviewLines(losses: readonly NodeLoss[], screen: RenderOptions): string[] {
  const rows = losses.map(({ node, verdict, isSurvived, downtime }) => [
    span(node, "bold"),
    span(VERDICTS[verdict].word, VERDICTS[verdict].tone),
    span(isSurvived && downtime !== undefined ? `downtime: ${downtime.text}` : ""),
  ]);
  const heads = columns(rows, "  ", screen);
  return losses.flatMap(({ summary }, at) => [heads[at] ?? "", ...wrap(summary, "  ", screen)]);
}

function detailSections({ quorum, fencing, effects, downtime, doubts }: NodeLoss, screen: RenderOptions): string[][] {
  const heading = (text: string): string => line([span(text, "bold")], screen);
  const services = effects.length === 0 ? ["  No service is affected."] : effectLines(effects, screen);
  return [
    [heading("Quorum and fencing"), ...wrap(quorum.text, "  ", screen), ...wrap(fencing.text, "  ", screen)],
    [heading("Services"), ...services],
    doubts.length === 0 ? [] : [heading("Not verified"), ...doubts.flatMap(({ text }) => wrap(text, "  ", screen))],
    downtime === undefined
      ? []
      : [heading(`Longest downtime: ${downtime.text} (${downtime.resource})`), ...stepLines(downtime, screen)],
  ];
}

function effectLines(effects: readonly Effect[], screen: RenderOptions): string[] {
  const rows = effects.map((effect) => [
    span(`  ${effect.resource}`),
    span(effect.text, isFailure(effect) ? "bad" : "plain"),
    span(effect.downtime === undefined ? "" : `downtime: ${effect.downtime.text}`),
    span(effect.isByDesign ? "by design" : (effect.basis ?? ""), "dim"),
  ]);
  const heads = columns(rows, "  ", screen);
  return effects.flatMap(({ reasons }, at) => [
    heads[at] ?? "",
    ...reasons.flatMap(({ text }, index) => wrap(`${index === 0 ? "because" : "and"} ${text}`, "    ", screen)),
  ]);
}

function stepLines({ steps }: Downtime, screen: RenderOptions): string[] {
  const rows = steps.map(({ action, resource, node, durationMs, source }) => [
    span(`  ${action} ${resource === undefined ? node : `${resource} on ${node}`}`),
    span(source === "none" ? "?" : `${(durationMs / 1_000).toFixed(2)} s`),
    span(SOURCES[source], "dim"),
  ]);
  return columns(rows, "  ", screen);
}
