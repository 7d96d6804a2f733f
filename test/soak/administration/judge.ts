// The rules of a trial, on what was seen before and after its step.

import type { Trial } from "./plan.ts";

/** The running copies of a service by node, from the process tables. A restart changes the value. */
export type Copies = Readonly<Record<string, string>>;

/** One service at one moment. */
export interface Sighting {
  readonly copies: Copies;
  /** The nodes on which the status shows it. */
  readonly shownOn: readonly string[];
  readonly isShownFailed: boolean;
  readonly isServed: boolean;
  /** The exit code and the line of `status --check`. */
  readonly check: { readonly code: number | null; readonly text: string };
}

export interface Bystander {
  readonly name: string;
  readonly before: Copies;
  readonly after: Copies;
  readonly isServed: boolean;
  readonly longestGapMs: number;
}

export interface Evidence {
  readonly active: string;
  readonly standby: string;
  readonly hasStepSucceeded: boolean;
  /** The copies before the step, and when it had ended. */
  readonly before: Copies;
  readonly afterStep: Copies;
  /** After one round of checks. */
  readonly last: Sighting;
  readonly isIdle: boolean;
  readonly fenced: readonly string[];
  /** The starts, stops and failed operations since the phase began. */
  readonly operations: readonly { readonly resource: string; readonly node: string; readonly code: string }[];
  readonly bystanders: readonly Bystander[];
}

export interface Finding {
  readonly code: string;
  readonly text: string;
}

type Rule = readonly [isBroken: boolean, code: string, text: string];

const CRITICAL = 2;
/** A client on a busy machine misses a few requests, too. */
const MAX_GAP_MS = 20_000;

export function judge(trial: Trial, evidence: Evidence): Finding[] {
  const { fenced, isIdle, last } = evidence;
  // All else follows from a fence.
  if (fenced.length > 0) return [{ code: "fenced", text: `${fenced.join(" and ")} was fenced` }];

  return [
    ...findingsOf([[!isIdle, "busy", "the cluster does not come to rest"]]),
    ...disagreements(trial, last),
    ...findingsOf([...serviceRules(trial, evidence), ...bystanderRules(trial, evidence)]),
  ];
}

/** Compares the status with the process tables and the client. */
export function disagreements({ service, phase }: Trial, sighting: Sighting): Finding[] {
  const { copies, shownOn, isShownFailed, isServed, check } = sighting;
  const shouldRun = phase !== "stopping";
  const dead = shownOn.filter((node) => copies[node] === undefined);
  const strays = Object.keys(copies).filter((node) => !shownOn.includes(node));
  const isReported = check.code === CRITICAL && check.text.includes(service.name);

  return findingsOf([
    [dead.length > 0, "dead-but-shown", `the status shows it on ${dead}, where it does not run`],
    [strays.length > 0 && !isReported, "copy-hidden", `it runs on ${strays}, and no critical problem says so`],
    [strays.length === 0 && check.code === CRITICAL, "false-alarm", "the check is critical without a stray copy"],
    [shouldRun && (shownOn.length !== 1 || isShownFailed), "not-recovered", "it is not shown healthy on one node"],
    [shouldRun && !isServed, "not-served", "the client is not served"],
    [!shouldRun && shownOn.length > 0, "not-stopped", `the status still shows it on ${shownOn}`],
    [isServed && Object.keys(copies).length === 0, "served-by-nothing", "the client is served without a copy"],
  ]);
}

function serviceRules({ service, step, place, phase }: Trial, evidence: Evidence): Rule[] {
  const { active, standby, before, afterStep, last, operations, hasStepSucceeded } = evidence;
  const isOnActive = place === "active";
  const hasFailed = isOnActive && phase !== "stopping" && step.breaks?.(service) === true;
  const own = operations.filter(({ resource }) => resource === service.name);
  const failures = own.filter(({ code }) => code.endsWith("-failed"));
  const ordered = { starting: "start", running: undefined, stopping: "stop" }[phase];
  const unordered = own.filter(({ code, node }) => !code.endsWith("-failed") && (code !== ordered || node !== active));

  const mayBeReplaced = phase === "stopping" || (isOnActive && step.restarts !== undefined);
  const isReplaced = before[active] !== undefined && last.copies[active] !== before[active];
  const strays = Object.keys(last.copies).filter((node) => !last.shownOn.includes(node));
  const unexplained = strays.filter((node) => step.starts === undefined || node !== evidence[place]);
  const isStartedByHand = !isOnActive && step.starts === "surely" && hasStepSucceeded;
  const isCopyKept = afterStep[standby] !== undefined && last.copies[standby] === afterStep[standby];

  return [
    [!hasFailed && last.shownOn.includes(standby), "moved", `it has moved to ${standby} without having failed`],
    [!hasFailed && failures.length > 0, "false-failure", `it has not failed, but: ${listed(failures)}`],
    [!hasFailed && unordered.length > 0, "needless-operation", `it has not failed, but: ${listed(unordered)}`],
    [!mayBeReplaced && isReplaced, "disturbed", `its daemon on ${active} was stopped or replaced`],
    [isStartedByHand && !isCopyKept, "copy-disturbed", `the copy that was started on ${standby} was not left alone`],
    [unexplained.length > 0, "left-running", `it runs on ${unexplained}, where the step has not started it`],
  ];
}

function bystanderRules({ service, step, place }: Trial, evidence: Evidence): Rule[] {
  // A service that moves takes its address along.
  const related = evidence.last.shownOn.includes(evidence.standby)
    ? [service.name, `${service.name}-ip`]
    : [service.name];
  const others = evidence.operations.filter(({ resource }) => !related.includes(resource));

  const rules = evidence.bystanders.flatMap(({ name, before, after, isServed, longestGapMs }): Rule[] => {
    const mayBeReplaced = step.restarts === "all" && before[evidence[place]] !== undefined;
    const describe = (copies: Copies) => JSON.stringify(mayBeReplaced ? Object.keys(copies) : copies);
    const hasGap = !isServed || (!mayBeReplaced && longestGapMs > MAX_GAP_MS);
    return [
      [describe(before) !== describe(after), "other-replaced", `${name}: ${describe(before)}, then ${describe(after)}`],
      [hasGap, "other-not-served", `the client of ${name} was not served for ${Math.round(longestGapMs)} ms`],
    ];
  });
  return [[others.length > 0, "other-touched", `the cluster has touched others: ${listed(others)}`], ...rules];
}

function listed(operations: Evidence["operations"]): string {
  return [...new Set(operations.map(({ code, resource, node }) => `${code} of ${resource} on ${node}`))].join(", ");
}

function findingsOf(rules: readonly Rule[]): Finding[] {
  return rules.filter(([isBroken]) => isBroken).map(([, code, text]) => ({ code, text }));
}
