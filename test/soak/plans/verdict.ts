// Judges this scheduler's plan for one moment against the release's.

import { isEquivalent, planDifferences } from "../../../runtime/formats/plan-equivalence.ts";
import { transitionElement } from "../../../runtime/formats/transition-xml.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { isFrozenPartition } from "../../../runtime/services/scheduler/observe/queries.ts";
import { readCluster } from "../../../runtime/services/scheduler/read.ts";
import { scheduleCluster } from "../../../runtime/services/scheduler/schedule.ts";
import { lacksQuorum } from "../../../runtime/services/scheduler/verify/permissions.ts";
import { classOf } from "./classes.ts";
import { outcomeOf, runnablePart, withoutDeadActions } from "./outcome.ts";
import type { Episode } from "./stories.ts";

/** The verifier objects; an upgrade would disturb a settled cluster; a difference is in no class. */
export const FAILURES: readonly string[] = ["unsafe", "moves", "unexplained"];

export interface Finding {
  /** A failure, a class of differences, or `slower` for an equivalent plan with a longer chain. */
  readonly verdict: string;
  readonly details: readonly string[];
}

export function judge({ cib, nowEpochSeconds, phase }: Episode, reference: Element): Finding | undefined {
  // `simulate`, which plans for the release, takes secrets to be removed.
  const cluster = readCluster(cib, { nowEpochSeconds, md5Hex, secretsRemoved: true });
  const { graph, problems } = scheduleCluster(cluster);
  const objections = problems.filter(({ code }) => code === "plan-unsafe").map(({ text }) => text);
  if (objections.length > 0) return { verdict: "unsafe", details: objections };

  const plan = transitionElement(graph, 1);
  const written = planDifferences(reference, plan);
  const whole = isEquivalent(written) ? written : planDifferences(withoutDeadActions(reference), plan);
  if (isEquivalent(whole)) return whole.slower.length > 0 ? { verdict: "slower", details: whole.slower } : undefined;

  const { synapses, isStuck } = runnablePart(reference, lacksQuorum(cluster) && !isFrozenPartition(cluster));
  const ours = outcomeOf(cluster, graph);
  const theirs = outcomeOf(cluster, { ...graph, synapses });
  const differences = planDifferences(transitionElement(theirs.graph, 1), plan);
  const details = Object.entries(differences).flatMap(([kind, items]) =>
    items.map((item: string) => `${kind}: ${item}`),
  );

  if (ours.disturbs && !theirs.disturbs && !isStuck) return { verdict: "moves", details };
  if (phase === "reference") return undefined;
  return { verdict: classOf({ ...differences, cluster, ours, theirs, isStuck }) ?? "unexplained", details };
}
