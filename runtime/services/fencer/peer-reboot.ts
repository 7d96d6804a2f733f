// Lets the next process of a node finish the reboot of its only peer.
//
// Suppose that one of two nodes switches the other off, and exits before it has stored that, as on a full disk. Its next
// process waits for the peer, which nobody else would switch on. That needs no quorum, because no third node can be
// relying on a fence of the peer.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import type { FencerConfig, FencerEffect } from "./contract.ts";
import type { Fence } from "./fence.ts";
import type { FencerPeers } from "./peers.ts";
import type { PowerOns } from "./power-ons.ts";

export class PeerReboot {
  readonly #config: FencerConfig;
  readonly #powerOns: PowerOns;
  readonly #peers: FencerPeers;
  /** What the node's memory says. */
  #isUnfinished: boolean;
  #hasResumed = false;

  constructor(config: FencerConfig, powerOns: PowerOns, peers: FencerPeers) {
    this.#config = config;
    this.#powerOns = powerOns;
    this.#peers = peers;
    this.#isUnfinished = config.isPeerRebooting === true;
  }

  get #peer() {
    const { nodes, self } = this.#config;
    return nodes.length === 2 ? nodes.find(({ id }) => id !== self) : undefined;
  }

  /** Takes over what the former process has left. Call it when a view is established. */
  resume(nowMs: number): void {
    const peer = this.#peer;
    if (!this.#hasResumed && this.#isUnfinished && peer !== undefined) this.#powerOns.resume(peer.name, nowMs);
    this.#hasResumed = true;
  }

  /** Call it after each step. Returns the change of the memory, if any. */
  follow(fences: ReadonlyMap<string, Fence>, cib: Element | undefined, moment: Moment | undefined): FencerEffect[] {
    const peer = this.#peer;
    if (!this.#hasResumed || peer === undefined) return [];

    // A coordinator that is to be fenced has this node call the device.
    const announced = this.#peers.ownFenceOf(peer);
    const called = announced && (announced.requested ?? (cib && moment && propertiesOf(cib, moment).fencingAction));
    const fence = fences.get(peer.name);
    const action = fence?.hasBegun ? fence.action : called;
    const isUnfinished = action === "reboot" || this.#powerOns.isPending(peer.name);
    if (isUnfinished === this.#isUnfinished) return [];

    this.#isUnfinished = isUnfinished;
    return [{ type: "peer-reboot", isUnfinished }];
  }
}
