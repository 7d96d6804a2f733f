// ACLs can hide the cause of a visible resource's problem, so that the filtered status lacks the problem. This finds
// such problems, and replaces each by `details-hidden`, which tells only its code and severity.

import { mentions, type Privileges } from "../../model/acl/privileges.ts";
import { baseId } from "../../model/cib/resources.ts";
import { isConnection, withMembers } from "../../model/status/kinds.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { eachInSteps, type Steps } from "../../model/steps.ts";
import { resourceProblems } from "../checks/resources.ts";
import { bySeverity, distinct, merged, newIn, problemLine } from "../problem.ts";
import { faultProblem, problem } from "../table.ts";

/**
 * `whole` is the unfiltered status, and `shown` what the user gets. A visible resource gets `details-hidden` if its
 * worst problem in `whole` is more severe than its worst in `shown`, so that a check does not call it healthy.
 */
export function* hiddenProblems(whole: ClusterStatus, shown: ClusterStatus, privileges: Privileges): Steps<Problem[]> {
  // A connection has the name of its node, and its problems are those of the node.
  const services = shown.resources.flatMap(withMembers).filter((resource) => !isConnection(resource));
  const shownById = new Map(services.map((resource) => [resource.id, resource]));

  // The cause may be a hidden member, or a hidden fail count.
  const lostProblems = (resource: ResourceStatus): Problem[] => {
    const visible = shownById.get(resource.id);
    const worst = visible && worstProblem(whole, resource);
    if (visible === undefined || worst === undefined) return [];
    // The user may not read this group or clone, only some members of it.
    if (privileges.seesOnlyMembers(resource)) return resource.members.flatMap(lostProblems);

    const isLost = worst.level > (worstProblem(shown, visible)?.level ?? 0);
    return isLost ? [problem("details-hidden", resource.id, worst)] : [];
  };

  const found = lostReports(whole, shown, new Set(shownById.keys()));
  yield* eachInSteps(whole.resources, (resource) => found.push(...lostProblems(resource)));
  return distinct(found);
}

function worstProblem(status: ClusterStatus, root: ResourceStatus): Problem | undefined {
  const ids = new Set(withMembers(root).map(({ id }) => id));
  const isWithin = ({ resource }: { readonly resource: string }): boolean => ids.has(baseId(resource));
  const failures = status.failures.filter(isWithin);
  const failedOperations = status.failedOperations.filter(isWithin);

  const problems = resourceProblems({ ...status, resources: [root], failures, failedOperations });
  return bySeverity(problems)[0];
}

/**
 * The reported problems and readiness faults that `shown` lacks. They name their resources only in their text, so that
 * is searched for the visible ids. The text itself is withheld, because it may quote anything.
 */
function lostReports(whole: ClusterStatus, shown: ClusterStatus, ids: ReadonlySet<string>): Problem[] {
  const faults = whole.readiness?.faults.map(faultProblem) ?? [];
  const lost = newIn(shown.reportedProblems ?? [], merged(whole.reportedProblems ?? [], faults));

  return lost.flatMap((found) => mentions(problemLine(found), ids).map((id) => problem("details-hidden", id, found)));
}
