// Finds the broken links that keep running nodes out of a common view, and explains them.

import type { MembershipConfig } from "./contract.ts";
import { EXCLUSION_TIMEOUTS } from "./exclusions.ts";
import type { PeerTable } from "./peer-table.ts";
import type { NodeId } from "./view.ts";

/**
 * A link counts as broken after this many detection timeouts. Heartbeats also omit a peer during its exclusion, so only
 * a longer omission proves a failure.
 */
const BROKEN_TIMEOUTS = EXCLUSION_TIMEOUTS + 1;

type Link = readonly [sender: NodeId, receiver: NodeId];

export class BrokenLinks {
  /** One explanation for each peer that is concerned. */
  texts: ReadonlyMap<NodeId, string> = new Map();
  readonly #config: MembershipConfig;
  #silentSinceMs = new Map<string, number>();

  constructor(config: MembershipConfig) {
    this.#config = config;
  }

  /** Updates `texts` from the peer table, and returns the explanations that are new. */
  update(table: PeerTable, nowMs: number): [NodeId, string][] {
    const links = silentLinks(table);
    if (links.length === 0 && this.#silentSinceMs.size === 0) return [];
    this.#silentSinceMs = new Map(links.map((link) => [`${link}`, this.#silentSinceMs.get(`${link}`) ?? nowMs]));

    const limitMs = nowMs - BROKEN_TIMEOUTS * this.#config.detectionTimeoutMs;
    const broken = links.filter((link) => (this.#silentSinceMs.get(`${link}`) ?? nowMs) <= limitMs);
    const before = this.texts;
    this.texts = new Map(broken.map((link) => [link[0] === table.self ? link[1] : link[0], this.#explain(link)]));
    return [...this.texts].filter(([node, text]) => before.get(node) !== text);
  }

  #explain(link: Link): string {
    const [sender, receiver] = link.map((id) => this.#config.nameOf?.(id) ?? `node ${id}`);
    return `${receiver} receives nothing from ${sender}, although both run. They cannot both be members, and the side with more votes stays. Check the firewall and the routes between them.`;
  }
}

/** The directed links on which nothing arrives, among this node, the peers that it hears, and those that they hear. */
function silentLinks({ self, peerList, memberOf }: PeerTable): Link[] {
  const alive = peerList.filter((peer) => peer.isAlive);
  // The usual case: each live peer is a member, and reaches no more nodes than the view has besides itself.
  if (alive.every(({ id, reaches }) => memberOf.has(id) && reaches.size < memberOf.size)) return [];

  const unheard = peerList.filter(({ id, isAlive }) => !isAlive && alive.some(({ reaches }) => reaches.has(id)));
  const senders = [self, ...alive.map(({ id }) => id)];
  return [
    ...alive.flatMap(({ id, reaches }) =>
      senders.filter((sender) => sender !== id && !reaches.has(sender)).map((sender): Link => [sender, id]),
    ),
    ...unheard.map(({ id }): Link => [id, self]),
  ];
}
