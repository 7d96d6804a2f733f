// Summarizes the cluster's health in one line and a few counts.

import { isLeaf } from "../../model/status/kinds.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import type { ResourceWord, States } from "../../model/status/states.ts";
import { evidenceLines } from "../forecast/readiness-evidence.ts";

export interface Health {
  readonly tone: "good" | "warn" | "bad";
  readonly headline: string;
  readonly problems: number;
  /** The number of primitives in each state that occurs. */
  readonly resources: readonly { readonly word: ResourceWord; readonly count: number }[];
  /** The comparisons and proofs behind the failover verdict, in sentences. */
  readonly evidence: readonly string[];
}

/** `problems`: most severe first. */
export function healthOf(status: ClusterStatus, states: States, problems: readonly Problem[]): Health {
  const counts = new Map<ResourceWord, number>();
  const count = ({ id, kind, members }: ResourceStatus): void => {
    const word = states.resources[id];
    if (isLeaf({ kind, members }) && word !== undefined) counts.set(word, (counts.get(word) ?? 0) + 1);
    members.forEach(count);
  };
  status.resources.forEach(count);
  const resources = [...counts].map(([word, count]) => ({ word, count })).sort((a, b) => b.count - a.count);
  const evidence = evidenceLines(status.readiness?.evidence, status.epochMs).map(({ text }) => text);
  return { ...verdict(status, problems), problems: problems.length, resources, evidence };
}

/**
 * The headline is the first that applies: a critical problem, maintenance, any other problem, a restriction that an
 * operator has left in force (other than a move), or a loss of a node that would not be survived.
 */
function verdict(status: ClusterStatus, [worst]: readonly Problem[]): Pick<Health, "tone" | "headline"> {
  if (worst?.level === 2) return { tone: "bad", headline: worst.title };
  if (status.maintenance) return { tone: "warn", headline: "Maintenance: nothing is started, stopped or recovered" };
  const restriction = status.leftBehind.find(({ kind }) => kind !== "move")?.text;
  const failover = status.readiness?.verdict === "fails" ? status.readiness.text.replace(/\.$/, "") : undefined;
  const warning = worst?.title ?? restriction ?? failover;
  return warning === undefined
    ? { tone: "good", headline: "The cluster is healthy" }
    : { tone: "warn", headline: warning };
}
