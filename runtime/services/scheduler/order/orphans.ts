// The order between an orphan, which is a resource that was deleted from the configuration, and the resources that may
// replace it, or may have depended on it.

import { append, groupBy, NONE } from "../../../kernel/objects.ts";
import { START_ORDER } from "../../../model/history/entries.ts";
import { factOn } from "../observe/queries.ts";
import type { Node } from "../observe/state.ts";
import { agentOf, configuredAs, mayReplace, startedAs } from "../observe/successors.ts";
import type { RoleStep } from "../steps/step.ts";
import type { Context } from "./context.ts";
import type { Task } from "./plan.ts";

export function orderOrphans(context: Context): void {
  const { agenda } = context;
  const stops = agenda.roleSteps.filter(
    ({ operation, instance }) => operation === "stop" && !instance.primitive.isFenceDevice,
  );
  orderTakeovers(context, stops);

  const ofOrphans = stops.filter(({ instance }) => instance.service.orphan);
  if (ofOrphans.length === 0) return;

  orderReplacements(context, ofOrphans);
  orderByStarts(context, new Set(ofOrphans.map(({ node }) => node)));
}

/**
 * A start or promotion waits for the stop of a service that ran with the same agent and parameters under another id, as
 * when two resources swap their ids.
 */
function orderTakeovers({ agenda, draft }: Context, stops: readonly RoleStep[]): void {
  const released = new Map<string, RoleStep[]>();
  for (const stop of stops) {
    const fact = factOn(stop.instance, stop.node);
    const isReleased = stop.instance.service.orphan || fact?.changed !== undefined || fact?.agentChanged === true;
    if (fact !== undefined && isReleased)
      for (const service of new Set(startedAs(fact))) append(released, service, stop);
  }
  if (released.size === 0) return;

  // One barrier for each service, because many resources without parameters may be alike.
  const barriers = new Map<string, readonly Task[]>();
  for (const step of agenda.roleSteps) {
    if (step.operation !== "start" && step.operation !== "promote") continue;

    for (const service of configuredAs(agenda.cluster, step.instance, step.node)) {
      const stopped = barriers.get(service) ?? draft.join("service_released", released.get(service) ?? NONE);
      barriers.set(service, stopped);
      draft.link(stopped, [step], "replacement");
    }
  }
}

/**
 * An orphan may be the old name of any resource that runs nowhere yet. Such a resource starts after the orphans have
 * stopped, and is probed after the stop of those with its agent on that node.
 */
function orderReplacements({ agenda, draft }: Context, stops: readonly RoleStep[]): void {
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

/**
 * Stops each orphan in the reverse order of the starts on its node. Its constraints were deleted with it, so nothing
 * else tells that a deleted file system lies beneath a database.
 */
function orderByStarts({ agenda, draft }: Context, nodes: ReadonlySet<Node>): void {
  const endings = agenda.roleSteps.filter(
    ({ operation, node, instance }) =>
      (operation === "stop" || operation === "demote") && nodes.has(node) && !instance.primitive.isFenceDevice,
  );

  for (const [node, steps] of groupBy(endings, (step) => step.node)) {
    if (agenda.cluster.distrusted.has(node)) continue;

    // The coordinator lists the order of the starts. Where the list is missing, as in a preview, the call ids decide.
    const listed = new Map(node.state?.attributes[START_ORDER]?.split(" ").map((id, rank) => [id, rank]));
    const rankOf = (step: RoleStep) =>
      listed.get(factOn(step.instance, node)?.historyId ?? "") ?? listed.size + startCallOf(step);

    const latestFirst = steps.map((step) => ({ step, rank: rankOf(step) })).sort((a, b) => b.rank - a.rank);
    // Each step waits for the last orphan before it, and each orphan for the steps since the previous orphan. The
    // configured resources get no order among themselves here.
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

/**
 * The call that gave the instance its role. An orphan that a probe has found counts as the first: a group restarts only
 * what comes after it.
 */
function startCallOf({ instance, node }: RoleStep): number {
  const entries = factOn(instance, node)?.history?.children ?? NONE;
  const calls = entries
    .map(({ attributes }) => attributes)
    .filter(({ interval, operation }) => interval === "0" && (operation !== "monitor" || !instance.service.orphan));
  return Math.max(0, ...calls.map((attributes) => Number(attributes["call-id"]) || 0));
}
