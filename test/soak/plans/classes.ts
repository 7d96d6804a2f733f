// The classes of differences from the release's plan. Each is a test of both plans, so that no seed is excused by name.

import type { PlanDifferences } from "../../../runtime/formats/plan-equivalence.ts";
import { INFINITY } from "../../../runtime/model/values/score.ts";
import type { Cluster, Colocation, Subject } from "../../../runtime/services/scheduler/compile/cluster.ts";
import type { Change } from "../../../runtime/services/scheduler/verify/course.ts";
import { Precedence } from "../../../runtime/services/scheduler/verify/precedence.ts";
import { verify } from "../../../runtime/services/scheduler/verify/verify.ts";
import type { Outcome } from "./outcome.ts";

/** Of the release's plan, only the actions that can run are compared. */
export interface Comparison extends PlanDifferences {
  readonly cluster: Cluster;
  readonly ours: Outcome;
  readonly theirs: Outcome;
  /** The release's plan has a cycle, or never runs a stop that a lost quorum demands. */
  readonly isStuck: boolean;
}

/** The first that fits applies. docs/test-results.md describes them. */
const CLASSES: Readonly<Record<string, (comparison: Comparison) => boolean>> = {
  housekeeping: (comparison) => differsOnlyIn(comparison, [isHousekeeping]),
  "false-notice": (comparison) => differsOnlyIn(withoutNoticeWaits(comparison), [isHousekeeping, isFalseNotice]),
  "release-stuck": ({ isStuck }) => isStuck,
  repromotion: ({ ours, theirs }) => servesAsMuch(ours, theirs) && repromotions(ours) > repromotions(theirs),
  "needless-stop": (comparison) => differsOnlyIn(comparison, [stopsBesideFrozen, stopsDeviceForGuest]),
  "release-unsafe": (comparison) =>
    [failsVerifier, addsPrimary, breaksOrder, skipsRestart, usesDoomedConnection].some((fits) => fits(comparison)) ||
    differsOnlyIn(comparison, [fetchesStray]),
  tie: (comparison) => choosesOtherNodes(comparison) || takesOtherTurns(comparison),
};

export function classOf(comparison: Comparison): string | undefined {
  return Object.keys(CLASSES).find((name) => CLASSES[name]?.(comparison));
}

type OperationTest = (comparison: Comparison, operation: string) => boolean;

function differsOnlyIn(comparison: Comparison, tests: readonly OperationTest[]): boolean {
  const { missing, extra, unordered } = comparison;
  const fits = (operation: string) => tests.some((test) => test(comparison, operation));
  return unordered.length === 0 && [...missing, ...extra].every(fits);
}

/**
 * Upkeep of the history, an unfencing that no start misses, a last probe before a connection stops, or a stop or
 * monitor where its resource does not run.
 */
function isHousekeeping({ ours, theirs, extra }: Comparison, operation: string): boolean {
  const [name = "", id, , nodeName] = operation.split(" ");
  const changesThere = ({ changes }: Outcome) => changes.filter(({ node }) => node.name === nodeName);

  if (operation.includes("stonith_action=on")) return extra.includes(operation) || changesThere(ours).length === 0;
  if (name === "stop") return changesThere(theirs).some(({ unit, node }) => unit.id === id && !unit.before.has(node));
  if (name === "monitor" && !operation.includes("CRM_meta_interval="))
    return extra.includes(operation) && ours.changes.some(({ unit }) => unit.id === nodeName && unit.after.size === 0);
  if (name === "monitor") return !ours.copies.includes(`${id} ${nodeName}`);
  return ["cancel", "clear_failcount", "delete"].includes(name);
}

/**
 * The release announces a step that neither an operation nor a fence brings about, or notifies a copy that it has
 * stopped.
 */
