// Tells the restart of a peer from a copy of its machine, such as a restored backup that runs beside the original.
//
// Both come with the node's id, key and address, and with a later incarnation. But after a restart the earlier
// incarnation is silent, whereas the original's heartbeats go on. So a later incarnation replaces a member only once
// that member's heartbeats are overdue. Until then the membership does not see it, and it is told to wait. If both are
// heard for a detection timeout, it is a copy: it is refused for good, and told to exit.
//
// Only a member keeps others out. It has agreed on a view with this process, so its datagrams are no replay.
//
// The notices reach whichever machine has announced the node's address last. So a node announces it at its start, and
// again when its verdict is due. The original takes the address back after half a timeout (node-host.ts).

import type { EventCode } from "../../kernel/event-codes.ts";
import type { Datagram } from "../../kernel/membership/datagram.ts";
import type { Incarnation, NodeId, View, ViewMember } from "../../kernel/membership/view.ts";
import { FEATURES } from "../../kernel/release.ts";
import type { CopyNotice } from "../../protocol/peer/roster-announcement.ts";
import type { CrashNotice } from "../../services/messages.ts";
import type { Decrypted } from "./encryption.ts";
import type { FromNetwork } from "./worker-protocol.ts";

/** How long a notice or a copy's datagram counts: as long as any dropped datagram is shown (peer-counters.ts). */
export const COPY_MEMORY_MS = 120_000;

export interface CopiesDeps {
  readonly name: string;
  readonly incarnation: Incarnation;
  readonly detectionTimeoutMs: number;
  readonly nameOf: (node: NodeId) => string;
  /** Sends on all links. */
  readonly send: (to: NodeId, notice: CopyNotice) => void;
  readonly post: (note: Extract<FromNetwork, { type: "note" }>) => void;
  /** This node may be a copy, and must not act alone. */
  readonly onSuspected: () => void;
}

export class Copies {
  readonly #deps: CopiesDeps;
  /** The last incarnation of each peer that was a member and has not left, with the time of its last heartbeat. */
  readonly #originals = new Map<NodeId, { readonly member: ViewMember; heardMs: number }>();
  /** The last incarnation of each peer that was held back. */
  readonly #held = new Map<NodeId, { readonly incarnation: Incarnation; readonly sinceMs: number; isCopy: boolean }>();
  /** What this node has found out about each peer, or was told by it. */
  readonly #problems = new Map<NodeId, { readonly text: string; readonly untilMs: number }>();
  /** Whether another node has been in a view with this one. */
  #hasJoined = false;
  #announceMs: number | undefined = Number.NEGATIVE_INFINITY;

  constructor(deps: CopiesDeps) {
    this.#deps = deps;
  }

  setView({ members }: View, nowMs: number): void {
    // Joining ends the suspicion of this node.
    if (!this.#hasJoined && members.length > 1) this.#problems.clear();
    this.#hasJoined ||= members.length > 1;

    for (const member of members) {
      const isNew = this.#originals.get(member.id)?.member.incarnation !== member.incarnation;
      if (isNew) this.#originals.set(member.id, { member, heardMs: nowMs });
    }
  }

  /** Call for each datagram that goes to the membership, and for each crash notice. */
  received(
    from: NodeId,
    { type, incarnation }: Pick<Datagram | CrashNotice, "type" | "incarnation">,
    nowMs: number,
  ): void {
    const original = this.#originals.get(from);
    if (original?.member.incarnation !== incarnation) return;

    if (type === "heartbeat") original.heardMs = nowMs;
    else if (type === "leave" || type === "crash-notice") this.#originals.delete(from);
  }

  /** Whether a datagram of a peer's later incarnation must be dropped. If so, its sender is told. */
  holdsBack({ from, incarnation, featureLevel }: Omit<Decrypted, "bytes">, nowMs: number): boolean {
    const { detectionTimeoutMs, nameOf, send } = this.#deps;
    const original = this.#originals.get(from);
    const known = this.#held.get(from);
    const held = known?.incarnation === incarnation ? known : { incarnation, sinceMs: nowMs, isCopy: false };

    const heardMs = original?.heardMs ?? Number.NEGATIVE_INFINITY;
    const overlapMs = heardMs - held.sinceMs;
    // Once both have been heard, a few lost heartbeats must not let the later one in.
    const silenceMs = overlapMs > 0 ? detectionTimeoutMs : detectionTimeoutMs / 2;
    held.isCopy ||= overlapMs >= detectionTimeoutMs;
    if (!held.isCopy && nowMs - heardMs >= silenceMs) return false;

    this.#held.set(from, held);
    if (held.isCopy) this.#report(from, "node-copied", formatCopyOf(nameOf(from)), nowMs);
    // The notice goes to an address, so either machine may get it.
    if (Math.min(featureLevel, original?.member.featureLevel ?? featureLevel) >= FEATURES.copyNotices)
      send(from, { type: "copy", incarnation: this.#deps.incarnation, of: incarnation, isProven: held.isCopy });
    return true;
  }

  /** A notice may be about this incarnation, or about a copy of this machine. */
  receive(from: NodeId, { of, isProven }: CopyNotice, nowMs: number): void {
    const { name, incarnation, detectionTimeoutMs, nameOf, onSuspected } = this.#deps;

    if (of > incarnation && isProven) this.#report(from, "node-copied", formatCopyOf(name), nowMs);
    else if (of === incarnation && isProven) {
      const text = `This machine is a copy of node ${name}, and may not join: ${nameOf(from)} hears the original, which has started earlier. Shut this machine down, or take it off the network. To use it in place of the original, switch the original off, and start the node here again.`;
      this.#report(from, "copy-refused", text, nowMs);
    } else if (of === incarnation && !this.#hasJoined) {
      const text = `${nameOf(from)} has just heard an earlier process of node ${name}, so this node waits until that is silent. If it runs on another machine, this machine is a copy.`;
      this.#report(from, "copy-suspected", text, nowMs);
      this.#announceMs ??= nowMs + 2 * detectionTimeoutMs;
      onSuspected();
    }
  }

  /** Call before sending a datagram. True if this node must announce its addresses first, to get the reply. */
  takeAnnouncement(nowMs: number): boolean {
    if (this.#hasJoined || this.#announceMs === undefined || nowMs < this.#announceMs) return false;
    this.#announceMs = undefined;
    return true;
  }

  /** For the status of a peer. */
  problem(peer: NodeId, nowMs: number): string | undefined {
    const problem = this.#problems.get(peer);
    return problem !== undefined && nowMs < problem.untilMs ? problem.text : undefined;
  }

  /** Logs a problem once, and keeps it in the status. */
  #report(peer: NodeId, code: EventCode, text: string, nowMs: number): void {
    if (this.problem(peer, nowMs) !== text) this.#deps.post({ type: "note", code, text });
    this.#problems.set(peer, { text, untilMs: nowMs + COPY_MEMORY_MS });
  }
}

function formatCopyOf(name: string): string {
  return `A second machine runs as node ${name}, such as a copy of its disk, and is kept out. Shut it down, or take it off the network: it also uses the address of the original.`;
}
