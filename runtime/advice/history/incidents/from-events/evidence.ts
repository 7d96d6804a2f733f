// Reduces the merged event history of all nodes to one consistent sequence, from which episodes.ts derives incidents.
//
// Every member records a loss, and both sides of a partition record the other as lost. A node that returns brings the
// events of its side along, so the history contradicts itself. The side that kept quorum, or that won the fence race,
// counts.

import { given } from "../../../../kernel/objects.ts";
import type { FencingRecord } from "../../../../model/status/schema.ts";
import type { HistoryEvent } from "../types.ts";

/** Two sides notice a partition within a detection timeout of each other. The rest allows for clocks that differ. */
const SAME_PARTITION_MS = 30_000;
/** Members record the same view change at once, so this only allows for clocks that differ. */
const SAME_DEPARTURE_MS = 300_000;
/** A fence record and its event come from the same step of the same node. */
const SAME_FENCE_MS = 100;

export interface Evidence extends HistoryEvent {
  /** The node that recorded it; empty if it is from the fencing history. */
  readonly by: string;
  /** Of `fence-begins`. */
  cause?: FencingRecord["cause"];
}

/** What one node recorded from one view change until the next. */
interface Term {
  readonly by: string;
  readonly startMs: number;
  endMs?: number;
  readonly events: Evidence[];
  readonly departures: Evidence[];
  /** When the node last had quorum before this term. */
  readonly quorateBeforeMs: number;
  /** The term is the node's first, or follows a term with quorum. */
  readonly isFresh: boolean;
  /** The node has started, and was waiting for the others when this term began. */
  readonly isForming: boolean;
  coordinator?: string | undefined;
  /** When the node last reported quorum in this term. */
  quorateMs?: number;
}

/**
 * The events that count, oldest first. The events of each node are cut into terms, one for each change of its view. A
 * term on the losing side of a partition is dropped whole. So are repeated records of one departure, a lack of quorum
 * that ends within its term, and departures while the cluster forms.
 */
export function evidenceOf(events: readonly HistoryEvent[], fences: readonly FencingRecord[]): Evidence[] {
  const recorded = events.flatMap((event) => (event.recordedBy ?? []).map((by): Evidence => ({ ...event, by })));
  const terms = termsOf(recorded);
  const all = withFenceHistory(recorded, fences);
  const fenced = all.filter(({ code }) => code === "fenced");
  const changes = terms.filter(({ departures, isForming }) => departures.length > 0 && !isForming);
  const overruled = new Set(terms.filter((term) => isOutvoted(term, changes) || lostFenceRace(term, changes, fenced)));
  const dropped = new Set([
    ...[...overruled].flatMap((term) => term.events),
    ...repeatedDepartures(changes.filter((term) => !overruled.has(term))),
    ...terms.flatMap(passingQuorumLosses),
    ...terms.flatMap(formingDepartures),
  ]);
  return all.filter((event) => !dropped.has(event)).sort((one, other) => one.epochMs - other.epochMs);
}

function termsOf(events: readonly Evidence[]): Term[] {
  const terms: Term[] = [];
  const latest = new Map<string, Term>();
  for (const event of events) {
    const { by } = event;
    let term = latest.get(by);
    const isViewChange = event.kind === "view" && (event.code === "departed" || event.code === "view");
    // Views that follow each other before one is established are one change.
    if (term === undefined || (isViewChange && (term.coordinator !== undefined || isOver(term, event)))) {
      const quorateBeforeMs = term?.quorateMs ?? term?.quorateBeforeMs ?? Number.NEGATIVE_INFINITY;
      if (term !== undefined) term.endMs = event.epochMs;
      const isFresh = term === undefined || term.quorateMs !== undefined;
      const isForming = term !== undefined && isWaiting(term);
      term = { by, startMs: event.epochMs, events: [], departures: [], quorateBeforeMs, isFresh, isForming };
      terms.push(term);
      latest.set(by, term);
    }
    add(term, event);
  }
  return terms;
}

/**
 * Whether the node has just started, and waits for the others. Only then does it lack quorum without having seen a
 * departure.
 */
function isWaiting({ coordinator, quorateMs, isFresh, isForming, events }: Term): boolean {
  if (coordinator === undefined || quorateMs !== undefined) return false;
  return isForming || (isFresh && !events.some(({ code }) => code === "departed"));
}

/**
 * The departures that are no losses: starting nodes find each other one link at a time, so a view can lack a member of
 * the previous view.
 */
function formingDepartures({ isForming, departures }: Term): Evidence[] {
  return isForming ? departures : [];
}

/**
 * Whether a term without an established view has ended before the next event: the history began within that term, or
 * its node has exited.
 */
function isOver({ events }: Term, next: HistoryEvent): boolean {
  const [first] = events;
  const isChange = first?.code === "departed" || first?.code === "view";
  return !isChange || next.epochMs - first.epochMs > SAME_PARTITION_MS;
}

