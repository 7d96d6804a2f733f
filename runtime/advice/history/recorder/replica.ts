// This node's copy of the availability record. It sends its new marks to the members, and compares copies with them
// after each change of the view.
//
// Copies merge by union. A digest has a checksum for each day, so a comparison transfers only the days that differ
// (mark-set.ts).

import type { NodeId } from "../../../kernel/membership/view.ts";
import type { Mark } from "../../../model/records/availability/marks.ts";
import type { ObserverScope } from "../../../node/observers.ts";
import type { RpcParams, RpcResult } from "../../../protocol/peer/rpc.ts";
import { MarkSet } from "../availability/mark-set.ts";
import { Replayer } from "../availability/replayer.ts";

/** The first mark is sent at once. Those that follow within this time are sent together. */
const BATCH_MS = 100;
/** The same while many operations run. Each message also ends a batch of their results (outbox.ts). */
const CROWDED_BATCH_MS = 1_000;
/** Delays the comparison after a change of the view, so that a failover goes first. */
const COMPARE_AFTER_MS = 1_000;

export interface ReplicaDeps {
  /** The other members that keep the record. */
  readonly peers: () => readonly NodeId[];
  /** Resolves with undefined if the peer does not respond. */
  readonly call: (peer: NodeId, params: RpcParams<"marks">) => Promise<RpcResult<"marks"> | undefined>;
  readonly isCrowded: () => boolean;
  readonly scope: ObserverScope;
  /** Called with the marks that are new to this copy. */
  readonly onAdded: (marks: readonly Mark[]) => void;
}

export class Replica {
  readonly #deps: ReplicaDeps;
  readonly #marks = new MarkSet();
  readonly replayer = new Replayer(this.#marks);
  #unsent: Mark[] = [];
  #isBatching = false;
  readonly #comparisons = new Set<NodeId>();
  /** The peers whose first comparison in this view has not ended. */
  #uncompared = new Set<NodeId>();

  constructor(deps: ReplicaDeps, stored: readonly Mark[]) {
    this.#deps = deps;
    this.#marks.add(stored);
  }

  get marks(): readonly Mark[] {
    return this.#marks.retained.marks;
  }

  /** Whether this copy has the marks of every member that responds. */
  get isCompared(): boolean {
    return this.#uncompared.size === 0;
  }

  /** Adds marks of this node. */
  write(marks: readonly Mark[]): void {
    for (const mark of this.#merge(marks)) this.#unsent.push(mark);
    if (!this.#isBatching) this.#send();
  }

  /** Takes the marks of a peer. With a digest, the peer asks for those that it may lack. */
  serve({ marks, digest }: RpcParams<"marks">): RpcResult<"marks"> {
    this.#merge(marks);
    return { marks: digest === undefined ? [] : this.#marks.beyond(digest) };
  }

  viewChanged(): void {
    this.#uncompared = new Set(this.#deps.peers());
    for (const peer of this.#uncompared) this.#compareLater(peer);
  }

  #merge(marks: readonly Mark[]): Mark[] {
    const added = this.#deps.scope.signal.aborted ? [] : this.#marks.add(marks);
    if (added.length > 0) this.#deps.onAdded(added);
    return added;
  }

  #send(): void {
    const marks = this.#unsent;
    this.#unsent = [];
    this.#isBatching = marks.length > 0;
    if (!this.#isBatching) return;

    for (const peer of this.#deps.peers()) this.#deps.scope.run(() => this.#exchange(peer, { marks }));
    this.#deps.scope.timers.after(this.#deps.isCrowded() ? CROWDED_BATCH_MS : BATCH_MS, () => this.#send());
  }

  #compareLater(peer: NodeId): void {
    if (this.#comparisons.has(peer)) return;
    this.#comparisons.add(peer);
    this.#deps.scope.timers.after(COMPARE_AFTER_MS, async () => {
      this.#comparisons.delete(peer);
      if (this.#deps.peers().includes(peer)) await this.#exchange(peer, { marks: [], digest: this.#marks.digest });
      this.#uncompared.delete(peer);
    });
  }

  /**
   * Sends marks or a digest. Only a digest is retried: the channel loses a message only with a change of the view, and
   * the peer then compares the copies anyway.
   */
  async #exchange(peer: NodeId, params: RpcParams<"marks">): Promise<void> {
    const response = await this.#deps.call(peer, params);
    if (response !== undefined) this.#merge(response.marks);
    else if (params.digest !== undefined) this.#compareLater(peer);
  }
}
