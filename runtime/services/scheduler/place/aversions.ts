// Aversions: bans that apply only as far as they stop nothing. They come from crash loops, from network links without a
// carrier, and from nodes that cannot be fenced. For example, web leaves n1 after five crashes in a row, but stays if
// n1 is its only node.
//
// The placement with the aversions is compared with the one without. Where fewer instances would run or be promoted, or
// a primary would be demoted without need, the aversion is weakened by one level (`LEVELS`), until nothing is lost. So
// it cannot take the last node, whatever the constraints are.
//
// A score would not do: a finite one loses against stickiness, and an infinite one takes the last node. Promotion
// scores are too old to show whether replication has lost the same cable, so the agent decides that when it is demoted.

import { groupBy } from "../../../kernel/objects.ts";
import { carrierAttribute, readCarrier } from "../../../model/records/carrier.ts";
import { CRASH_LOOP_FAILURES, crashesAttribute, readCrashes } from "../../../model/records/crash-loop.ts";
import { VETOES_ATTRIBUTE } from "../../../model/records/resource-report.ts";
import { readFencingLoss, UNFENCEABLE_ATTRIBUTE } from "../../../model/records/unfenceable.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { watchdogUse } from "../../../model/watchdog.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Primitive, Role } from "../define/definitions.ts";
import { instancesIn } from "../observe/queries.ts";
import type { Fact, Instance, Node, Service } from "../observe/state.ts";
import type { Board } from "./board.ts";
import { unavailability } from "./nodes.ts";
import type { Assignment, Limit, Source } from "./placement.ts";
import { isContent, leadsOf } from "./rows.ts";
import { termOn } from "./terms.ts";

/** It outlasts the stops that precede a demotion. A later restart of the service must not cause a switchover. */
const RECENT_CRASH_SECONDS = 300;

interface Aversion {
  /** It stands for all instances of its primitive. */
  readonly instance: Instance;
  readonly node: Node;
  /** It bans the promoted role instead of the instance. */
  readonly isForPromotion: boolean;
  /** It drives a healthy instance away, too. Otherwise it only keeps one from coming, or from being recovered there. */
  readonly isUrgent: boolean;
  readonly why: Source;
}

/** Whether an aversion bans its node. `present`: the instance on that node, if any. */
type Level = (aversion: Aversion, present: Fact | undefined) => boolean;

/** From the strongest to the weakest. After the last level, an aversion bans nothing. */
const LEVELS: readonly Level[] = [
  // Bans the node, unless the aversion is not urgent and a healthy instance runs there.
  ({ isUrgent }, present) => isUrgent || !isHealthy(present),
  // Spares the instance's own node. Otherwise a rebooting switch would let it fall back to a preferred node.
  (_, present) => present === undefined,
  // Also spares the nodes whose aversion is not urgent.
  ({ isUrgent }, present) => isUrgent && present === undefined,
];

function isHealthy(fact: Fact | undefined): boolean {
  return fact !== undefined && fact.failed === undefined;
}

function isPromotable({ service }: Instance): boolean {
  return service.pool?.promotable === true;
}

type Target = Pick<Aversion, "instance" | "node" | "isForPromotion">;

/** What an aversion of the instance bans. For a promotable clone, that is only the promoted role. */
function targetOf(instance: Instance, node: Node): Target {
  return { instance, node, isForPromotion: isPromotable(instance) };
}

function presentOn({ instance, node, isForPromotion }: Target): Fact | undefined {
  return siblingsOf(instance)
    .flatMap(({ active }) => active.filter(({ role }) => role === "Promoted" || !isForPromotion))
    .find((fact) => fact.node === node);
}

function siblingsOf({ service, primitive }: Instance): Instance[] {
  return instancesIn(service).filter((other) => other.primitive === primitive);
}

/**
 * The resources that must run with a plain clone. They avoid a node on which the clone crashes, because they can move,
 * whereas a copy of the clone usually has no other node.
 */
