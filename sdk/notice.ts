// What a sink's `notify` receives. An alert (alert.ts) reports an event. A notice reports a state: that a problem has
// begun or ended, or that the cluster is alive.

import type { AlertFacts } from "./alert-facts.ts";

/** What every notice has. */
export interface NoticeFacts extends Omit<AlertFacts, "planned"> {
  /**
   * A random id of the cluster, which tells sites with the same name apart. A restore from a backup changes it. It is
   * `test` in the notices of `systole alert test`.
   */
  readonly siteId: string;
}

/** A problem that makes `systole status --check` other than OK, and is not planned work. */
export interface ProblemNotice extends NoticeFacts {
  readonly kind: "problem";
  /**
   * Identifies the problem within the cluster, such as `node/n2`. It is the same in all notices about the problem,
   * whichever node sends them, and the same if the problem recurs.
   */
  readonly key: string;
  /** `open` is sent again if the severity rises. */
  readonly state: "open" | "resolved";
  /** The notice repeats an earlier `open`. Only a sink with `reminders` gets these. */
  readonly isReminder?: true;
  /** The highest severity so far. It never falls while the problem is open. */
  readonly severity: "warning" | "critical";
  /** The problem's code, such as `link-lost`. It may change while the problem is open, and so may the texts. */
  readonly code: string;
  /** A short form of `text`. */
  readonly title: string;
  readonly sinceEpochMs: number;
  readonly node?: string;
  readonly resource?: string;
  /** The first step of the fix. Absent once the problem is resolved. */
  readonly command?: string;
}

/** A sign of life of a quorate cluster. Its absence shows that a site is dark. */
export interface Heartbeat extends NoticeFacts {
  readonly kind: "heartbeat";
  /** The time until the next one. */
  readonly intervalMs: number;
}

/** Any notice. */
export type Notice = ProblemNotice | Heartbeat;
