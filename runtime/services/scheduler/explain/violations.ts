// Reports what the verifier has dropped from a plan.

import { given } from "../../../kernel/objects.ts";
import type { Task } from "../order/plan.ts";
import type { PlanRemark, Reason } from "../result.ts";
import type { Verdict, Violation } from "../verify/verify.ts";

/** The most violations that are reported one by one. Further ones are only counted. */
const MAX_PROBLEMS = 10;

/** The tasks that could run, but are not in the graph, and what the operator is told of them. */
interface Omissions {
  readonly problems: readonly PlanRemark[];
  readonly dropped: ReadonlyMap<Task, Reason>;
}

/** Turns the verdict into problems and reasons. `tasks` are in the order of their actions, whose ids count from 1. */
export function reportViolations({ violations, dropped }: Verdict, tasks: Iterable<Task>): Omissions {
  if (violations.length === 0) return { problems: [], dropped: new Map() };

  const reasons = [...tasks].flatMap((task, index): [Task, Reason][] => {
    const violation = dropped.get(index + 1);
    return violation === undefined ? [] : [[task, reasonOf(violation, index + 1)]];
  });
  const more = violations.length - MAX_PROBLEMS;
  const problems = violations.slice(0, MAX_PROBLEMS).map(problemOf);
  const text = `${more} more unsafe actions were dropped from the plan.`;
  if (more > 0) problems.push({ severity: "error", code: "plan-unsafe", text });
  return { problems, dropped: new Map(reasons) };
}

function nameOf({ action: { operation, primitive, operationKey, node } }: Violation): string {
  return `the ${operation} of ${primitive?.id ?? operationKey}${node === undefined ? "" : ` on ${node}`}`;
}

function problemOf(violation: Violation): PlanRemark {
  const text =
    `Critical: ${nameOf(violation)} was dropped from the plan, with all that depends on it, because ${violation.text}. ` +
    `This is a bug in the scheduler (check ${violation.check}). Run "systole report", and send the result with a bug report.`;
  return { severity: "error", code: "plan-unsafe", ...given({ element: violation.action.primitive?.id }), text };
}

function reasonOf(violation: Violation, id: number): Reason {
  const { action, text } = violation;
  const subject = action.id === id ? "it" : `${nameOf(violation)}, which it waits for,`;
  const about = given({ resource: action.primitive?.id, node: action.node });
  return { code: "plan-unsafe", text: `the verifier has found ${subject} unsafe: ${text}`, ...about };
}
