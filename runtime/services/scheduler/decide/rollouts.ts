// Rollouts: the containers of a changed bundle are replaced one at a time, and so the instances of a clone with files
// are reloaded or restarted.
//
// A first plan keeps every outdated replica. If it shows that all others are healthy and stay so, a second plan
// replaces one. Nothing is remembered, so a new coordinator, a cleanup and an undo need no rule of their own.

import type { Rollout } from "../../../model/records/rollouts.ts";
import { named } from "../../../model/status/format.ts";
import type { Cluster } from "../compile/cluster.ts";
import { isOutdated, withOutdatedFiles } from "../observe/outdated-replicas.ts";
import { containerOf, hasFailed } from "../observe/queries.ts";
import type { Instance, Row, Service } from "../observe/state.ts";
import type { Plan, Task } from "../order/plan.ts";
import { ranked } from "../place/lists.ts";
import { isPromoted } from "../place/rows.ts";
import { readCluster } from "../read.ts";
import { decide } from "./decide.ts";

type Decided = ReturnType<typeof decide>;

/** A replica, as it is observed and as the first plan treats it. */
interface Replica {
  readonly name: string;
  readonly container: string;
  readonly isOutdated: boolean;
  /** Its address, its container and the resource inside run. */
  readonly isUp: boolean;
  /** It is up and stays so. If it is not outdated, its monitors have confirmed that. */
  readonly isHealthy: boolean;
  /** The plan has work for it, so its state may yet change. */
  readonly isBusy: boolean;
  readonly isFrozen: boolean;
  readonly hasFailures: boolean;
  readonly isPromoted: boolean;
  /** The resource inside is known to be stopped. */
  readonly isEmpty: boolean;
}

/** The state of one bundle's rollout in this plan. */
interface Turn {
  readonly bundle: string;
  readonly outdated: readonly Replica[];
  /** To be replaced now. */
  readonly due: readonly Replica[];
  /** What halts the rollout, and the remedy. */
  readonly obstacle: string | undefined;
}

export function decideWithRollouts(cluster: Cluster): { decided: Decided; rollouts: readonly Rollout[] } {
  const { cib, options } = cluster.definitions;
  const pools = cluster.services.filter(({ id, rows }) => rows.length > 1 && !options.replacedAtOnce?.includes(id));
  const bundles = pools.filter(
    ({ definition, rows }) => definition.kind === "bundle" && definition.replicas.length > 1 && rows.some(isOutdated),
  );
  const clones = pools.filter((pool) => pool.pool !== undefined && !bundles.includes(pool) && hasOutdatedFiles(pool));
  if (bundles.length + clones.length === 0) return { decided: decide(cluster), rollouts: [] };

  const keeping = (ids: readonly string[]) => decide(readCluster(cib, { ...options, keptInstances: new Set(ids) }));
  const outdated = [
    ...bundles.flatMap(({ rows }) => rows.filter(isOutdated).flatMap((row) => containerOf(row) ?? [])),
    ...clones.flatMap(({ rows }) => rows.flatMap(withOutdatedFiles)),
  ].map(({ id }) => id);
  const first = keeping(outdated);

  const turns = first.cluster.services
    .filter(({ id }) => bundles.some((bundle) => bundle.id === id))
    .map((bundle) => turnOf(bundle, first));
  const due = [
    ...turns.flatMap((turn) => turn.due.map(({ container }) => container)),
    ...clones.flatMap((clone) => dueInstances(clone, first.plan)),
  ];
  const decided = due.length === 0 ? first : keeping(outdated.filter((id) => !due.includes(id)));
  return {
    decided,
    rollouts: [...turns.flatMap((turn) => rolloutOf(turn, decided) ?? []), ...clones.map(filesRollout)],
  };
}

function hasOutdatedFiles({ rows }: Service): boolean {
  return rows.some((row) => withOutdatedFiles(row).length > 0);
}

/**
 * The instances of the row that gets its new files now: none while the `first` plan has work for the clone, and a
 * primary last. Nothing halts this, because a failure takes the change back. A row that keeps failing delays no other.
 */
function dueInstances({ rows }: Service, first: Plan): string[] {
  const parts = rows.flatMap(({ instances }) => (instances.some(hasCount) && !instances.every(runs) ? [] : instances));
  const ids = new Set(parts.map(({ id }) => id));
  const isBusy = parts.some(isPending) || first.tasks.some((task) => "instance" in task && ids.has(task.instance.id));

  const outdated = rows.map(withOutdatedFiles).filter(({ length }) => length > 0);
  const [next = []] = isBusy ? [] : ranked(outdated, (instances) => [-instances.some(isPromoted)]);
  return next.map(({ id }) => id);
}

function filesRollout({ id: bundle, rows }: Service): Rollout {
  const left = rows.filter((row) => withOutdatedFiles(row).length > 0).length;
  return {
    bundle,
    state: "running",
    advances: true,
    text: `The change of ${bundle} has ${left} of its instances left.`,
  };
}

