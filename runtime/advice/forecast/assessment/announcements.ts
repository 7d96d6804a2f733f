// Decides which changes of the assessment are worth an event and an alert: a new fault, and the end of the last one.

import type { Fault, Readiness } from "../../../model/status/readiness-schema.ts";
import type { RiskChange } from "../../../services/alerts/events.ts";
import { FAULTS } from "../../table/failover.ts";

/** Further simultaneous faults are only counted. */
const MAX_NAMED = 3;
const EXPECTED = Object.entries(FAULTS).flatMap(([code, row]) => ("followsPlannedWork" in row ? code : []));

/** These are read from the CIB, so they are never unseen. If one were kept, the next would not alert. */
const FROM_CIB = ["patch-halted", "maintenance-overdue"];

export class Announcements {
  /** For each fault, whether it was announced only as planned. Then it is announced again if it outlasts the work. */
  #announced: ReadonlyMap<string, boolean> = new Map();

  /**
   * `isComplete`: every member has contributed. Otherwise a fault that is missing may only be unseen.
   * Nor does the risk end while a fault waits for its confirmation.
   */
  next(readiness: Readiness, isComplete: boolean, hasPlannedWork = false): RiskChange | undefined {
    const { isCurrent, faults, unconfirmed = [], text } = readiness;
    if (!isCurrent) return undefined;
    const before = this.#announced;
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

/** Without the text, which may quote a measurement. */
function keyOf({ code, node = "" }: Pick<Fault, "code" | "node">): string {
  return `${code} ${node}`;
}
