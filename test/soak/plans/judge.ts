// Plans, applies the plan, and plans again, until a cluster is at rest. It reports the harm that is done on the way.

import { INFINITY } from "../../../runtime/model/values/score.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { type Schedule, type schedule, scheduleCluster } from "../../../runtime/services/scheduler/mod.ts";
import { readCluster } from "../../../runtime/services/scheduler/read.ts";
import { type Change, Course, isArrival, type Unit } from "../../../runtime/services/scheduler/verify/course.ts";
import { Reachability } from "../../../runtime/services/scheduler/verify/precedence.ts";
import { breaksConstraint, covers, earlierMembers, hasToLeave, isHealthy, isUndermined } from "./reasons.ts";
import type { Log, Story } from "./stories.ts";
import { execute, type World } from "./world.ts";

/** Enough for probes, connections, promotions and the recovery from a failed operation. */
const MAX_PLANS = 8;

/** "KIND: what". */
type Harm = string;

export function harmIn(story: Story, log?: Log): Harm | undefined {
  for (const world of story.play(log)) {
    const [harm] = [...settle(world, story, log)];
    if (harm !== undefined) return harm;
  }
  return undefined;
}

function* settle(world: World, { isPlain }: Story, log?: Log): Generator<Harm> {
  const history: Change[][] = [];
  for (let count = 0; count < MAX_PLANS; count += 1) {
    const { plan, course } = planFor(world, log);
    for (const { code, text } of plan.problems) if (code === "plan-unsafe") yield `unsafe: ${text}`;
    if (isAtRest(plan)) return;

    const stops = healthyStops(course);
    for (const stop of stops) {
      if (wasStopped(stop, history)) yield `stopped-twice: ${textOf(stop)}`;
      if (isPlain && isNeedless(course, stop)) yield `needless-stop: ${textOf(stop)}`;
    }
    for (const start of isPlain ? course.changes.filter(({ operation }) => operation === "start") : [])
      if (isBeneathDependent(course, start)) yield `start-beneath: ${textOf(start)}`;

    world.hasNews = false;
    execute(world, plan.graph);
    history.push([...stops, ...course.changes.filter(isArrival)]);
    if (world.hasNews) history.length = 0;
  }
  yield `restless: ${realActions(planFor(world).plan).join(", ")}`;
}

/** The release brings the cluster to rest. This scheduler must then stop nothing, except to honour a constraint. */
export function harmOfUpgrade(story: Story, release: typeof schedule, log?: Log): Harm | undefined {
  for (const world of story.play(log)) {
    if (!settlesUnder(release, world, log)) return undefined;

    const { course } = planFor(world, log);
    const stops = course.changes.filter(({ operation }) => operation === "stop" || operation === "demote");
    if (stops.length > 0 && !stops.some((stop) => breaksConstraint(course, stop, "before")))
      return `upgrade-moves: ${stops.map(textOf).join(", ")}`;
  }
  return undefined;
}

function settlesUnder(release: typeof schedule, world: World, log?: Log): boolean {
  for (let count = 0; count < MAX_PLANS; count += 1) {
    const plan = release(world.cib, { nowEpochSeconds: world.nowEpochSeconds, md5Hex });
    log?.(`release: ${summaryOf(plan)}`);
    // What the release had to drop from its plan, it has not settled.
    if (isAtRest(plan)) return plan.problems.every(({ code }) => code !== "plan-unsafe" && code !== "order-circle");
    execute(world, plan.graph);
  }
  return false;
}

function planFor({ cib, nowEpochSeconds }: World, log?: Log): { plan: Schedule; course: Course } {
  const cluster = readCluster(cib, { nowEpochSeconds, md5Hex });
  const plan = scheduleCluster(cluster);
  log?.(`plan: ${summaryOf(plan) || realActions(plan).join(", ")}`);
  return { plan, course: new Course(cluster, new Reachability(plan.graph.synapses)) };
}

function realActions({ graph }: Schedule): string[] {
  return graph.synapses.flatMap(({ action }) =>
    action.kind === "pseudo" ? [] : `${action.operationKey} ${action.node}`,
  );
}

function isAtRest(plan: Schedule): boolean {
  return realActions(plan).length === 0;
}

function healthyStops({ changes }: Course): Change[] {
  return changes.filter(({ operation, unit, node }) => operation === "stop" && isHealthy(unit, node));
}

/** The copies of an anonymous clone have no identity. One that a plan starts continues one that it stops. */
function wasStopped({ unit, node }: Change, history: readonly (readonly Change[])[]): boolean {
  return history.some((plan) => {
    const changes = plan.filter((change) => change.unit.id === unit.id);
    const left = changes.filter((change) => !isArrival(change)).map((change) => change.node.name);
    const reached = changes.filter(isArrival).map((change) => change.node.name);
    if (unit.instances.length === 1) return left.length > 0;
    return left.includes(node.name) || (reached.includes(node.name) && left.some((name) => !reached.includes(name)));
  });
}

/** What the unit starts after, by its group or by a mandatory order that is symmetrical. */
function prerequisitesOf(course: Course, unit: Unit): Unit[] {
  const ordered = course.cluster.orderings
    .filter(
      ({ kind, direction, then }) => kind === "mandatory" && direction === "as-written" && covers(then.subject, unit),
    )
    .flatMap(({ first }) => first.flatMap(({ subject }) => course.unitsIn(subject, false)));
  return [...earlierMembers(course, unit), ...ordered];
}

/** Nothing happens to what it depends on, and yet it restarts, or it stops although it could have stayed. */
function isNeedless(course: Course, stop: Change): boolean {
  const { unit, node } = stop;
  if (prerequisitesOf(course, unit).some(({ changes }) => changes.length > 0)) return false;
  if (unit.after.has(node)) return true;
  return !unit.changes.some(isArrival) && !hasToLeave(course, stop) && !isUndermined(course, unit);
}

/** A dependent runs on through the start. Outside a group, an unmanaged one is the administrator's concern. */
function isBeneathDependent(course: Course, { unit, node }: Change): boolean {
  return course.unitsOf(course.cluster.instances).some((user) => {
    const copy = user.instances.find(({ active }) => active.some((fact) => fact.node === node));
    if (copy === undefined || user.changes.some((change) => change.node === node)) return false;
    if (earlierMembers(course, user).includes(unit)) return true;

    // While a node is down, what is only ordered before the dependent may be failing over.
    const isColocated = course.cluster.colocations.some(
      ({ dependent, primary, score }) => score >= INFINITY && covers(dependent, user) && covers(primary, unit),
    );
    if (!isColocated && !unit.service.pool && course.cluster.nodes.some(({ presence }) => presence === "offline"))
      return false;

    const counts = (copy.frozen ?? "failed") === "failed" && unit.service.pool?.promotable !== true;
    return counts && prerequisitesOf(course, user).includes(unit);
  });
}

function textOf({ operation, unit, node }: Change): string {
  return `${operation} ${unit.id} ${node.name}`;
}

function summaryOf({ summary }: Schedule): string {
  return summary
    .map(({ verb, subject, detail, reason = "" }) => `${verb} ${subject} ${detail} ${reason}`.trim())
    .join("; ");
}
