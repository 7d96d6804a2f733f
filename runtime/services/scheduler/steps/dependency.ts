// A dependency between instances: the `dependents` need something of `first`. The rules in rules.ts carry claims along
// it, such as "db cannot start, so web cannot start". Its kind selects the rules that apply.

import type { Verb } from "../compile/cluster.ts";
import type { Instance } from "../observe/state.ts";
import type { Tie } from "./step.ts";

export type Rows = readonly (readonly Instance[])[];

export type DependencyKind =
  /** By a mandatory ordering, a dependent can take its step, and keep its role, only if `first` can take its own. */
  | "required"
  /** Likewise, but a dependent that has its role already may keep it. */
  | "one-way"
  /** By a symmetrical ordering, a dependent repeats its step when `first` takes its own. */
  | "repeated"
  /** A dependent runs on top of `first`, or of its promoted role, by a symmetrical ordering. */
  | "underlying"
  | "underlying-role"
  /** `first` is a copy of a prerequisite, on the node to which a dependent is to migrate. */
  | "vacating"
  /** A dependent is active, and would have to restart if `first` started. */
  | "beneath"
  /** A dependent must run with `first`, by a mandatory colocation. */
  | "colocated"
  /** `first` are the copies of an interleaved clone that run on top of a dependent, and have to go down before it. */
  | "stacked"
  /** A dependent follows `first` in an ordered group. */
  | "sequence"
  /** `first` is the address of a container. */
  | "addressed"
  /** A dependent runs inside `first`. */
  | "hosted"
  /** `first` is the connection to the node on which a dependent is to run, or runs now. */
  | "connected"
  | "reached"
  /** That connection is down, and no fence will stop what runs behind it. */
  | "cut-off"
  /** `first` gives up the promoted role that a dependent takes. */
  | "succession";

export interface Dependency {
  readonly kind: DependencyKind;
  /** The constraint or structure that it comes from. */
  readonly tie: Tie;
  /** The prerequisites, by row. A row can take a step only if all its instances can, and `minimum` rows are needed. */
  readonly first: Rows;
  readonly minimum: number;
  readonly firstVerb: Verb;
  readonly dependents: readonly Instance[];
  readonly thenVerb: Verb;
}

/** The dependents' start needs that of all of `first`. */
export function between(
  kind: DependencyKind,
  tie: Tie,
  first: readonly Instance[],
  dependents: readonly Instance[],
): Dependency {
  return { kind, tie, first: [first], minimum: 1, firstVerb: "start", dependents, thenVerb: "start" };
}

/** The rows with only the instances that `keeps` accepts, and without the rows that this leaves empty. */
export function restrict(rows: Rows, keeps: (instance: Instance) => boolean): Rows {
  if (rows.every((row) => row.length > 0 && row.every(keeps))) return rows;
  return rows.map((row) => row.filter(keeps)).filter((row) => row.length > 0);
}
