// Enters the faults of the readiness assessment in the list of problems, and decides which changes are worth an event
// and an alert: a new fault, and the end of the last one. A fault is a problem that endangers a failover.

import { given } from "../../../kernel/objects.ts";
import { type Fault, faultKey } from "../../../model/status/readiness-schema.ts";
import { BLANK, type ProblemList } from "./list.ts";

/** Further simultaneous faults are only counted. */
const MAX_NAMED = 3;

/**
 * These faults are read from the CIB, so an assessment cannot overlook them. They are forgotten as soon as they are
 * absent, or their next occurrence would raise no alert.
 */
const FROM_CIB = ["patch-halted", "maintenance-overdue", "fence-loop"];

/** The key of the entry that is open from the first unplanned risk until the last risk has ended. */
const UNPLANNED = "unplanned";

/** The result of a readiness assessment. */
export interface Assessed {
  readonly type: "assessed";
  readonly faults: readonly Fault[];
  /** The codes of the faults that the present planned work is expected to cause. */
  readonly expected: readonly string[];
  /** Every member has contributed, and no fault awaits its confirmation. Otherwise an absent risk is kept. */
  readonly isConclusive: boolean;
  readonly text: string;
}

/** The readiness assessment has found a new problem that puts a failover at risk, or the last such problem is gone. */
export interface RiskChange {
  readonly atRisk: boolean;
  readonly isPlanned?: boolean;
  readonly text: string;
}

/** Identifies a risk without its text, which may quote a changing measurement. */
const riskKey = ({ code, node = "" }: Fault): string => `${code} ${node}`;

/** Keeps the faults for the next coordinator, and for the time after a restart. */
export function enterFaults(faults: readonly Fault[], list: ProblemList, epochMs: number): void {
  const added = new Map(faults.map((fault) => [faultKey(fault), fault]));
  for (const entry of list.open("fault")) if (!added.delete(entry.key)) list.end(entry, epochMs);
  for (const [key, { code, text, command, node }] of added)
    list.begin({ ...BLANK, kind: "fault", key, code, text, command, ...given({ node }) }, epochMs);
}

/** Returns the change to announce, if any. `repeats`: the faults are announced even if they were before. */
export function enterRisks(assessed: Assessed, repeats: boolean, list: ProblemList, epochMs: number) {
  const { faults, expected, isConclusive, text } = assessed;
  const before = new Map(list.open("risk").map((entry) => [entry.key, entry]));
  const unplanned = before.get(UNPLANNED);
  before.delete(UNPLANNED);

  // A fault that was announced as unplanned stays so. A planned one is announced again if it outlasts the work.
  const wasPlanned = (fault: Fault) => before.get(riskKey(fault))?.isPlanned === true;
  const isNew = (fault: Fault) => !before.has(riskKey(fault));
  const isPlanned = (fault: Fault) => expected.includes(fault.code) && (isNew(fault) || wasPlanned(fault));
  const changed = faults.filter((fault) => isNew(fault) || isPlanned(fault) !== wasPlanned(fault));
  for (const fault of changed) {
    const mark = isPlanned(fault) ? ({ isPlanned: true } as const) : {};
    list.begin({ ...BLANK, kind: "risk", key: riskKey(fault), code: fault.code, ...mark }, epochMs);
  }

  const present = new Set(faults.map(riskKey));
  const ended = [...before.values()].filter(
    ({ key, code }) => !present.has(key) && (isConclusive || FROM_CIB.includes(code)),
  );
  for (const entry of ended) list.end(entry, epochMs);

  const announced = repeats ? faults : changed;
  if (unplanned === undefined && !announced.every(isPlanned))
    list.begin({ ...BLANK, kind: "risk", key: UNPLANNED }, epochMs);
  if (announced.length > 0) return { change: newRisk(announced, announced.every(isPlanned)), isAllClear: false };
  if (before.size === 0 || ended.length < before.size) return undefined;

  if (unplanned !== undefined) list.end(unplanned, epochMs);
  const change: RiskChange = { atRisk: false, text: `No fault endangers a failover any more. ${text}` };
  return { change, isAllClear: unplanned !== undefined };
}

function newRisk(faults: readonly Fault[], isPlanned: boolean): RiskChange {
  const named = faults.slice(0, MAX_NAMED).map(({ text }) => text);
  const more = faults.length > MAX_NAMED ? [`Further faults: ${faults.length - MAX_NAMED}.`] : [];
  return { atRisk: true, isPlanned, text: ["A failover is at risk.", ...named, ...more].join(" ") };
}
