// Turns what a node sees of the other members into marks (entries) of the availability record: losses, returns and
// fences.

import type { Element } from "../../../kernel/cib/element.ts";
import type { NodeId, ViewMember } from "../../../kernel/membership/view.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { given } from "../../../kernel/objects.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import type { Mark, MarkOf } from "../../../model/records/availability/marks.ts";
import { LOST } from "../../../services/fencer/causes.ts";
import type { FenceRecord } from "../../../services/fencer/types.ts";
import type { ClusterEvent } from "../../../services/messages.ts";

/** The causes of a fence that say no more than that the node was gone. */
const LOSS_CAUSES: ReadonlySet<string> = new Set([
  LOST,
  "silent",
  "unreachable",
  "restarted",
  "never-seen",
  "remote-lost",
  "confirmed",
]);

export interface MemberWitnessConfig {
  readonly name: string;
  readonly nameOf: (id: NodeId) => string;
  readonly startedEpochMs: number;
  readonly detectionTimeoutMs: number;
}

type Loss = Omit<MarkOf<"lost">, "overdueEpochMs"> & { readonly id: NodeId };

export class MemberWitness {
  readonly #config: MemberWitnessConfig;
  #members: readonly ViewMember[] | undefined;
  /** The `departed` events since the last established view, by node. */
  readonly #departures = new Map<string, ClusterEvent>();
  /** The losses of the current view, while it has no quorum. They are recorded again if it gets quorum. */
  #withoutQuorum: MarkOf<"lost">[] = [];
  readonly #fences = new WeakSet<FenceRecord>();
  /** Nodes whose last fence has failed. The retries are not recorded. */
  readonly #unfenceable = new Set<string>();

  constructor(config: MemberWitnessConfig) {
    this.#config = config;
  }

  event(event: ClusterEvent): void {
    if (event.code === "departed" && event.node !== undefined) this.#departures.set(event.node, event);
  }

  /**
   * The marks for the members that have been lost or have joined since the last established view. A member that has
   * left cleanly is no loss. A loss has `overdueEpochMs`, the time by which the node has missed one of its monitors.
   */
  standingChanged({ view, established, quorate }: QuorumState, cib: Element, epochMs: number): Mark[] {
    if (!established) return [];
    const before = this.#members ?? [];
    this.#members = view.members;
    const isIn = (members: readonly ViewMember[], { id, incarnation }: ViewMember): boolean =>
      members.some((member) => member.id === id && member.incarnation === incarnation);
    const gone = before.filter((member) => !isIn(view.members, member));
    const come = view.members.filter((member) => !isIn(before, member));
    if (gone.length + come.length > 0) this.#withoutQuorum = [];

    const hasLeft = ({ id, incarnation }: ViewMember): boolean =>
      view.departures.some(
        (departure) => departure.id === id && departure.incarnation === incarnation && departure.cause === "left",
      );
    const losses = gone.filter((member) => !hasLeft(member)).flatMap(({ id }) => this.#lossOf(id, epochMs) ?? []);
    const lost = losses.map(({ id, ...loss }) => ({
      ...loss,
      overdueEpochMs: loss.epochMs + shortestIntervalMs(cib, id),
    }));
    this.#departures.clear();

    const marks = quorate
      ? [...this.#withoutQuorum, ...lost].map((mark) => ({ ...mark, isQuorate: true as const }))
      : lost;
    this.#withoutQuorum = quorate ? [] : [...this.#withoutQuorum, ...lost];
    return [...marks, ...come.flatMap(({ id }) => this.#joined(id, epochMs))];
  }

  /**
   * The marks for the fences that have ended. All members have the same fencing history, so they write the same marks.
   */
  fencesChanged(history: readonly FenceRecord[]): Mark[] {
    return history.flatMap((record): Mark | [] => {
      const { target: node, action, state, cause, durationMs = 0, text = "" } = record;
      if (state === "pending" || action === "on" || this.#fences.has(record)) return [];
      this.#fences.add(record);

      const earliestEpochMs = Math.round(record.epochMs);
      const epochMs = Math.round(record.epochMs + durationMs);
      const isFailed = state === "failed";
      if (epochMs < this.#config.startedEpochMs || (isFailed && this.#unfenceable.has(node))) return [];
      if (isFailed) this.#unfenceable.add(node);
      else this.#unfenceable.delete(node);

      const code = cause?.code ?? LOST;
      const why = isFailed || cause === undefined ? text : `The fence of ${node} began because ${cause.text}`;
      const kind = code === "operator" ? code : LOSS_CAUSES.has(code) ? "lost" : "failure";
      return {
        kind: "fence",
        node,
        cause: kind,
        text: why,
        earliestEpochMs,
        epochMs,
        ...given({ isFailed: isFailed || undefined }),
      };
    });
  }

  /**
   * The loss of a member that is gone from the view, or undefined if its departure was clean (severity `info`). Without
   * a `departed` event, the node has restarted before anybody missed it.
   */
  #lossOf(id: NodeId, nowEpochMs: number): Loss | undefined {
    const { name: by, nameOf, detectionTimeoutMs } = this.#config;
    const node = nameOf(id);
    const event = this.#departures.get(node);
    if (event?.severity === "info") return undefined;

    const epochMs = Math.round(event?.epochMs ?? nowEpochMs);
    const earliestEpochMs = Math.round(epochMs - (event?.durationMs ?? detectionTimeoutMs));
    const text = event?.text ?? `${node} has restarted without a clean stop`;
    return { kind: "lost", id, node, by, text, earliestEpochMs, epochMs };
  }

  #joined(id: NodeId, epochMs: number): Mark | [] {
    const { name: by, nameOf } = this.#config;
    const node = nameOf(id);
    this.#unfenceable.delete(node);
    return node === by ? [] : { kind: "joined", node, by, earliestEpochMs: epochMs, epochMs };
  }
}

/** The shortest interval of the monitors on a node, or 0 if it has none. */
export function shortestIntervalMs(cib: Element, id: NodeId | string): number {
  const entries = historiesOf(nodeState(cib, `${id}`)).flatMap(({ children }) => children);
  const intervals = entries.map(({ attributes }) => Number(attributes["interval"])).filter((ms) => ms > 0);
  return intervals.length === 0 ? 0 : intervals.reduce((one, other) => Math.min(one, other));
}