function add(term: Term, event: Evidence): void {
  term.events.push(event);
  if (event.code === "departed" && event.severity !== "info") term.departures.push(event);
  if (event.kind !== "standing") return;
  term.coordinator = event.node;
  if (event.code !== "no-quorum") term.quorateMs = event.epochMs;
}

function saysLost({ departures }: Term, node: string): boolean {
  return departures.some((departure) => departure.node === node);
}

/**
 * Whether the term had no quorum, while a partition with quorum had lost its node. A frozen node notices that only when
 * it resumes.
 */
function isOutvoted(term: Term, changes: readonly Term[]): boolean {
  if (term.quorateMs !== undefined || (term.coordinator === undefined && term.departures.length === 0)) return false;
  return changes.some(
    (other) =>
      other.quorateMs !== undefined &&
      saysLost(other, term.by) &&
      other.startMs > term.quorateBeforeMs &&
      other.startMs < term.startMs + SAME_PARTITION_MS,
  );
}

/**
 * Whether both halves had quorum and lost each other, as in a two-node cluster, and this term's node was fenced first.
 */
function lostFenceRace(term: Term, changes: readonly Term[], fenced: readonly Evidence[]): boolean {
  if (term.departures.length === 0) return false;
  return changes.some((other) => {
    const isMutual = saysLost(other, term.by) && saysLost(term, other.by);
    if (!isMutual || Math.abs(other.startMs - term.startMs) > SAME_PARTITION_MS) return false;
    const firstFenceMs = (node: string, { startMs, endMs = Number.POSITIVE_INFINITY }: Term): number => {
      const times = fenced.filter((fence) => fence.node === node).map(({ epochMs }) => epochMs);
      return Math.min(...times.filter((epochMs) => epochMs >= startMs && epochMs <= endMs));
    };
    return firstFenceMs(term.by, other) < firstFenceMs(other.by, term);
  });
}

/**
 * The departures to drop, so that one record of each remains. The coordinator's record is kept if it is available,
 * because the other times of the incident come from its clock.
 */
function repeatedDepartures(changes: readonly Term[]): Evidence[] {
  const leading = changes.filter(({ by, coordinator }) => by === coordinator);
  const kept = leading.flatMap(({ departures }) => departures);
  const repeated: Evidence[] = [];
  const matched = new Map<Evidence, Set<string>>();
  for (const departure of changes.filter((term) => !leading.includes(term)).flatMap(({ departures }) => departures)) {
    const distanceMs = (other: Evidence): number => Math.abs(other.epochMs - departure.epochMs);
    const [same] = kept
      .filter((other) => other.node === departure.node && other.by !== departure.by)
      .filter((other) => distanceMs(other) < SAME_DEPARTURE_MS && !matched.get(other)?.has(departure.by))
      .sort((one, other) => distanceMs(one) - distanceMs(other));
    if (same === undefined) kept.push(departure);
    else {
      repeated.push(departure);
      matched.set(same, (matched.get(same) ?? new Set<string>()).add(departure.by));
    }
  }
  return repeated;
}

/**
 * The `no-quorum` events that quorum follows in the same term. A partition has no quorum until the arbiter has voted.
 */
function passingQuorumLosses({ events, quorateMs = Number.NEGATIVE_INFINITY }: Term): Evidence[] {
  return events.filter(({ code, epochMs }) => code === "no-quorum" && epochMs <= quorateMs);
}

/**
 * Adds the fences and their causes from the fencing history. Every node keeps that, so it also has the fences of a
 * coordinator whose events are unavailable.
 */
function withFenceHistory(events: readonly Evidence[], fences: readonly FencingRecord[]): Evidence[] {
  const recorded = events.filter(({ kind }) => kind === "fence");
  const added: Evidence[] = [];
  for (const { target: node, action, state, epochMs, durationMs, text = "", cause } of fences) {
    if (action === "on") continue;
    const find = (code: string, atMs: number): Evidence | undefined =>
      recorded.find(
        (event) => event.code === code && event.node === node && Math.abs(event.epochMs - atMs) <= SAME_FENCE_MS,
      );
    const common = { kind: "fence", node, severity: "warning", by: "" } as const;
    const begin = find("fence-begins", epochMs);
    if (begin !== undefined) begin.cause = cause;
    else if (cause?.code !== "confirmed") added.push({ ...common, code: "fence-begins", epochMs, text, cause });
    const code = state === "done" ? "fenced" : "fence-failed";
    const endMs = epochMs + (durationMs ?? 0);
    if (state !== "pending" && find(code, endMs) === undefined)
      added.push({ ...common, code, epochMs: endMs, text, ...given({ durationMs }) });
  }
  return [...events, ...added];
}
