// What the alerts ask their host about the problems of `status --check`, and its answer. advice/paging/ computes it.

import type { Problem } from "../../../model/status/problem-schema.ts";

/** The key of a problem of the whole cluster: a lost quorum, or a power cut. */
export const CLUSTER_KEY = "cluster";

export const nodeKey = (name: string): string => `node/${name}`;

/** The host might never answer. */
export interface ProblemQuery {
  readonly type: "find-problems";
  readonly id: number;
}

/** A finding: the worst of the problems that share a key, with the text of all. */
export interface KeyedProblem extends Pick<Problem, "code" | "title" | "node" | "resource" | "command"> {
  readonly key: string;
  readonly level: 1 | 2;
  readonly text: string;
  /** The nodes that alone can see it. */
  readonly witnesses: readonly string[];
  /** The patterns of the keys of which it may be an effect. */
  readonly causes: readonly string[];
  /** `planned`: it opens no page, but keeps one open. `slow`: planned work explains it for some minutes. */
  readonly urgency: "due" | "slow" | "planned";
}

export interface Findings {
  readonly found: readonly KeyedProblem[];
  /** The patterns of the keys whose absence from `found` proves nothing. */
  readonly unexamined: readonly string[];
  /** The patterns of the keys that are in maintenance. */
  readonly inMaintenance: readonly string[];
  /** The members that have not said which problems they see. */
  readonly silent: readonly string[];
}

export interface ProblemsFound extends Findings {
  readonly type: "problems";
  /** That of the query. */
  readonly id: number;
}

/** A pattern is a key, or the beginning of one followed by `*`. */
export function matches(patterns: readonly string[], key: string): boolean {
  return patterns.some((pattern) => (pattern.endsWith("*") ? key.startsWith(pattern.slice(0, -1)) : pattern === key));
}
