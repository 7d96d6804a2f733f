// Tracks peers whose release is too old to be a member (below `MIN_MEMBER_LEVEL`). Their datagrams are dropped, so they
// count as absent.
//
// A starting node must not take them for absent: they may be the running cluster, which it would fence. So the network
// thread withholds the first view while the node is alone and hears one. Without a view, the node machine does nothing
// under any quorum rule or backend: it does not fence, arm its watchdog, or touch the services that it has kept.
// A node that may be a copy of another machine waits in the same way (copies.ts).

import type { Timers } from "../../kernel/driver.ts";
import { PREVIOUS_RELEASE } from "../../kernel/release.ts";
import type { FromNetwork, NetworkStart } from "./worker-protocol.ts";

/**
 * How long a starting node listens, in heartbeat intervals. Every release answers a new peer's first heartbeat at once,
 * and listening past the second heartbeat allows for the loss of the first.
 */
const LISTEN_INTERVALS = 1.5;
/** The listening time with the default interval. A longer interval does not delay the answer, so it needs no more. */
const MAX_LISTEN_MS = 300;

type ViewMessage = Extract<FromNetwork, { type: "view" }>;

export interface OlderPeersDeps {
  readonly timing: Pick<NetworkStart["timing"], "heartbeatIntervalMs" | "detectionTimeoutMs">;
  readonly hasPeers: boolean;
  readonly timers: Pick<Timers, "nowMs" | "after">;
  readonly post: (message: FromNetwork) => void;
}

export class OlderPeers {
  readonly #deps: OlderPeersDeps;
  /** The time at which each older peer counts as gone, by node name. */
  readonly #goneMs = new Map<string, number>();
  #isWaiting: boolean;
  #waitsUntilMs = Number.NEGATIVE_INFINITY;
  #withheld: ViewMessage | undefined;
  #cancelTimer: () => void;

  constructor(deps: OlderPeersDeps) {
    this.#deps = deps;
    this.#isWaiting = deps.hasPeers;
    const listenMs = Math.min(LISTEN_INTERVALS * deps.timing.heartbeatIntervalMs, MAX_LISTEN_MS);
    this.#cancelTimer = deps.timers.after(listenMs, () => this.#proceedWhenGone());
  }

  /** Logs the peer once, and again only after it was gone. */
  heard(name: string): void {
    const { timers, timing, post } = this.#deps;
    if (!this.#isPresent(name)) post({ type: "note", code: "node-too-old", text: this.#formatProblem(name) });
    this.#goneMs.set(name, timers.nowMs() + timing.detectionTimeoutMs);
  }

  /** The peer has sent a datagram of a supported release. Only silence or a view ends the wait of a starting node. */
  upgraded(name: string): void {
    if (!this.#isWaiting) this.#goneMs.delete(name);
  }

  /** Withholds the first view for this long, unless it has been reported already. */
  wait(durationMs: number): void {
    this.#waitsUntilMs = this.#deps.timers.nowMs() + durationMs;
  }

  /** For the status; undefined unless the peer runs an older release now. */
  problem(name: string): string | undefined {
    return this.#isPresent(name) ? this.#formatProblem(name) : undefined;
  }

  /** A view with another member ends the wait, because that member depends on this node. */
  forwardView(message: ViewMessage): void {
    if (message.view.members.length > 1) this.#proceed();

    if (this.#isWaiting) this.#withheld = message;
    else this.#deps.post(message);
  }

  /**
   * Whether the wait explains a note of the membership, which is then not reported. A peer of the previous release
   * stays with the older nodes, so it forms no cluster with this node, and the network is not at fault.
   */
  explains(code: string): boolean {
    return this.#isWaiting && code === "peer-disagrees";
  }

  close(): void {
    this.#cancelTimer();
  }

  #isPresent(name: string): boolean {
    return this.#deps.timers.nowMs() < (this.#goneMs.get(name) ?? Number.NEGATIVE_INFINITY);
  }

  #proceedWhenGone(): void {
    const remainingMs = Math.max(this.#waitsUntilMs, ...this.#goneMs.values()) - this.#deps.timers.nowMs();
    if (remainingMs > 0) this.#cancelTimer = this.#deps.timers.after(remainingMs, () => this.#proceedWhenGone());
    else this.#proceed();
  }

  #proceed(): void {
    this.#cancelTimer();
    if (this.#withheld !== undefined) this.#deps.post(this.#withheld);
    this.#withheld = undefined;
    this.#isWaiting = false;
  }

  #formatProblem(name: string): string {
    const cause = `Node ${name} runs a release before ${PREVIOUS_RELEASE}`;
    if (!this.#isWaiting) return `${cause}, so it cannot join, and counts as absent. Upgrade ${name}.`;
    return `${cause}, so this node waits, and starts and fences nothing. Upgrade through ${PREVIOUS_RELEASE}: run it on every node, this one included, before this release.`;
  }
}