function isFalseNotice({ theirs, missing }: Comparison, operation: string): boolean {
  const [, id, recipient, verb] = /^notify (\S+) on (\S+) .*notify_operation=(\w+)/.exec(operation) ?? [];
  if (id === undefined || !missing.includes(operation)) return false;

  const steps = theirs.changes.filter((change) => change.unit.id === id && change.operation === verb);
  const followsStops = verb === "stop" && operation.includes("notify_type=post");
  if (followsStops && steps.some(({ node }) => node.name === recipient)) return true;
  return steps.length === 0 && theirs.fenced === "";
}

/** A monitor begins after its clone's last notification, so it also waits for all that a false one waits for. */
function withoutNoticeWaits(comparison: Comparison): Comparison {
  const notices = comparison.missing.filter((operation) => isFalseNotice(comparison, operation));
  const followsNotice = (wait: string) => {
    const [, recipient] = / before monitor (.+)/.exec(wait) ?? [];
    return notices.some((notice) => notice.startsWith(`notify ${recipient} (`));
  };
  return { ...comparison, unordered: comparison.unordered.filter((wait) => !followsNotice(wait)) };
}

/** With loss-policy=freeze, the release stops what is colocated with a clone that keeps running. */
function stopsBesideFrozen({ cluster, missing }: Comparison, operation: string): boolean {
  const isFrozen = cluster.colocations.some(({ primary }) =>
    primary.rows.flat().some(({ frozen }) => frozen === "ticket"),
  );
  return isFrozen && missing.includes(operation) && operation.startsWith("stop ");
}

/** The release stops a healthy fence device because a guest on a lost node in maintenance cannot be fenced. */
function stopsDeviceForGuest({ cluster, missing }: Comparison, operation: string): boolean {
  const isStranded = [...cluster.links.values()].some(({ host }) =>
    host?.active.some(({ node }) => node.maintenance && cluster.distrusted.has(node)),
  );
  const devices = cluster.instances.filter(
    ({ primitive, active }) => primitive.isFenceDevice && active.every(({ failed }) => failed === undefined),
  );
  return isStranded && missing.includes(operation) && devices.some(({ id }) => operation.startsWith(`stop ${id} `));
}

function repromotions({ changes }: Outcome): number {
  return changes.filter(({ operation, unit, node }) => operation === "promote" && unit.before.get(node) === "Promoted")
    .length;
}

function failsVerifier({ cluster, theirs }: Comparison): boolean {
  return verify(cluster, theirs.graph).violations.length > 0;
}

/** Without fencing, the verifier accepts that a lost node keeps a primary. */
function addsPrimary({ theirs }: Comparison): boolean {
  return theirs.changes.some(({ operation, unit }) => {
    const primaries = [...unit.after.values()].filter((role) => role === "Promoted");
    return operation === "promote" && primaries.length > (unit.service.pool?.promotedMax ?? 0);
  });
}

/** The release stops or demotes a resource beneath its running dependent. This scheduler stops both or neither. */
function breaksOrder({ cluster, ours, theirs }: Comparison): boolean {
  const does = ({ changes }: Outcome, verb: string, { rows }: Subject) =>
    changes.some(
      ({ operation, unit }) => operation === verb && rows.flat().some(({ primitive }) => primitive === unit.primitive),
    );

  return cluster.orderings.some(({ kind, direction, first: [user], then: base }) => {
    if (kind !== "mandatory" || direction !== "inverse" || user === undefined) return false;
    const strands = (outcome: Outcome) =>
      does(outcome, base.verb, base.subject) && !does(outcome, user.verb, user.subject);
    return user.subject.rows.flat().some(({ active }) => active.length > 0) && strands(theirs) && !strands(ours);
  });
}

/**
 * Without interleave, every copy of a clone depends on all of the one before it. The release restarts one of those, and
 * only some dependents.
 */
function skipsRestart({ cluster, ours, theirs }: Comparison): boolean {
  const stops = ({ changes }: Outcome, { service }: Subject) =>
    changes.filter(
      ({ operation, unit, node }) => operation === "stop" && unit.service === service && unit.after.has(node),
    ).length;

  return cluster.orderings.some(({ kind, direction, first: [base], then }) => {
    const needsAll =
      kind === "mandatory" && direction === "as-written" && then.subject.service.pool?.interleave === false;
    if (!needsAll || base?.subject.service.pool === undefined) return false;
    return stops(theirs, base.subject) > 0 && stops(theirs, then.subject) < stops(ours, then.subject);
  });
}

