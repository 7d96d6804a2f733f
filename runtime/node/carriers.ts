// Watches the network links that virtual IPs with `follow-carrier` need, whether or not they run here. While a link is
// down or unsteady, a node attribute says so.
//
// An agent could not do this, because it runs only where its resource does. Network cards that notice one outage
// further apart than the delay below can cause one needless move. `follow-carrier` is a meta attribute, so that it
// restarts nothing.

import { backoff } from "../kernel/backoff.ts";
import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { Timers } from "../kernel/driver.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { type Configuration, configurationAt } from "../model/cib/configuration.ts";
import type { Moment } from "../model/cib/moment.ts";
import { nodeState } from "../model/cib/status-section.ts";
import { bindingOn, virtualIpsOf } from "../model/cib/virtual-ips.ts";
import { CARRIER_PREFIX, type CarrierState, carrierAttribute, FOLLOW_CARRIER } from "../model/records/carrier.ts";
import { isTrue } from "../model/values/text.ts";
import type { Network } from "../os/watch/network.ts";
import type { Cancel, Source } from "../os/watch/source.ts";
import { transientPairs } from "../services/attributes/edits.ts";

/** A loss counts after this long. Meanwhile the other nodes behind a rebooting switch report theirs. */
export const LOSS_DELAY_MS = 150;
/**
 * A link is steady after it has had its carrier for this long. The time doubles with each loss that comes soon after
 * the previous one.
 */
export const FIRST_HOLD_MS = 10_000;
const MAX_HOLD_MS = 300_000;
/** A loss is forgotten after the link has been steady for this long. */
export const FORGET_MS = 60_000;

export interface CarrierDeps {
  readonly self: { readonly id: number; readonly name: string };
  readonly host: {
    readonly cib: Element;
    readonly standing: QuorumState | undefined;
    attribute(name: string, value: string | null): void;
  };
  readonly network: Source<Network>;
  readonly timers: Pick<Timers, "after" | "nowMs">;
  readonly moment: () => Moment;
}

/** The history of one resource's link. */
class Link {
  #hasCarrier: boolean;
  #sinceMs = Number.NEGATIVE_INFINITY;
  #losses = 0;

  constructor(hasCarrier: boolean) {
    this.#hasCarrier = hasCarrier;
  }

