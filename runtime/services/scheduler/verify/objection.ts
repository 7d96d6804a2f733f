// The result of a check.

import type { Change, Course } from "./course.ts";

export type CheckName =
  | "cycle"
  | "second-copy"
  | "excess-primary"
  | "fence"
  | "unreachable"
  | "quorum"
  | "ticket"
  | "location"
  | "colocation"
  | "order"
  | "group"
  | "capacity"
  | "unmanaged";

export interface Objection {
  readonly change: Change;
  /** Completes "because ...". */
  readonly text: string;
}

/** A check objects only to an operation of the plan, never to the state that the plan finds. */
export type Check = (course: Course) => Iterable<Objection>;