/**
 * The release leaves a resource on a node without the primary that it must be with. This scheduler stops or moves it.
 */
function fetchesStray({ cluster, theirs, extra }: Comparison, operation: string): boolean {
  const [, id] = operation.split(" ");
  const nodeName = theirs.copies.find((copy) => copy.startsWith(`${id} `))?.split(" ")[1];
  const idsIn = ({ rows }: Subject) => rows.flat().map(({ primitive }) => primitive.id);

  const isBroken = ({ score, dependent, primary, primaryRole }: Colocation) =>
    score >= INFINITY &&
    primaryRole === "Promoted" &&
    primary.definition.kind === "clone" &&
    idsIn(dependent).some((member) => member === id) &&
    !idsIn(primary).some((member) => theirs.primaries.includes(`${member} ${nodeName}`));
  return nodeName !== undefined && extra.includes(operation) && cluster.colocations.some(isBroken);
}

/**
 * The release acts on a remote node before it has recovered the connection, or migrates into a guest before it stops
 * that.
 */
function usesDoomedConnection({ cluster, theirs }: Comparison): boolean {
  const precedence = new Precedence(theirs.graph.synapses);

  return theirs.changes.some(({ id, operation, node }) => {
    const connection = cluster.links.get(node)?.connection;
    const start = theirs.changes.find((change) => change.unit.id === connection?.id && change.operation === "start");
    if (start !== undefined && precedence.precedes(start.id, id)) return false;
    return node.kind === "remote" ? node.presence === "offline" : start !== undefined && operation === "migrate_from";
  });
}

/** At least the same services run in the end, and no more are interrupted. */
function choosesOtherNodes({ ours, theirs, missing, extra }: Comparison): boolean {
  const arrivals = (operations: readonly string[]) =>
    operations.flatMap((operation) => /^(?:start|promote|migrate_from) \S+ on \S+/.exec(operation) ?? []).sort();

  const isElsewhere = arrivals(missing).join() !== arrivals(extra).join();
  return isElsewhere && servesAsMuch(ours, theirs) && interruptions(ours) <= interruptions(theirs);
}

/** Without stickiness, a resource moves whenever another choice shifts the balance, so such a move does not count. */
function interruptions({ changes }: Outcome): number {
  const drifts = ({ unit: { primitive, after }, node }: Change) =>
    primitive.settings.stickiness === 0 && after.size > 0 && !after.has(node);
  return changes.filter((change) => change.operation === "demote" || (change.operation === "stop" && !drifts(change)))
    .length;
}

/** Operations that take turns do so in another order: the copies of an ordered clone, or migrations that swap nodes. */
function takesOtherTurns({ cluster, ours, missing, extra, unordered }: Comparison): boolean {
  const serviceOf = (id?: string) => cluster.instances.find(({ primitive }) => primitive.id === id)?.service;
  const migrates = (id?: string) =>
    ours.changes.some(({ operation, unit }) => operation === "migrate_to" && unit.id === id);
  const countsCapacity = cluster.definitions.properties.placement !== "default";

  const isTurn = (wait: string) => {
    const [, first, , firstNode, , , then, , thenNode] = wait.split(" ");
    if (serviceOf(first) !== serviceOf(then)) return countsCapacity && migrates(first);
    return serviceOf(first)?.pool?.ordered === true && firstNode !== thenNode;
  };
  return missing.length + extra.length === 0 && unordered.every(isTurn);
}

function servesAsMuch(outcome: Outcome, other: Outcome): boolean {
  const count = ({ serving }: Outcome, role: string) => serving.filter((entry) => entry === role).length;
  return outcome.fenced === other.fenced && other.serving.every((role) => count(outcome, role) >= count(other, role));
}
