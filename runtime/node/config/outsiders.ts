// Exchanges datagrams with peers outside the view: announcements of the current node list (the roster), and notices
// that tell a node that it was removed. Runs in the network thread.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import type { CopyNotice, RosterDatagram } from "../../protocol/peer/roster-announcement.ts";
import type { Decrypted } from "../network/encryption.ts";
import type { AnnounceOrder, FromNetwork, RemovalOrder } from "../network/worker-protocol.ts";
import { AnnouncementAssembler, introduction, splitAnnouncement } from "./announcements.ts";

/** The least time between two reports of a removed node. It sends on every link with each heartbeat. */
const REPORT_INTERVAL_MS = 250;

export interface OutsidersDeps {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  /** Whether the transport can use addresses that it learns. Only then do silent peers get announcements too. */
  readonly introduces: boolean;
  readonly isReachable: (node: NodeId) => boolean;
  /** Sends on all links. */
  readonly send: (to: NodeId, datagram: RosterDatagram) => void;
  readonly report: (report: Extract<FromNetwork, { type: "roster" }>) => void;
}

export class Outsiders {
  readonly #deps: OutsidersDeps;
  readonly #assemblers = new Map<NodeId, AnnouncementAssembler>();
  readonly #removed = new Map<NodeId, { readonly incarnation: Incarnation; readonly reportedMs: number }>();

  constructor(deps: OutsidersDeps) {
    this.#deps = deps;
  }

  announce({ announcement, to }: Omit<AnnounceOrder, "order">): void {
    const { self, incarnation, introduces, isReachable, send } = this.#deps;

    for (const node of introduces ? to : to.filter(isReachable)) {
      const needed = isReachable(node) ? announcement : introduction(announcement, self, node);
      for (const piece of splitAnnouncement(needed, incarnation)) send(node, piece);
    }
  }

  /**
   * A datagram came from the address of a removed node. Incarnation 0 means it has an old key: it cannot decrypt the
   * notice, but sees that this node is running.
   */
  receivedFromRemoved(node: NodeId, incarnation: Incarnation, nowMs: number): void {
    if (nowMs - (this.#removed.get(node)?.reportedMs ?? Number.NEGATIVE_INFINITY) < REPORT_INTERVAL_MS) return;
    this.#removed.set(node, { incarnation, reportedMs: nowMs });
    this.#deps.report({ type: "roster", report: "removed-node-runs", node });
  }

  /**
   * Tells the last heard incarnation of a removed node of its removal. The era and the version of the roster let it
   * judge whether the notice is outdated (docs/internals/roster.md).
   */
  notifyRemoved({ node, version, era }: Omit<RemovalOrder, "order">): void {
    const of = this.#removed.get(node)?.incarnation;
    const rank = given({ version, era: era || undefined });
    if (of !== undefined) this.#deps.send(node, { type: "removed", incarnation: this.#deps.incarnation, of, ...rank });
  }

  receive({ from }: Decrypted, datagram: Exclude<RosterDatagram, CopyNotice>): void {
    const { incarnation, report } = this.#deps;
    if (datagram.type === "removed") {
      const { of, version, era = 0 } = datagram;
      if (of === incarnation) report({ type: "roster", report: "removed", by: from, era, ...given({ version }) });
      return;
    }

    const assembler = this.#assemblers.get(from) ?? new AnnouncementAssembler();
    this.#assemblers.set(from, assembler);
    const announcement = assembler.add(datagram);
    if (announcement !== undefined) report({ type: "roster", report: "announcement", announcement });
  }
}