function followersOf({ colocations }: Cluster, { service }: Instance): Instance[] {
  if (service.pool === undefined || service.pool.promotable) return [];
  return colocations
    .filter(({ primary, dependent }) => primary.service === service && dependent.service.pool === undefined)
    .flatMap(({ dependent, score }) => (score >= INFINITY ? dependent.rows.flat() : []));
}

function crashLoopsOf(cluster: Cluster, instance: Instance): Aversion[] {
  return instance.facts.flatMap((fact) => {
    const { node, failCount, historyId } = fact;
    const count = Math.min(failCount, readCrashes(node.attributes.get(crashesAttribute(historyId))));
    if (count < CRASH_LOOP_FAILURES) return [];

    const why = { kind: "crash-loop", instance, fact, count } as const;
    const isUrgent = !isHealthy(presentOn(targetOf(instance, node)));
    const followers = followersOf(cluster, instance).map((follower) => ({
      ...targetOf(follower, node),
      isUrgent,
      why,
    }));
    return [{ ...targetOf(instance, node), isUrgent: false, why }, ...followers];
  });
}

function carrierLossesOf({ nodes }: Cluster, instance: Instance): Aversion[] {
  const name = carrierAttribute(instance.primitive.id);
  return nodes.flatMap((node) => {
    const state = readCarrier(node.attributes.get(name));
    if (state === undefined) return [];
    return { ...targetOf(instance, node), isUrgent: state === "down", why: { kind: "carrier", instance, state } };
  });
}

function aversionsOf(cluster: Cluster): Aversion[] {
  const aversions: Aversion[] = [];
  for (const instance of cluster.instances) {
    const { avoidsCrashLoops, followsCarrier } = instance.primitive.settings;
    if (followsCarrier && instance.row.index === 0) aversions.push(...carrierLossesOf(cluster, instance));
    if (avoidsCrashLoops && instance.facts.some(({ failCount }) => failCount >= CRASH_LOOP_FAILURES))
      aversions.push(...crashLoopsOf(cluster, instance));
  }
  return aversions;
}

/**
 * The aversions to nodes that cannot be fenced. There are none unless an available node can be fenced. Fence devices
 * have none, since they run nothing that would need a fence.
 */
function unfenceableOf(cluster: Cluster): Aversion[] {
  const lossOf = ({ attributes }: Node) => readFencingLoss(attributes.get(UNFENCEABLE_ATTRIBUTE));
  const marked = cluster.nodes.flatMap((node) => {
    const loss = lossOf(node);
    return loss === undefined ? [] : { node, isUrgent: false, why: { kind: "unfenceable", loss } as const };
  });
  if (marked.length === 0 || watchdogUse(cluster.definitions.cib) === undefined) return [];

  const isBetter = (node: Node) => node.kind !== "guest" && !lossOf(node) && !unavailability(cluster, node);
  if (!cluster.nodes.some(isBetter)) return [];

  return [...groupBy(cluster.instances, ({ primitive }) => primitive).values()].flatMap(([instance]) => {
    if (instance === undefined || instance.primitive.isFenceDevice) return [];

    // The values of `isForPromotion`. A bundle's content has no choice of node, but may have one of role.
    const ofInstance = isContent(instance) ? [] : [false];
    const ofPromotion = isPromotable(instance) && instance.primitive.implicit === undefined ? [true] : [];
    return [...ofInstance, ...ofPromotion].flatMap((isForPromotion) =>
      marked.map((mark) => ({ ...mark, instance, isForPromotion })),
    );
  });
}

function limitsOf({ instance, node, isForPromotion, why }: Aversion): Limit[] {
  const term = termOn(why, node, -INFINITY);
  const banned = isForPromotion ? leadsOf(siblingsOf(instance).map(({ row }) => row)) : siblingsOf(instance);
  return banned.map((instance) => ({ instance, isForPromotion, term }));
}

