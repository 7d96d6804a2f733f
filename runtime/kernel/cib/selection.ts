// Selects the log, status, version and quorum verdict of a new view from the members' states. Pure, so that every
// member can verify the offer.
//
// A store is "displaced" if its era or backup has lost against another (../quorum/era-choice.ts).

import { compareViewIds, type NodeId, type View } from "../membership/view.ts";
import type { KernelMessage, LogPosition, NodeIncarnation } from "../messages.ts";
import { effectiveQuorum } from "../quorum/effective.ts";
import { isRestored } from "../quorum/era.ts";
import type { EraChoice } from "../quorum/era-choice.ts";
import { formatStoreChoice, recoveryOf } from "../quorum/recovery.ts";
import type { QuorumConfig } from "../quorum/types.ts";
import { evaluateView } from "../quorum/unfenced.ts";
import type { ArbiterVote, QuorumVerdict } from "../quorum/verdict.ts";
import { nameOf } from "../quorum/votes.ts";
import { childNamed, type Element, withChildren } from "./element.ts";
import { compareLogs, type LogState } from "./log.ts";
import { endsTentatively } from "./tentative.ts";
import { compareVersions, versionOf } from "./version.ts";

/** A member's contribution to the state exchange. */
export type MemberState = Extract<KernelMessage, { type: "state" }>;

/** A state as the view counts it, after the choice between eras and backups. */
export interface CountedState extends MemberState {
  /** The true position of a store whose content is ignored. */
  readonly displaced?: LogPosition;
  /** A restored store that has a vote. */
  readonly isFounder?: boolean;
}

export type MemberStates = ReadonlyMap<NodeId, CountedState>;

/** Describes a divided view: one that leaves out the nodes of a rival era. */
export interface Rivalry {
  readonly text: string;
  /** This view must not act. */
  readonly waits: boolean;
}

const SUPERSEDED_TEXT =
  "The cluster was recovered or restored without this node, which starts nothing until it has joined the nodes that have gone on. " +
  "If this lasts, check the network between all nodes.";

/** The position of an empty log, which fetches everything. */
export const EMPTY_POSITION: LogPosition = {
  primaryNumber: 0,
  index: 0,
  adoptedPrimary: 0,
  promisedPrimary: 0,
  promisedMembers: [],
  intact: false,
  empty: true,
};

/**
 * Applies the choice of an era to a member's state. A displaced store counts like a damaged one that remembers its
 * promise.
 */
export function countedState(id: NodeId, state: MemberState, choice: EraChoice): CountedState {
  const isFounder = choice.founders.includes(id);
  if (!choice.displaced.includes(id)) return { ...state, isFounder };

  const { promisedPrimary, promisedMembers } = state.position;
  const position = { ...EMPTY_POSITION, empty: false, promisedPrimary, promisedMembers };
  return { ...state, isFounder, position, displaced: state.position };
}

/** True if the best log is a restored one. */
export function startsFromBackup(states: MemberStates): boolean {
  const positions = [...states.values()].map(({ position }) => position);
  return positions.some(isRestored) && !positions.some(({ intact }) => intact);
}

function byNode(states: MemberStates): [NodeId, MemberState][] {
  return [...states].sort(([a], [b]) => a - b);
}

/**
 * The member whose log contains every acknowledged entry. A tie goes to the lowest id with tentative changes, otherwise
 * to the coordinator.
 */
export function holderOfBestLog(coordinator: NodeId, states: MemberStates): NodeId {
  let best = coordinator;
  for (const [id, { position }] of byNode(states)) {
    const held = states.get(best)?.position ?? EMPTY_POSITION;
    const order = Number(position.intact) - Number(held.intact) || compareLogs(position, held);
    const winsTie = endsTentatively(position) && (!endsTentatively(held) || id < best);
    if (order > 0 || (order === 0 && winsTie)) best = id;
  }
  return best;
}

/** The member with the newest status: of those from the coordinator's previous view, the one with the most updates. */
export function holderOfNewestStatus(coordinator: NodeId, states: MemberStates): NodeId {
  let newest = coordinator;
  for (const [id, state] of byNode(states)) {
    if (sharesLastView(coordinator, states, state) && state.sequence > (states.get(newest)?.sequence ?? 0)) newest = id;
  }
  return newest;
}

/** Members that omitted their operation history although the selected status does not contain it. */
export function membersNeedingFullState(coordinator: NodeId, states: MemberStates): NodeId[] {
  const digest = states.get(holderOfNewestStatus(coordinator, states))?.statusDigest;
  const isKnown = (state: MemberState) => state.statusDigest === digest && sharesLastView(coordinator, states, state);
  return byNode(states).flatMap(([id, state]) => (state.brief === true && !isKnown(state) ? [id] : []));
}

function sharesLastView(coordinator: NodeId, states: MemberStates, state: MemberState): boolean {
  const view = states.get(coordinator)?.lastView;
  const other = state.lastView;
  if (view === undefined || other === undefined) return false;
  return compareViewIds(view, other) === 0 && view.proposerIncarnation === other.proposerIncarnation;
}

/**
 * Merges the members' own node states into the selected status. The state of a member from another view replaces the
 * recorded one. From the others, only newer parts are taken (`mergeNodeState`). Only `withoutStaleDowns` removes a
 * node.
 */
