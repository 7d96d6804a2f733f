// Reads the histories of a set of nodes into the facts of instances, and notes what they imply for those nodes.
//
// A reading is a fact that is not yet bound to its instance, and a home is the configured primitive that it belongs to.
// `distrust` marks a node for fencing.

import type { Element } from "../../../kernel/cib/element.ts";
import { memoize, NONE } from "../../../kernel/objects.ts";
import { type Entry, entriesOf, historiesOf } from "../../../model/history/entries.ts";
import { KEPT_STATE, nodeRecord } from "../../../model/records/node-records.ts";
import { isLocked } from "../../../model/records/shutdown-lock.ts";
import { type Binder, bind } from "./binding.ts";
import { awaitsProbe, observeBrokenMigration } from "./broken-migrations.ts";
import {
  distrust,
  type FactDraft,
  failureOf,
  type InstanceDraft,
  isActive,
  type NodeDraft,
  type ObservationDraft,
} from "./drafts.ts";
import { type Reading, readFact } from "./facts.ts";
import { failCountsOn, NO_FAILURES } from "./fail-counts.ts";
import { guestHoldOn } from "./guest-holds.ts";
import { addOrphan, type Home, homeOf, orphanOf } from "./inventory.ts";
import { hasMigrated, observeMigration, type Peer } from "./migrations.ts";
import { observeOwnership } from "./ownership.ts";
import { factOn, instancesIn, isAnonymous, requiresFencing } from "./queries.ts";
import { isBroken, isConnected, type LinkDraft } from "./remotes.ts";
import { hasSession, ownerAmong } from "./sessions.ts";

export interface Reader extends Binder {
  readonly draft: ObservationDraft;
  /** By name. */
  readonly nodes: ReadonlyMap<string, NodeDraft>;
  readonly links: ReadonlyMap<NodeDraft, LinkDraft>;
}

/** Adds the facts on these nodes to their instances. Then it judges what only several nodes' histories can tell. */
export function readHistories(reader: Reader, nodes: readonly NodeDraft[]): void {
  const migrated: [InstanceDraft, Reading][] = [];
  const connections = new Set<InstanceDraft>();
  const leftBehind: [InstanceDraft, NodeDraft][] = [];
  for (const node of nodes) {
    for (const reading of readingsOn(reader, node)) {
      const instance = attach(reader, reading);
      if (instance === undefined) continue;
      if (hasSession(reader.draft, instance)) {
        // With a single holder and no migration, the owner makes no difference.
        if (hasMigrated(reading) || instance.facts.filter(isActive).length > 1) connections.add(instance);
      } else if (hasMigrated(reading) || awaitsProbe(reading.fact)) migrated.push([instance, reading]);
      if (node.presence === "offline" && isActive(reading.fact)) leftBehind.push([instance, node]);
    }
  }

  for (const [instance, node] of leftBehind) judgeAbsentNode(reader, instance, node);

  const peerOf = (name: string | undefined, historyId: string): Peer | undefined => {
    const node = name === undefined ? undefined : reader.nodes.get(name);
    return node && { node, entries: (node.state && historiesIn(node.state))?.get(historyId)?.entries ?? NONE };
  };
  for (const [instance, reading] of migrated) observeMigration(reader.draft, instance, reading, peerOf);
  for (const instance of new Map(migrated).keys()) observeBrokenMigration(reader.draft, instance);
  for (const connection of connections)
    observeOwnership(reader.draft, connection, ownerAmong(nodes, connection, reader.draft.definitions.cib));
}

/** Adds the fail counts that have no history. */
export function readBareFailCounts(reader: Reader): void {
  for (const node of reader.nodes.values()) {
    if (node.presence === "offline") continue;
    for (const [id, failures] of failCountsOn(node)) {
      const home = homeOf(reader.inventory, id);
      if (home === undefined || home.service.orphan || failures.count === 0) continue;
      const isCounted = isAnonymous(home) ? id === home.primitive.id : reader.inventory.instances.has(id);
      if (!isCounted || hasFactOn(reader, home, id, node)) continue;
      const history = { id, node, element: undefined, entries: NONE };
      attach(reader, readFact(reader.draft, home, history, failures, reader.nodes));
    }
  }
}

function hasFactOn({ inventory }: Reader, home: Home, id: string, node: NodeDraft): boolean {
  const copies = isAnonymous(home) ? instancesIn(home.service) : [inventory.instances.get(id)];
  return copies.some((copy) => copy?.primitive === home.primitive && copy.facts.some((fact) => fact.node === node));
}

/**
 * The histories in a node_state, by id. Of two with one id, the first counts. Cached, because most node states do not
 * change between two plans.
 */