  /** The time until which the link counts as unsteady. */
  get settlesMs(): number {
    const holdMs = backoff(Math.max(0, this.#losses - 1), FIRST_HOLD_MS, MAX_HOLD_MS);
    return this.#sinceMs + (this.#hasCarrier ? holdMs : LOSS_DELAY_MS);
  }

  observe(hasCarrier: boolean, nowMs: number): void {
    if (hasCarrier === this.#hasCarrier) return;
    if (!hasCarrier) this.#losses = nowMs < this.settlesMs + FORGET_MS ? this.#losses + 1 : 1;
    this.#hasCarrier = hasCarrier;
    this.#sinceMs = nowMs;
  }

  stateAt(nowMs: number): CarrierState | undefined {
    if (nowMs < this.settlesMs) return "unsteady";
    return this.#hasCarrier ? undefined : "down";
  }
}

/** A virtual IP with `follow-carrier`: the node attribute that reports on its link, and how that link is checked. */
interface Followed {
  readonly attribute: string;
  /** Resources on the same link share its history. */
  readonly link: string;
  readonly hasCarrier: (network: Network) => boolean;
}

function followedIn(configuration: Configuration, self: CarrierDeps["self"]): Followed[] {
  return virtualIpsOf(configuration)
    .filter(({ meta }) => isTrue(meta.get(FOLLOW_CARRIER)))
    .map((resource) => {
      const { addresses, device } = bindingOn(self, resource, configuration);
      return {
        attribute: carrierAttribute(resource.id),
        link: device ?? addresses.join(" "),
        hasCarrier: (network) =>
          device === undefined ? addresses.some((address) => network.reaches(address)) : network.hasCarrier(device),
      };
    });
}

export class Carriers {
  readonly #deps: CarrierDeps;
  #links = new Map<string, Link>();
  #followed: readonly Followed[] = [];
  /** By attribute: the last value that was sent, and the value that the CIB had at that time (`over`). */
  readonly #sent = new Map<string, { readonly value: string | undefined; readonly over: string | undefined }>();
  #seen: readonly unknown[] = [];
  #configuration: Configuration | undefined;
  #unsubscribe: Cancel | undefined;
  #cancelTimer: Cancel | undefined;

  constructor(deps: CarrierDeps) {
    this.#deps = deps;
  }

  /** Call after each change of the CIB or the view. */
  changed(): void {
    const { host, self, timers, moment } = this.#deps;
    const attributes = childNamed(nodeState(host.cib, `${self.id}`), "transient_attributes");
    const seen = [configurationAt(host.cib, moment()), attributes, host.standing?.view];
    if (seen.every((part, index) => part === this.#seen[index])) return;
    this.#seen = seen;

    // Deferred, because the node machine is in the middle of a step.
    this.#cancelTimer?.();
    this.#cancelTimer = timers.after(0, () => this.#refresh());
  }

  close(): void {
    this.#cancelTimer?.();
    this.#unsubscribe?.();
  }

  #refresh(): void {
    const { host, self, network, moment } = this.#deps;
    const configuration = configurationAt(host.cib, moment());
    if (configuration !== this.#configuration) {
      this.#configuration = configuration;
      this.#followed = followedIn(configuration, self);
      // Nobody watches the other links from now on, so their history would go stale.
      this.#links = new Map([...this.#links].filter(([key]) => this.#followed.some(({ link }) => link === key)));

      // A new subscription gets the current state.
      const previous = this.#unsubscribe;
      this.#unsubscribe = this.#followed.length === 0 ? undefined : network((state) => this.#observe(state));
      previous?.();
    }
    this.#publish();
  }

  #observe(network: Network): void {
    const links = new Map<string, Link>();
    for (const followed of this.#followed) {
      const hasCarrier = followed.hasCarrier(network);
      const link = this.#links.get(followed.link) ?? new Link(hasCarrier);
      link.observe(hasCarrier, this.#deps.timers.nowMs());
      links.set(followed.link, link);
    }
    this.#links = links;
    this.#publish();
  }

  #publish(): void {
    const { host, self, timers } = this.#deps;
    const nowMs = timers.nowMs();
    const wanted = new Map(
      this.#followed.map(({ attribute, link }) => [attribute, this.#links.get(link)?.stateAt(nowMs)]),
    );

    const published = new Map<string, string | undefined>();
    for (const { attributes } of transientPairs(host.cib, `${self.id}`)) {
      const { name = "", value } = attributes;
      if (name.startsWith(CARRIER_PREFIX)) published.set(name, value);
    }
    for (const name of new Set([...wanted.keys(), ...published.keys(), ...this.#sent.keys()]))
      this.#send(name, wanted.get(name), published.get(name));

    const nextMs = Math.min(
      ...[...this.#links.values()].map(({ settlesMs }) => (settlesMs > nowMs ? settlesMs : Infinity)),
    );
    this.#cancelTimer?.();
    this.#cancelTimer =
      nextMs === Infinity ? undefined : timers.after(Math.ceil(nextMs - nowMs), () => this.#refresh());
  }

  /**
   * Sends an attribute's value unless the CIB has it, or it is on its way. The node keeps an update until it is
   * committed, so the same value is sent again only if the CIB's value has changed meanwhile, as when the node has
   * rejoined.
   */
  #send(name: string, value: string | undefined, published: string | undefined): void {
    const sent = this.#sent.get(name);
    // True unless a different value has been sent, and may still be on its way.
    const hasNoOtherUpdate = sent === undefined || sent.value === value;
    if (hasNoOtherUpdate && value === published) this.#sent.delete(name);
    else if (sent === undefined || !hasNoOtherUpdate || sent.over !== published) {
      this.#sent.set(name, { value, over: published });
      this.#deps.host.attribute(name, value ?? null);
    }
  }
}