export function mergedStatus(
  status: Element,
  coordinator: NodeId,
  states: MemberStates,
  deps: {
    readonly digestOf: (element: Element) => string;
    readonly mergeNodeState: (recorded: Element, own: Element) => Element;
  },
): Element {
  const children = withoutStaleDowns(status, coordinator, states);
  for (const [, state] of byNode(states)) {
    const own = state.nodeState;
    if (own === undefined || state.brief === true) continue;

    const at = children.findIndex((child) => child.attributes["id"] === own.attributes["id"]);
    const recorded = children[at];
    if (recorded === undefined) {
      // The coordinator has all commits of a member from its own view; this one just has no entry yet.
      if (!sharesLastView(coordinator, states, state)) children.push(own);
      continue;
    }

    const fresh = sharesLastView(coordinator, states, state) ? deps.mergeNodeState(recorded, own) : own;
    if (deps.digestOf(recorded) !== deps.digestOf(fresh)) children[at] = fresh;
  }
  return withChildren(status, children);
}

/**
 * The recorded node states, without those that say "down" and may be out of date. A coordinator that missed a primary
 * view cannot know who ran in it, so such a node may have returned. It then counts as unseen, unless it is a member or
 * a recovery rests on its fence.
 */
function withoutStaleDowns(status: Element, coordinator: NodeId, states: MemberStates): Element[] {
  const known = states.get(coordinator)?.position.adoptedPrimary ?? 0;
  const isStale = [...states.values()].some(({ position }) => position.adoptedPrimary > known);
  const confirmed = [...states.values()].flatMap(({ startOverride, fenced }) => (startOverride ? fenced : []));
  const isKnown = (id: NodeId) => states.has(id) || confirmed.some((node) => node.id === id);
  const isDown = ({ attributes: { id, expected } }: Element) => expected === "down" && !isKnown(Number(id));
  return status.children.filter((child) => !(isStale && isDown(child)));
}

/**
 * The num_updates of the new view. It exceeds all that members have published for this configuration, so that versions
 * never decrease.
 */
export function nextNumUpdates(document: Element, states: MemberStates): number {
  const version = versionOf(document);
  let highest = 0;
  for (const state of states.values()) {
    const { numUpdates } = state.version;
    if (compareVersions({ ...version, numUpdates }, state.version) === 0) highest = Math.max(highest, numUpdates);
  }
  return highest + 1;
}

/** Evaluates quorum from the members' states and from facts learned since. */
export function evaluateStates(
  config: QuorumConfig,
  view: View,
  states: MemberStates,
  learned: {
    readonly fenced: readonly NodeIncarnation[];
    readonly startOverride: boolean;
    readonly arbiter?: ArbiterVote | undefined;
    readonly isSuperseded?: true;
  },
  rivalry?: Rivalry,
): QuorumVerdict {
  const bootstrap = isBootstrap(config, view, states);
  const { fenced, startOverride } = learned;
  const members = view.members.map(({ id, incarnation }) => {
    const { position = EMPTY_POSITION, displaced, isFounder = false } = states.get(id) ?? {};
    const { promisedPrimary, promisedMembers, empty } = position;
    const intact = position.intact || isFounder || bootstrap || startOverride;
    const restored = isRestored(displaced ?? position);
    return { id, incarnation, promisedPrimary, promisedMembers, intact, empty, restored, fenced, startOverride };
  });

  // A view that must yield to another era has no quorum, whatever its votes.
  const rivalText = rivalry?.waits ? rivalry.text : undefined;
  const otherEraText = learned.isSuperseded ? SUPERSEDED_TEXT : rivalText;
  // The cluster may have left the unfenced mode since the backup.
  const mayRunUnfenced = !startsFromBackup(states) && otherEraText === undefined;
  const verdict = evaluateView(
    mayRunUnfenced ? config : { ...config, unfenced: false },
    view,
    members,
    learned.arbiter,
  );
  if (otherEraText !== undefined) {
    const reason = `No quorum. ${otherEraText}`;
    return { ...verdict, quorate: false, primary: false, arbiter: "none", reason, advisesRecovery: false };
  }

  // If restored stores wait for quorum, the reason says what they need.
  const waiting = members.filter(({ restored, intact }) => restored && !intact).map(({ id }) => nameOf(config, id));
  if (verdict.quorate || waiting.length === 0) return verdict;

  const intact = intactMembers(states).intact.map((id) => nameOf(config, id));
  if (intact.length > 0 && verdict.advisesRecovery) {
    const recovery = recoveryOf(effectiveQuorum(config, view), view, members);
    return { ...verdict, reason: formatStoreChoice(intact.join(", "), waiting.join(", "), recovery) };
  }

  const restore = `The restore on ${waiting.join(", ")} takes effect when a majority has the same backup, or by a recovery on a restored node.`;
  return { ...verdict, reason: `${restore} ${verdict.reason}` };
}

/** The members with an intact store, and the highest primary number that one of them has fully adopted. */
export function intactMembers(states: MemberStates): { readonly intact: readonly NodeId[]; readonly adopted: number } {
  const whole = byNode(states).filter(([, { position }]) => position.intact);
  const adopted = Math.max(0, ...whole.map(([, { position }]) => position.wholePrimary ?? 0));
  return { intact: whole.map(([id]) => id), adopted };
}

/** Bootstrap: all configured nodes are present and none has stored a change, so nothing can be lost. */
function isBootstrap(config: QuorumConfig, view: View, states: MemberStates): boolean {
  const present = (id: NodeId) => view.members.some((member) => member.id === id);
  const blank = ({ position }: MemberState) => position.empty || (position.intact && position.index === 0);
  return config.nodes.every((node) => present(node.id)) && [...states.values()].every(blank);
}

/** Reuses the published configuration object if the log's is equal, so that consumers see no change. */
export function shareConfiguration(
  log: LogState,
  publishedCib: Element,
  digestOf: (element: Element) => string,
): LogState {
  const published = childNamed(publishedCib, "configuration");
  const own = childNamed(log.document, "configuration");
  if (published === undefined || own === undefined || published === own || digestOf(published) !== digestOf(own))
    return log;
  const { position, entries, recent, history } = log;
  return { document: withChildren(log.document, [published]), position, entries, recent, history };
}
