// Marks a result that does not show the state of its service, which may therefore still run. The mark goes from the
// agent's outcome to the entry of the operation history.

import type { Element } from "../../kernel/cib/element.ts";

/**
 * - `uncallable`: the agent did not run.
 * - `unreadable`: the agent has run a probe, but could not tell the state of a service that has a start record.
 */
export const DOUBTS = ["uncallable", "unreadable"] as const;
export type Doubt = (typeof DOUBTS)[number];

/** The attribute of a history entry that holds the `Doubt`. */
export const DOUBT = "systole-doubt";

/** These begin the reason of such a result. Nodes below `FEATURES.doubts` read and write only these. */
export const DOUBT_TEXTS: Readonly<Record<Doubt, string>> = {
  uncallable: "Its agent cannot be called:",
  unreadable: "It may still run here, and its agent cannot tell.",
};

/** The doubt of a mark that has come as text, or else of the reason that a node below `FEATURES.doubts` has given. */
export function readDoubt(mark: string | undefined, reason = ""): Doubt | undefined {
  return DOUBTS.find((doubt) => (mark === undefined ? reason.startsWith(DOUBT_TEXTS[doubt]) : mark === doubt));
}

export function doubtOf({ attributes }: Element): Doubt | undefined {
  return readDoubt(attributes[DOUBT], attributes["exit-reason"]);
}
