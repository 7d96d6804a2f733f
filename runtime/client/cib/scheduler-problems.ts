// What the scheduler finds in a configuration, for the commands that verify one.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { EventCode } from "../../kernel/event-codes.ts";
import { locationOf, type Problem, Problems } from "../../model/validate/problem.ts";
import { surveyConfiguration } from "../../model/validate/structure.ts";
import { readCluster } from "../../services/scheduler/read.ts";
import { scheduleOptionsAt } from "../schedule-options.ts";

/** The scheduler's problems that concern the cluster's state, not its configuration. */
export const OF_STATE: ReadonlySet<EventCode> = new Set([
  "multiply-active",
  "unclean-not-fenced",
  "stopped-until-unfenced",
]);

/** The validation and the check of the agents report these. */
const CHECKED_ELSEWHERE: ReadonlySet<EventCode> = new Set(["no-fence-device", "agent-not-promotable"]);

/** All are warnings, because a cluster accepts such a configuration. `validated`: the result of `validateCib`. */
export function schedulerProblems(cib: Element, validated: readonly Problem[]): Problem<EventCode>[] {
  const configuration = childNamed(cib, "configuration");
  if (configuration === undefined || validated.some(({ severity }) => severity === "error")) return [];

  const problems = readCluster(cib, scheduleOptionsAt(Date.now()))
    .problems.filter(({ code }) => !OF_STATE.has(code) && !CHECKED_ELSEWHERE.has(code))
    .filter(({ code, element }) => code !== "constraint-ignored" || !namesCloneMember(element, validated));
  if (problems.length === 0) return [];

  const root = { parent: undefined, name: "cib", id: undefined };
  const { byId } = surveyConfiguration(configuration, root, new Problems("errors"));
  return problems.map(({ code, element = "", text }) => {
    const place = byId.get(element)?.place ?? root;
    return { severity: "warning", code, ...locationOf(place), text };
  });
}

/** True if the validation has reported that the constraint names a member of a clone. */
export function namesCloneMember(constraint: string | undefined, validated: readonly Problem[]): boolean {
  return validated.some(({ code, path }) => code === "clone-member" && path.includes(`[@id='${constraint}']`));
}