/** Chooses the replicas to replace now, from the `first` plan, which keeps them all. */
function turnOf({ id: bundle, rows, pool }: Service, first: Decided): Turn {
  const replicas = rows.filter(({ surplus }) => !surplus).map((row) => replicaOf(bundle, row, first));
  const outdated = replicas.filter((replica) => replica.isOutdated);

  // A replica whose resource has failed and is stopped has nothing to lose, and the change may be its repair.
  const broken = outdated.filter(({ isEmpty, hasFailures, isBusy }) => isEmpty && hasFailures && !isBusy);
  if (broken.length > 0) return { bundle, outdated, due: broken, obstacle: undefined };

  // The primary comes last, and before it the frozen replicas. Of the others, one that is down comes first, since its
  // replacement may have begun. After a cleanup, the primary also seems down until its probe.
  const lacksPrimary =
    pool?.promotable === true && replicas.filter((replica) => replica.isPromoted).length < pool.promotedMax;
  const mayBePrimary = ({ isPromoted, isUp, isEmpty }: Replica) => isPromoted || (lacksPrimary && !isUp && !isEmpty);
  const [next] = ranked(outdated, (replica) => [-mayBePrimary(replica), -replica.isFrozen, -replica.isUp]);

  const others = replicas.filter((replica) => replica !== next);
  const obstacle = obstacleAmong(others, bundle);
  const isDue = next !== undefined && obstacle === undefined && others.every(({ isHealthy }) => isHealthy);
  return { bundle, outdated, due: isDue ? [next] : [], obstacle };
}

function replicaOf(bundle: string, row: Row, { cluster, plan }: Decided): Replica {
  const content = row.instances.find(({ primitive }) => primitive.implicit === undefined);
  const parts = row.instances.filter((part) =>
    part === content ? part.primitive.settings.roleLimit !== "Stopped" : part.primitive.implicit !== "connection",
  );
  const ids = new Set(parts.map(({ id }) => id));
  const tasks = plan.tasks.filter((task) => "instance" in task && ids.has(task.instance.id));
  const container = containerOf(row)?.id ?? "";
  const outdated = cluster.definitions.options.keptInstances?.has(container) === true;

  const isUp = parts.every(runs);
  const stopsOrAwaitsMonitor = tasks.some((task) => isStop(task) || (task.kind === "monitor" && !outdated));
  return {
    name: `${bundle}-${row.index}`,
    container,
    isOutdated: outdated,
    isUp,
    isHealthy: isUp && !stopsOrAwaitsMonitor,
    isBusy: tasks.length > 0 || parts.some(isPending),
    isFrozen: parts.some(({ frozen }) => frozen !== undefined),
    // The counts of its address and its connection may be older than the change.
    hasFailures:
      parts.some((part) => part.primitive.implicit !== "address" && hasCount(part)) ||
      (!isUp && row.instances.some(hasFailedStart)),
    isPromoted: content !== undefined && isPromoted(content),
    isEmpty: content?.active.length === 0 && content.facts.some(({ known }) => known),
  };
}

function obstacleAmong(replicas: readonly Replica[], bundle: string): string | undefined {
  const failed = replicas.find(({ isOutdated, hasFailures }) => !isOutdated && hasFailures);
  if (failed !== undefined)
    return `${failed.name} has failed. Undo the change, or fix the cause and run "systole resource cleanup ${bundle}".`;

  const down = replicas.find(({ isUp, isBusy }) => !isUp && !isBusy);
  if (down === undefined) return undefined;
  return `${down.name} is down. "systole resource why ${bundle}" says why. Bring it back, or replace the others yourself: "systole resource restart ${bundle} --node NODE".`;
}

/** The report on a rollout. Undefined if the plan stops all outdated replicas for another reason. */
function rolloutOf({ bundle, outdated, due, obstacle }: Turn, { plan }: Decided): Rollout | undefined {
  const stopped = new Set(plan.tasks.flatMap((task) => (task.kind === "role" && isStop(task) ? task.instance.id : [])));
  if (outdated.every((replica) => stopped.has(replica.container) && !due.includes(replica))) return undefined;

  const stuck = due.find(({ container, isBusy }) => !stopped.has(container) && !isBusy);
  const cause = obstacle ?? (stuck && `${stuck.name} cannot be stopped. "systole resource why ${bundle}" says why.`);
  const remaining = `Not replaced yet: ${named(outdated.map(({ name }) => name))}.`;
  const advances = due.length > 0;
  if (cause === undefined)
    return {
      bundle,
      state: "running",
      advances,
      text: `The rollout of ${bundle} has ${outdated.length} of its replicas left to replace.`,
    };

  const waiting = outdated.filter(({ isUp }) => isUp).map(({ container }) => container);
  const text = `The rollout of ${bundle} has halted, because ${cause} ${remaining}`;
  return { bundle, state: "halted", text, advances, waiting };
}

function runs(part: Instance): boolean {
  const isServing = part.active.some(
    ({ node, pending }) => node.presence === "online" && pending !== "start" && pending !== "stop",
  );
  return isServing && !hasFailed(part);
}

function isPending({ facts }: Instance): boolean {
  return facts.some(({ pending, probing }) => pending !== undefined || probing === true);
}

function hasCount({ facts }: Instance): boolean {
  return facts.some(({ failCount, forgiven }) => failCount > 0 && forgiven === undefined);
}

function hasFailedStart({ facts }: Instance): boolean {
  return facts.some(({ failures, forgiven }) => !forgiven && failures.some(({ operation }) => operation === "start"));
}

function isStop(task: Task): boolean {
  return task.kind === "role" && task.operation === "stop";
}
