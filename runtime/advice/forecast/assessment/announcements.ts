// Decides which changes of the readiness assessment are worth an event and an alert: a new fault, and the end of the
// last one.

import type { Fault, Readiness } from "../../../model/status/readiness-schema.ts";
import type { RiskChange } from "../../../services/alerts/events.ts";
import { FAULTS } from "../../table/failover.ts";

/** Further simultaneous faults are only counted. */
const MAX_NAMED = 3;
/** The codes of the faults that planned work is expected to cause. */
const EXPECTED = Object.entries(FAULTS).flatMap(([code, row]) => ("followsPlannedWork" in row ? code : []));

/**
 * These faults are read from the CIB, so an assessment cannot overlook them. They are forgotten as soon as they are
 * absent, or their next occurrence would raise no alert.
 */
const FROM_CIB = ["patch-halted", "maintenance-overdue", "fence-loop"];

export class Announcements {
  /**
   * The announced faults, by key. The value is true if the fault was announced only as a result of planned work. Such a
   * fault is announced again if it outlasts the work.
   */
  #announced: ReadonlyMap<string, boolean> = new Map();

  /**
   * Returns the change to announce for a new assessment, if any. `isComplete`: every member has contributed to it.
   * Otherwise an absent fault may only have been overlooked, and is kept. The same holds while a fault is unconfirmed.
   */
  next(readiness: Readiness, isComplete: boolean, hasPlannedWork = false): RiskChange | undefined {
    const { isCurrent, faults, unconfirmed = [], text } = readiness;
    if (!isCurrent) return undefined;

    const before = this.#announced;
    // A fault that was already announced as unplanned stays so.
    const isPlanned = (fault: Fault) =>
      hasPlannedWork && EXPECTED.includes(fault.code) && before.get(keyOf(fault)) !== false;
    const present = faults.map((fault) => [keyOf(fault), isPlanned(fault)] as const);
    const isSettled = isComplete && unconfirmed.length === 0;
    const unseen = isSettled ? [] : [...before].filter(([key]) => !FROM_CIB.some((code) => key.startsWith(`${code} `)));
    this.#announced = new Map([...unseen, ...present]);

    const added = faults.filter((fault) => before.get(keyOf(fault)) !== isPlanned(fault));
    if (added.length === 0) {
      const isOver = before.size > 0 && this.#announced.size === 0;
      return isOver ? { atRisk: false, text: `No fault endangers a failover any more. ${text}` } : undefined;
    }
    const named = added.slice(0, MAX_NAMED).map((fault) => fault.text);
    const more = added.length > MAX_NAMED ? [`Further faults: ${added.length - MAX_NAMED}.`] : [];
    return {
      atRisk: true,
      isPlanned: added.every(isPlanned),
      text: ["A failover is at risk.", ...named, ...more].join(" "),
    };
  }
}

/** Identifies a fault without its text, which may quote a changing measurement. */
function keyOf({ code, node = "" }: Pick<Fault, "code" | "node">): string {
  return `${code} ${node}`;
}
