// The order around fencing and unfencing.
//
// A fence that runs a device waits only for other such fences, in node order. So no cycle can include or delay it.

import { NONE } from "../../../kernel/objects.ts";
import { doubtfulEnds } from "../observe/broken-migrations.ts";
import { factOn, needsMember, requiresFencing, sharedFactOn } from "../observe/queries.ts";
import type { NodeStep, RoleStep } from "../steps/step.ts";
import { needsUnfencing } from "../steps/unfencing.ts";
import type { Context } from "./context.ts";
import { IDLE } from "./phases.ts";

export function orderFencing(context: Context): void {
  const fences = context.agenda.nodeStepsOf("fence");
  if (fences.length === 0) return;

  orderFences(context, fences);
  orderImpliedSteps(context);
  orderRecovery(context, fences);
}

/**
 * Orders the fences themselves. The coordinator is fenced last, since the plan ends with it. The fence of a guest is
 * "implied": it runs no device, and is done when its machine or container has stopped, or that host's node is fenced.
 */
function orderFences({ agenda, draft }: Context, fences: readonly NodeStep[]): void {
  const { definitions, links } = agenda.cluster;
  const real = fences.filter((fence) => fence.implied === undefined);
  const others = real.filter((fence) => !fence.node.isCoordinator);
  const coordinator = real.filter((fence) => fence.node.isCoordinator);

  draft.link(others, coordinator, "coordinator-last");
  if (!definitions.properties.concurrentFencing) {
    const oneByOne = others.map((fence) => [fence]);
    draft.chain(oneByOne, "serial-fencing");
  }

  const fenceOf = agenda.byNode("fence");
  for (const fence of fences) {
    const link = fence.implied === undefined ? undefined : links.get(fence.node);
    if (link === undefined) continue;

    // After a cleanup, a machine that runs looks stopped until it is probed.
    if (link.host?.active.length === 0 && fence.node.state !== undefined) {
      // A probe that needs a new connection could close a cycle.
      const probes = agenda.choresOf(link.host, "probe").filter(({ node }) => node.presence === "online");
      draft.link(probes, [fence], "host");
    }

    const hostStops = link.host === undefined ? NONE : agenda.stepsOf(link.host, "stop");
    for (const stop of hostStops.length > 0 ? hostStops : agenda.stepsOf(link.connection, "stop")) {
      const hostFence = stop.implied === "fence" ? fenceOf.get(stop.node) : undefined;
      draft.link(hostFence === undefined ? [stop] : [stop, hostFence], [fence], "host");
    }
  }
}

/**
 * Whether the instance counts as stopped only after the fence. One that does not require fencing counts as stopped as
 * soon as its node is lost, but not while that node is online.
 */
function stopsOnlyByFence({ instance, node }: RoleStep): boolean {
  if (requiresFencing(instance) || node.kind === "guest") return true;
  return node.presence === "online" && !needsMember(instance);
}

/** Puts each stop or demotion that a fence implies after that fence. */
function orderImpliedSteps({ agenda, draft, phases, scopes }: Context): void {
  const fenceOf = agenda.byNode("fence");

  for (const step of agenda.roleSteps) {
    const fence = step.implied === "fence" ? fenceOf.get(step.node) : undefined;
    if (fence === undefined) continue;

    const pool = scopes.poolOf(step.instance);
    if (!stopsOnlyByFence(step)) {
      // The other copies are not told of a stop that may not have happened yet.
      const { completion, exit } = pool === undefined ? IDLE : phases.of(pool, "stop");
      if (completion !== exit) draft.link([fence], completion, "fence");
      continue;
    }

    const rule = fence.implied === undefined ? "fence" : "guest-fence";
    const stopsTogether = step.operation === "stop" && step.instance.migrations.length === 0;
    draft.link([fence], stopsTogether ? agenda.stepsOf(step.instance, "stop") : [step], rule);

    // Until its fence, the source of a migration may still send.
    const ends = doubtfulEnds(agenda.cluster, step.instance);
    const probes = agenda.choresOf(step.instance, "probe").filter(({ node }) => ends.includes(node));
    draft.link([fence], probes, rule);

    // The surviving copies stop after the fence too, since their stops may need the lost node to be gone.
    const whole = pool ?? scopes.parentOf(scopes.ofInstance(step.instance));
    if (step.operation === "stop" && whole !== undefined && whole.kind !== "bundle") {
      draft.link([fence], phases.of(whole, "stop").entry, rule);
    }
  }
}

/** Makes starts, promotions and migrations wait for the fences of the nodes where the resource may still run. */
function orderRecovery({ agenda, draft }: Context, fences: readonly NodeStep[]): void {
  const isOfGuest = ({ implied }: NodeStep) => implied !== undefined;
  const real = fences.filter((fence) => !isOfGuest(fence));
  const allFenced = draft.join("all_fenced", real);
  const guestsFenced = draft.join("guests_fenced", fences.filter(isOfGuest));
  const isRecovery = ({ operation }: RoleStep) =>
    operation === "start" || operation === "promote" || operation === "migrate_to";

  for (const step of agenda.roleSteps.filter(isRecovery)) {
    if (requiresFencing(step.instance)) {
      draft.link(allFenced, [step], "recovery");
      draft.link(guestsFenced, [step], "guest-recovery");
    } else if (step.operation === "start" && step.instance.primitive.settings.requires === "quorum") {
      // A resource with requires=quorum waits only for the nodes on which it was never probed. In a cloned group,
      // another copy's facts do not count, because only some of its members may have been probed.
      const lookUp = step.instance.row.instances.length > 1 ? factOn : sharedFactOn;
      const unprobed = fences.filter(({ node }) => lookUp(step.instance, node)?.known !== true);
      for (const fence of unprobed) draft.link([fence], [step], isOfGuest(fence) ? "guest-recovery" : "recovery");
    }
  }

  // Clearing a connection's failure lets it reconnect, which would hide that its node is unclean.
  for (const fence of fences) {
    const connection = agenda.cluster.links.get(fence.node)?.connection;
    if (connection !== undefined) draft.link([fence], agenda.choresOf(connection, "clear-failures"), "recovery");
  }
}

/**
 * On a node that is unfenced, the resources that need unfencing stop before that, and are probed or started after it.
 */
export function orderUnfencing({ agenda, draft }: Context): void {
  const unfenceOf = agenda.byNode("unfence");
  if (unfenceOf.size === 0) return;

  draft.linkOnSameNode(agenda.nodeStepsOf("fence"), [...unfenceOf.values()], "stop-before-unfencing");

  for (const task of [...agenda.roleSteps, ...agenda.chores]) {
    const unfence = unfenceOf.get(task.node);
    if (unfence === undefined || !needsUnfencing(task.instance)) continue;

    const operation = task.kind === "role" ? task.operation : task.kind;
    if (operation === "probe" || operation === "start") draft.link([unfence], [task], "unfencing");
    if (operation === "stop" && !task.instance.primitive.isFenceDevice)
      draft.link([task], [unfence], "stop-before-unfencing");
  }
}