type Assignments = ReadonlyMap<Instance, Assignment>;

/** The healthy primaries that only `trial` demotes. */
function demotedBy({ instances }: Cluster, plain: Assignments, trial: Assignments): Instance[] {
  return instances
    .filter((instance) => plain.get(instance)?.role === "Promoted" && trial.get(instance)?.role !== "Promoted")
    .filter(({ active }) => active.some((fact) => fact.role === "Promoted" && isHealthy(fact)));
}

/** The aversions that ban something that is colocated with the instance from its node. */
function beside(cluster: Cluster, { service, active }: Instance, banning: readonly Aversion[]): Aversion[] {
  const connected = withColocated(cluster, new Set([service]));
  return banning.filter(
    ({ instance, node }) => connected.has(instance.service) && active.some((fact) => fact.node === node),
  );
}

function isLinkDown({ why, isUrgent }: Aversion): boolean {
  return why.kind === "carrier" && isUrgent;
}

/** A crash loop moves a healthy primary only while it lasts, and not if a primary on its node refuses a switchover. */
function movesPrimary({ definitions }: Cluster, aversion: Aversion): boolean {
  const { why, node } = aversion;
  if (why.kind !== "crash-loop") return isLinkDown(aversion);

  const ageSeconds = definitions.nowEpochSeconds - (why.fact.lastFailureEpochSeconds ?? 0);
  return ageSeconds <= RECENT_CRASH_SECONDS && !node.attributes.has(VETOES_ATTRIBUTE);
}

/** The services of which fewer instances run or are promoted in `trial`. */
function losersOf({ instances }: Cluster, plain: Assignments, trial: Assignments): Set<Service> {
  const losers = new Set<Service>();
  for (const copies of groupBy(instances, ({ primitive }) => primitive).values()) {
    const count = (assignments: Assignments, role: Role) =>
      copies.filter((copy) => (assignments.get(copy)?.role ?? "Stopped") === role).length;
    const gain = (role: Role) => count(trial, role) - count(plain, role);
    if (copies[0] !== undefined && (gain("Stopped") > 0 || gain("Promoted") < 0)) losers.add(copies[0].service);
  }
  return losers;
}

/** The services that follow an unpromoted instance with influence=false, and all that must run with them. */
function replicaFollowers({ colocations }: Cluster): ReadonlySet<Service> {
  const followers = new Set(
    colocations
      .filter(({ primaryRole, influence, score }) => primaryRole === "Unpromoted" && !influence && score > 0)
      .map(({ dependent }) => dependent.service),
  );

  // The iteration reaches the services that it adds.
  for (const service of followers)
    for (const { primary, dependent, score } of colocations)
      if (primary.service === service && score >= INFINITY) followers.add(dependent.service);
  return followers;
}

/** The services of the healthy instances that only `trial` takes from, or brings to, a node that cannot be fenced. */
function displacedBy({ instances }: Cluster, plain: Assignments, trial: Assignments, aversions: readonly Aversion[]) {
  const marked = new Set<Node | undefined>(
    aversions.flatMap(({ why, node }) => (why.kind === "unfenceable" ? node : [])),
  );
  const isDisplaced = (instance: Instance) => {
    const [from, to] = [plain.get(instance)?.node, trial.get(instance)?.node];
    const wouldStay = instance.active.some((fact) => fact.node === from && isHealthy(fact));
    return wouldStay && from !== to && (marked.has(from) || marked.has(to));
  };
  return instances.filter(isDisplaced).map(({ service }) => service);
}

/** These services, and all that colocations connect them with. */
function withColocated(
  { colocations }: Pick<Cluster, "colocations">,
  services: ReadonlySet<Service>,
): ReadonlySet<Service> {
  const pairs = colocations.flatMap(({ dependent, primary }) => [
    { from: dependent.service, to: primary.service },
    { from: primary.service, to: dependent.service },
  ]);
  const byService = groupBy(pairs, ({ from }) => from);

  const connected = new Set(services);
  for (const service of connected) for (const { to } of byService.get(service) ?? []) connected.add(to);
  return connected;
}

