// The order between an orphan and the resources that may replace it, or may have depended on it.

import { isBugInjected } from "../../../kernel/injected-bug.ts";
import { groupBy, NONE } from "../../../kernel/objects.ts";
import { factOn } from "../observe/queries.ts";
import type { Node } from "../observe/state.ts";
import { agentOf, mayReplace } from "../observe/successors.ts";
import type { RoleStep } from "../steps/step.ts";
import type { Context } from "./context.ts";

export function orderOrphans(context: Context): void {
  const stops = context.agenda.roleSteps.filter(
    ({ operation, instance }) => operation === "stop" && instance.service.orphan && !instance.primitive.isFenceDevice,
  );
  if (stops.length === 0) return;

  orderReplacements(context, stops);
  orderByStarts(context, new Set(stops.map(({ node }) => node)));
}

function orderReplacements({ agenda, draft }: Context, stops: readonly RoleStep[]): void {
  if (isBugInjected(agenda.cluster.definitions.options, "orphan-not-awaited")) return;

  // A rename may come with another agent and other parameters, or be undone. So no start is known to be unrelated.
  const stopped = draft.join("orphans_stopped", stops);
  for (const instance of agenda.changing())
    if (mayReplace(instance)) draft.link(stopped, agenda.stepsOf(instance, "start"), "replacement");

  // The probe of the new id would find the orphan's service, and take it for its own.
  const stopsByAgent = groupBy(stops, ({ instance }) => agentOf(instance));
  for (const probe of agenda.chores) {
    if (probe.kind === "probe" && mayReplace(probe.instance))
      draft.linkOnSameNode(stopsByAgent.get(agentOf(probe.instance)) ?? NONE, [probe], "replacement");
  }
}

/** Nothing else is left to tell that a deleted file system lies beneath a database. */
function orderByStarts({ agenda, draft }: Context, nodes: ReadonlySet<Node>): void {
  const endings = agenda.roleSteps.filter(
    ({ operation, node, instance }) =>
      (operation === "stop" || operation === "demote") && nodes.has(node) && !instance.primitive.isFenceDevice,
  );

  for (const [node, steps] of groupBy(endings, (step) => step.node)) {
    if (agenda.cluster.distrusted.has(node)) continue;

    const latestFirst = steps.map((step) => ({ step, call: startCallOf(step) })).sort((a, b) => b.call - a.call);
    let lastOrphan: readonly RoleStep[] = NONE;
    let sinceOrphan: RoleStep[] = [];
    for (const { step } of latestFirst) {
      draft.link(lastOrphan, [step], "start-order");
      if (!step.instance.service.orphan) {
        sinceOrphan.push(step);
        continue;
      }

      draft.link(sinceOrphan, [step], "start-order");
      lastOrphan = [step];
      sinceOrphan = [];
    }
  }
}

/** The call that gave the instance its role. An orphan that a probe has found counts as the first: a group restarts only what comes after it. */
function startCallOf({ instance, node }: RoleStep): number {
  const entries = factOn(instance, node)?.history?.children ?? NONE;
  const calls = entries
    .map(({ attributes }) => attributes)
    .filter(({ interval, operation }) => interval === "0" && (operation !== "monitor" || !instance.service.orphan));
  return Math.max(0, ...calls.map((attributes) => Number(attributes["call-id"]) || 0));
}
