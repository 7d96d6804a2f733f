// Removes virtual IPs that appear on one node while another runs them, and has their holder announce them again.
//
// The holder is the node on which the cluster runs the resource. The scheduler is not involved: it would restart the
// holder and its dependents, or even keep the wrong copy, and a failed stop would get the standby fenced.

import { backoff } from "../../kernel/backoff.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { Timers } from "../../kernel/driver.ts";
import type { Configuration } from "../../model/cib/configuration.ts";
import type { NodeName } from "../../model/cib/placement.ts";
import type { ConfiguredResource } from "../../model/cib/resources.ts";
import type { InterfaceAddress } from "../../os/watch/network.ts";
import type { RequestOutcome } from "../../services/messages.ts";
import { obstacleTo, resourceOf, rightfulHolder } from "./rules.ts";

/** The status and the addresses arrive separately, so they have to disagree for this long. */
export const CONFIRM_MS = 200;
/** The delay doubles up to this while an address keeps coming back, and starts over after twice this without it. */
const MAX_DELAY_MS = 60_000;

export interface GuardDeps {
  readonly node: NodeName;
  readonly cib: () => Element;
  readonly configuration: () => Configuration;
  /** False also if this member has no quorum. */
  readonly isOnline: (node: NodeName) => boolean;
  readonly stop: (resource: ConfiguredResource) => Promise<RequestOutcome>;
  readonly announce: (holder: NodeName, addresses: readonly string[]) => void;
  readonly warn: (resource: string, text: string) => void;
  readonly onBug: (error: unknown) => void;
  readonly timers: Pick<Timers, "after" | "nowMs">;
}

/** An address that was seen on an interface of the node. */
interface Sighting extends InterfaceAddress {
  /**
   * The address has appeared while it was configured as a virtual IP. Any other address may be the node's own, which
   * was configured as a virtual IP by mistake, and is never removed.
   */
  readonly isFloating: boolean;
}

interface Stray {
  readonly resource: ConfiguredResource;
  readonly holder: NodeName;
  readonly sightings: Sighting[];
}

/** The recent history of one resource's stray addresses. */
interface Episode {
  /** The stray address that waits for `dueMs`, as it was seen when the delay began. */
  pending: Stray | undefined;
  dueMs: number;
  attempts: number;
  readonly warnings: Set<string>;
}

const keyOf = ({ device, address }: InterfaceAddress): string => `${device} ${address}`;

export class StrayGuard {
  readonly #deps: GuardDeps;
  readonly #episodes = new Map<string, Episode>();
  #sightings: readonly Sighting[] | undefined;
  /** The node's own addresses on interfaces without a carrier. When the carrier returns, they must not count as new. */
  #hidden: readonly Sighting[] = [];
  #cancelTimer: (() => void) | undefined;
  #isBusy = false;

  constructor(deps: GuardDeps) {
    this.#deps = deps;
  }