type PlaceWith = (limits: readonly Limit[]) => Board;

/**
 * Places the cluster under all aversions. A node that cannot be fenced still serves its clients, so the aversions to it
 * give way to the other kinds. Among them, those of the promoted role are weighed separately, since a clone that needs
 * every node can still choose its primary.
 */
export function placeWithAversions(cluster: Cluster, placeWith: PlaceWith) {
  // The aversions to a node that cannot be fenced have only the first level: they apply in full, or not at all.
  const unfenceable = unfenceableOf(cluster);
  const avoiding = (isForPromotion: boolean, inner: PlaceWith): PlaceWith => {
    const aversions = unfenceable.filter((aversion) => aversion.isForPromotion === isForPromotion);
    return (outer) => giveWay(cluster, aversions, LEVELS.slice(0, 1), (limits) => inner([...outer, ...limits])).board;
  };
  return giveWay(cluster, aversionsOf(cluster), LEVELS, avoiding(true, avoiding(false, placeWith)));
}

/**
 * Places again and again, and weakens the aversions that cost something, until none does. A cost shows in the
 * comparison with `plain`, the placement without these aversions. Each round moves at least one primitive to its next
 * level, so the loop ends. `cutOff` are the primaries that are demoted for a lost carrier.
 */
function giveWay(cluster: Cluster, aversions: readonly Aversion[], allLevels: readonly Level[], placeWith: PlaceWith) {
  const plain = placeWith([]);
  // The aversions of one primitive give way together.
  const levels = new Map<Primitive, number>();
  const isBanning = (aversion: Aversion) =>
    allLevels[levels.get(aversion.instance.primitive) ?? 0]?.(aversion, presentOn(aversion));

  for (;;) {
    const banning = aversions.filter(isBanning);
    if (banning.length === 0) return { board: plain, cutOff: [] };

    const result = placeWith(banning.flatMap((aversion) => limitsOf(aversion)));
    const losers = losersOf(cluster, plain.assignments, result.assignments);

    // A service that follows an unpromoted instance must not keep the primary on a bad node. So its loss weakens only
    // its own aversions and those of its dependents.
    const among = (services: ReadonlySet<Service>) => banning.filter(({ instance }) => services.has(instance.service));
    const followers = replicaFollowers(cluster);
    const colocations = cluster.colocations.filter(({ primary }) => followers.has(primary.service));
    const ofFollowers = among(withColocated({ colocations }, new Set([...losers].filter((one) => followers.has(one)))));
    if (ofFollowers.length === 0) for (const service of followers) losers.delete(service);

    // A healthy instance that is moved, or a primary that is demoted without need, is a loss too.
    for (const service of displacedBy(cluster, plain.assignments, result.assignments, aversions)) losers.add(service);
    const demoted = demotedBy(cluster, plain.assignments, result.assignments);
    for (const primary of demoted)
      if (!beside(cluster, primary, banning).some((aversion) => movesPrimary(cluster, aversion)))
        losers.add(primary.service);

    const cutOff = demoted.filter((primary) => beside(cluster, primary, banning).some(isLinkDown));
    if (losers.size === 0) return { board: result, cutOff };

    // Weaken the aversions nearest to the loss. If none is near, weaken all: through capacities, any move can displace
    // any resource.
    const suspects = [ofFollowers, among(losers), among(withColocated(cluster, losers))].find(
      ({ length }) => length > 0,
    );
    const yielding = new Set((suspects ?? banning).map(({ instance }) => instance.primitive));
    for (const primitive of yielding) levels.set(primitive, (levels.get(primitive) ?? 0) + 1);
  }
}
