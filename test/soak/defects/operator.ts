// Asks the commands that are judged, on the active node, and classifies their answers.

import assert from "node:assert/strict";
import type { NodeLoss, WhatIfReport } from "../../../runtime/advice/forecast/types.ts";
import type { ComparisonReport } from "../../../runtime/client/diagnostics/compare.ts";
import type { Checkup } from "../../../runtime/client/diagnostics/doctor.ts";
import type { DrillResult } from "../../../runtime/client/drill/types.ts";
import { eventually } from "../../eventually.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import type { Site } from "./site.ts";

export interface Assessment {
  /** `fault`: the loss is not called `survives`, or doctor has a finding. `difference`: only `compare` shows one. */
  readonly kind: "fault" | "difference" | "nothing";
  readonly text: string;
}

export interface Drill {
  /** `skipped`: it has not tried the standby. */
  readonly kind: "proven" | "failed" | "skipped";
  readonly text: string;
}

/** A command that ends with an error has found nothing, so this throws. */
async function query<Answer>({ cluster }: Site, node: ClusterNode, command: string): Promise<Answer> {
  const { out, err } = await cluster.attempt(node, `systole ${command} --json`);
  if (!out.startsWith("{") || "error" in JSON.parse(out)) throw new Error(`systole ${command}: ${out}${err}`);
  return JSON.parse(out);
}

export async function doctorFindings(site: Site, node: ClusterNode): Promise<string[]> {
  const { findings } = await query<Checkup>(site, node, "doctor");
  return findings.map((finding) => `${finding.node}: ${finding.text}`);
}

/** A cluster that is merely busy has not found a defect, so it is asked again. */
function predictLoss(site: Site): Promise<NodeLoss> {
  return eventually(async () => {
    const { losses } = await query<WhatIfReport>(site, site.active, `what-if ${site.active.name}`);
    return losses.find(({ doubts }) => doubts.every(({ code }) => code !== "busy"));
  }, "the cluster is idle");
}

function describeLoss({ verdict, summary, doubts }: NodeLoss): string {
  const details = doubts.map(({ text }) => text).filter((text) => !summary.includes(text));
  return [`${verdict}:`, summary, ...details].join(" ");
}

/** Waits for the replica, so that any later doubt is due to the defect. */
export async function awaitReadiness(site: Site): Promise<void> {
  await eventually(async () => {
    const loss = await predictLoss(site);
    assert.ok(loss.verdict === "survives", describeLoss(loss));
    return true;
  }, "the healthy cluster survives the loss of its active node");
}

/** `labFindings`: what doctor says of these machines without the service. */
export async function assess(site: Site, labFindings: readonly string[]): Promise<Assessment> {
  const loss = await predictLoss(site);
  if (loss.verdict !== "survives") return { kind: "fault", text: describeLoss(loss) };

  const findings = (await doctorFindings(site, site.active)).filter((text) => !labFindings.includes(text));
  if (findings.length > 0) return { kind: "fault", text: `doctor: ${findings.join(" ")}` };

  const { comparisons } = await query<ComparisonReport>(site, site.active, "compare");
  const texts = comparisons.flatMap(({ differences }) => differences.map(({ path, text }) => `${path} ${text}`));
  return { kind: texts.length > 0 ? "difference" : "nothing", text: texts.join("; ") };
}

export async function drill(site: Site): Promise<Drill> {
  const { active, standby, service } = site;
  const { isProven, steps, problems } = await query<DrillResult>(site, active, `drill ${service.resource} --yes`);
  const stepTexts = steps.map(({ node, outcome, cause }) => `${node} ${outcome}${cause ? `: ${cause}` : "."}`);
  const text = [...stepTexts, ...problems].join(" ");
  if (isProven) return { kind: "proven", text };

  const isSkipped = steps.some(({ node, outcome }) => node === standby.name && outcome === "skipped");
  return { kind: isSkipped ? "skipped" : "failed", text };
}