const historiesIn = memoize((state: Element) => {
  const byId = new Map<string, Readonly<{ id: string; element: Element; entries: readonly Entry[] }>>();
  for (const element of historiesOf(state)) {
    const { id } = element.attributes;
    if (id !== undefined && !byId.has(id)) byId.set(id, { id, element, entries: entriesOf(element) });
  }
  return byId;
});

function readingsOn(reader: Reader, node: NodeDraft): Reading[] {
  const { draft, inventory } = reader;
  const { fencingEnabled, shutdownLock } = draft.definitions.properties;
  // Without fencing, nothing is taken to run on a node that is away, unless it left in maintenance with its services
  // running. Its shutdown locks count all the same.
  const isAway = !fencingEnabled && node.presence === "offline" && !isConnected(reader.links.get(node));
  const hasKept = isAway && node.maintenance && nodeRecord(draft.definitions.cib, node.id, KEPT_STATE) !== undefined;
  const hasOnlyLocks = isAway && !hasKept;
  if (node.state === undefined || (hasOnlyLocks && !shutdownLock)) return [];

  const failCounts = failCountsOn(node);
  const readings: Reading[] = [];
  for (const { id, element, entries } of historiesIn(node.state).values()) {
    if ((hasOnlyLocks || entries.length === 0) && !isLocked(element)) continue;

    const home = homeOf(inventory, id) ?? addOrphan(inventory, orphanOf(draft.definitions, element));
    const failures = failCounts.get(isAnonymous(home) ? home.primitive.id : id) ?? NO_FAILURES;
    readings.push(readFact(draft, home, { id, node, element, entries }, failures, reader.nodes));
  }
  return readings;
}

/** Adds a fact to its instance, and applies on-fail=standby or on-fail=fence to its node. */
function attach(reader: Reader, reading: Reading): InstanceDraft | undefined {
  const { draft } = reader;
  const { home, fact } = reading;
  const { node } = fact;

  // A copy on a lost node that does not require fencing can be replaced at once. It must not occupy a regular row,
  // unless the clone has a row for every node anyway.
  const isLost = node.presence === "offline" && isActive(fact);
  const isDisposable = isLost && !requiresFencing(home) && home.service.pool?.size !== reader.nodes.size;
  const instance = bind(reader, home, fact, isDisposable);
  if (instance === undefined) return undefined;

  addFact(instance, fact);
  for (const failure of fact.failures) draft.failures.push({ instance, node, failure });

  const { failed } = reading.replay;
  if (failed?.recovery === "standby") node.standby = "on-fail";
  if (failed?.recovery === "fence") {
    distrust(draft, node, {
      kind: "failed-operation",
      instance,
      failure: failureOf(failed.entry),
      mayWait: fact.fence === "may-wait",
    });
  }
  return instance;
}

/**
 * An anonymous clone may have several histories on a node, but an instance has one fact there. The active history
 * prevails, and then the one without a number. The fact keeps an exclusion from either.
 */
function addFact(instance: InstanceDraft, fact: FactDraft): void {
  const { facts } = instance;
  const rival = factOn(instance, fact.node);
  if (rival === undefined) {
    facts.push(fact);
    return;
  }

  const kept = isActive(fact) || (!isActive(rival) && fact.historyId === instance.primitive.id) ? fact : rival;
  kept.excludes ??= rival.excludes ?? fact.excludes;
  facts[facts.indexOf(rival)] = kept;
}

/** A node that has left with an instance still active is fenced, unless the cluster would not recover that instance. */
function judgeAbsentNode({ draft, links, inventory }: Reader, instance: InstanceDraft, node: NodeDraft): void {
  const { fencingEnabled, stopRemoved } = draft.definitions.properties;
  const isLeftAlone = !instance.primitive.settings.managed || (instance.service.orphan && !stopRemoved);
  const isInMaintenance = instance.facts.some((fact) => isActive(fact) && fact.node.maintenance);
  if (!fencingEnabled || isLeftAlone || isInMaintenance) return;

  // A machine that had to keep running for its guest (guest-holds.ts) causes no fence, nor does the guest's connection.
  const host = inventory.instances.get(instance.primitive.hostedBy ?? "");
  const held = instance.primitive.connectsTo === undefined ? instance : (host ?? instance);
  if (node.kind === "member" && guestHoldOn(draft.definitions, held, node) !== undefined) return;

  // A remote node can be reached again if its connection has merely been stopped.
  const connection = node.kind === "remote" ? links.get(node)?.connection : undefined;
  if (connection === undefined || isBroken(connection)) distrust(draft, node, { kind: "still-active", instance });
}
