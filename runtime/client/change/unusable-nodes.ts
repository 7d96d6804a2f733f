// Warns when a change leaves a resource with a negative, but finite, score on a node. Such a score looks like a mere
// preference, but acts as a ban.

import type { Problem } from "../../advice/problem.ts";
import { scheduleOptionsAt } from "../../advice/schedule-options.ts";
import { problem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { subtree } from "../../model/cib/elements.ts";
import { configSection } from "../../model/cib/sections.ts";
import { commandLine } from "../../model/command-line.ts";
import { addScores, INFINITY } from "../../model/values/score.ts";
import type { CibPair } from "./types.ts";

export async function newlyUnusableNodes({ before, after }: CibPair): Promise<Problem[]> {
  const constraints = configSection(after, "constraints");
  const isPossible = subtree(constraints).some(({ attributes: { score = "" } }) => /^-\d/.test(score));
  if (!isPossible || constraints === configSection(before, "constraints") || isPartialView(before)) return [];

  const known = new Set((await unusableNodes(before)).map(({ subject }) => subject));
  return (await unusableNodes(after)).filter(({ subject }) => !known.has(subject));
}

/**
 * A problem for each resource and node whose scores add up to a finite negative number. Stickiness is left out, because
 * it does not help a resource to start.
 */
async function unusableNodes(cib: Element): Promise<Problem[]> {
  const { readCluster } = await import("../../services/scheduler/read.ts");
  const { nodes, locations, colocations } = readCluster(cib, scheduleOptionsAt(Date.now()));
  const placing = locations.filter(({ role }) => role !== "Promoted");

  return [...groupBy(placing, ({ subject }) => subject.service)].flatMap(([service, serviceLocations]) => {
    const attractions = colocations
      .filter(({ dependent, score }) => dependent.service === service && score > 0 && score < INFINITY)
      .map(({ score }) => score);

    return nodes.flatMap((node) => {
      const total = [...serviceLocations.map(({ scores }) => scores.get(node) ?? 0), ...attractions].reduce(
        addScores,
        0,
      );
      const cause = serviceLocations.find(({ scores }) => (scores.get(node) ?? 0) < 0);
      if (cause === undefined || total >= 0 || total <= -INFINITY) return [];

      // The command replaces a score for the node, but not a rule.
      const { subject, origin } = cause;
      const removal = origin.element === undefined ? "" : `, remove the constraint ${origin.constraint} and run`;
      const command = commandLine("constraint", "add", subject.id, "last-resort-on", node.name);
      const text = `${subject.id} can never start on ${node.name}, even if no other node is left, because its scores there add up to ${total}. To use ${node.name} only as a last resort${removal}: ${command}`;
      return problem("node-unusable", text, `${subject.id} on ${node.name}`);
    });
  });
}