  /** Takes all addresses of the node's interfaces that have a carrier. */
  observe(addresses: readonly InterfaceAddress[]): void {
    const configuration = this.#deps.configuration();
    const isVirtual = (entry: InterfaceAddress) => resourceOf(entry, this.#deps.node, configuration) !== undefined;
    const before = [...(this.#sightings ?? []), ...this.#hidden];
    const known = new Map(before.map((sighting) => [keyOf(sighting), sighting]));
    const devices = new Set(addresses.map(({ device }) => device));
    const isFirst = this.#sightings === undefined;

    this.#hidden = before.filter((entry) => !entry.isFloating && !devices.has(entry.device) && isVirtual(entry));
    this.#sightings = addresses.map(
      (entry) => known.get(keyOf(entry)) ?? { ...entry, isFloating: !isFirst && isVirtual(entry) },
    );
    this.check();
  }

  /** Call after changes of the CIB or the view. */
  check(): void {
    if (this.#isBusy) return;
    const { timers, onBug } = this.#deps;
    const nowMs = timers.nowMs();
    const strays = this.#strays();
    this.#noteEpisodes(strays, nowMs);

    this.#cancelTimer?.();
    const [next] = [...this.#episodes.values()].filter(({ pending }) => pending).sort((a, b) => a.dueMs - b.dueMs);
    if (next?.pending === undefined) return;
    if (next.dueMs > nowMs) {
      this.#cancelTimer = timers.after(Math.ceil(next.dueMs - nowMs), () => this.check());
      return;
    }

    // One at a time, so that each removal is judged by the current status.
    const current = strays.get(next.pending.resource.id);
    const resume = (): void => {
      next.pending = undefined;
      this.#isBusy = false;
      this.#cancelTimer = timers.after(0, () => this.check());
    };
    this.#isBusy = true;
    this.#resolve(next, current ?? next.pending, current !== undefined).then(resume, onBug);
  }

  close(): void {
    this.#cancelTimer?.();
    this.#sightings = undefined;
    this.#episodes.clear();
  }

  /** By resource. */
  #strays(): Map<string, Stray> {
    const { node, cib, isOnline } = this.#deps;
    const configuration = this.#deps.configuration();
    const strays = new Map<string, Stray>();
    for (const sighting of this.#sightings ?? []) {
      const resource = resourceOf(sighting, node, configuration);
      const holder = resource && rightfulHolder(resource.id, node, cib());
      if (resource === undefined || holder === undefined || !isOnline(holder)) continue;

      const stray = strays.get(resource.id) ?? { resource, holder, sightings: [] };
      stray.sightings.push(sighting);
      strays.set(resource.id, stray);
    }
    return strays;
  }

  #noteEpisodes(strays: ReadonlyMap<string, Stray>, nowMs: number): void {
    for (const [id, { dueMs }] of this.#episodes) if (nowMs > dueMs + 2 * MAX_DELAY_MS) this.#episodes.delete(id);

    for (const [id, stray] of strays) {
      const episode = this.#episodes.get(id) ?? { pending: undefined, dueMs: 0, attempts: 0, warnings: new Set() };
      this.#episodes.set(id, episode);
      if (episode.pending !== undefined) continue;

      episode.dueMs = nowMs + backoff(episode.attempts, CONFIRM_MS, MAX_DELAY_MS);
      // An address that may not be removed is handled only once, for its warning.
      if (this.#obstacleTo(stray) === undefined || !episode.warnings.has(this.#warningOf(stray)))
        episode.pending = stray;
    }
  }

  /** Why the address must not be removed, as a clause. Undefined if it may be. */
  #obstacleTo({ resource, holder, sightings }: Stray): string | undefined {
    const { node, cib, configuration } = this.#deps;
    if (sightings.some(({ isFloating }) => !isFloating)) return "it may be that node's own address";
    return obstacleTo(resource, [node, holder], cib(), configuration());
  }

  #warningOf(stray: Stray): string {
    const { resource, holder, sightings } = stray;
    const obstacle = this.#obstacleTo(stray);
    const places = sightings.map(({ address, device }) => `${address} on ${device}`).join(", ");
    const finding = `Node ${this.#deps.node.name} has ${places}, although ${resource.id} runs on ${holder.name}.`;
    return obstacle === undefined
      ? `${finding} The cluster removes it there. Find out what adds it, such as keepalived.`
      : `${finding} It stays, because ${obstacle}. Clients reach either node until you remove one of the two.`;
  }

  /**
   * Handles a stray address whose delay is over: warns of it, removes it unless there is an obstacle, and has the
   * holder announce it. `isPresent`: the address is still on the node.
   */
  async #resolve(episode: Episode, stray: Stray, isPresent: boolean): Promise<void> {
    const { node, stop, announce, warn } = this.#deps;
    const { resource, holder, sightings } = stray;
    const warnOnce = (text: string): void => {
      if (!episode.warnings.has(text)) warn(resource.id, text);
      episode.warnings.add(text);
    };

    if (isPresent) warnOnce(this.#warningOf(stray));
    if (this.#obstacleTo(stray) !== undefined) return;

    if (isPresent) episode.attempts += 1;
    const outcome = isPresent ? await stop(resource) : undefined;
    if (outcome?.outcome === "refused")
      warnOnce(`The address of ${resource.id} was not removed from node ${node.name}: ${outcome.reason}`);

    // Even an address that has gone by itself may be in the neighbours' caches.
    const addresses = sightings.map(({ address }) => address);
    announce(holder, addresses);
  }
}
