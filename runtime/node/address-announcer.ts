// Announces the virtual IPs of this member and of its remote nodes when a node returns. Neighbours may have learned that
// node's hardware address: it may have kept an address while it was cut off, and in the unfenced mode it has run one.
//
// An agent could not do this at once: it is not told of the return, and the other node has to stop its copy first.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { Timers } from "../kernel/driver.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { append } from "../kernel/objects.ts";
import { runsServices } from "../kernel/quorum/unfenced.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import type { Moment } from "../model/cib/moment.ts";
import type { NodeName } from "../model/cib/placement.ts";
import { baseId } from "../model/cib/resources.ts";
import { isUnfenced } from "../model/cib/unfenced-mode.ts";
import { bindingOn, isVirtualIpPlugin, virtualIpsOf } from "../model/cib/virtual-ips.ts";
import { activeResources } from "../services/controller/status/history.ts";
import { isConnected, ownerOf, remoteStates } from "../services/remote/node-state.ts";
import { isUnmanagedOn } from "./stray-addresses/rules.ts";

/** When the announcements are sent. There are several, because any packet may be lost. */
export const ANNOUNCE_AFTER_MS = [0, 200, 1_000, 3_000] as const;

export interface AnnouncerDeps {
  readonly self: { readonly id: number; readonly name: string };
  readonly host: { readonly cib: Element; readonly standing: QuorumState | undefined };
  /** Sends one announcement of those addresses that the node has. `isLast`: a failure is worth a warning. */
  readonly announce: (addresses: readonly string[], remote: string | undefined, isLast: boolean) => void;
  readonly timers: Pick<Timers, "after">;
  readonly moment: () => Moment;
}

export class AddressAnnouncer {
  readonly #deps: AnnouncerDeps;
  /** The virtual IPs that are active on several nodes. */
  #contested: ReadonlySet<string> = new Set();
  readonly #repeats = new Map<string, readonly (() => void)[]>();
  #present: ReadonlySet<string> = new Set();
  #view: QuorumState["view"] | undefined;
  #status: Element | undefined;

  constructor(deps: AnnouncerDeps) {
    this.#deps = deps;
  }

  /** Call after each change of the CIB or the view. */
  changed(): void {
    const { cib, standing } = this.#deps.host;
    if (standing?.established !== true) return;

    // A member that has restarted counts as new: it no longer knows which addresses it had.
    const members = standing.view.members.map(({ id, incarnation }) => `${id}:${incarnation}`);
    const status = childNamed(cib, "status");
    if (standing.view === this.#view && status === this.#status) return;
    const present = [...members, ...connectedRemotes(cib)];
    const hasReturned = present.some((node) => !this.#present.has(node));
    [this.#present, this.#view, this.#status] = [new Set(present), standing.view, status];
    if (!hasReturned && this.#contested.size === 0 && !isUnfenced(cib)) return;

    // Scripts behave as under Pacemaker, which has no unfenced mode.
    const configuration = configurationAt(cib, this.#deps.moment());
    const resources = virtualIpsOf(configuration).filter(
      ({ config }) => isUnfenced(cib) || isVirtualIpPlugin(config, configuration),
    );
    const holders = resources.length === 0 ? undefined : this.#holders();
    const contested = this.#contested;
    this.#contested = new Set(resources.flatMap(({ id }) => ((holders?.get(id)?.length ?? 0) > 1 ? id : [])));
    for (const { id } of resources)
      if ((hasReturned || contested.has(id)) && holders?.get(id)?.length === 1) this.#announce(id);
  }

  close(): void {
    for (const cancel of [...this.#repeats.values()].flat()) cancel();
  }

  /** By resource: the ids of the members in the view and of the connected remote nodes on which it is active. */
  #holders(): ReadonlyMap<string, readonly string[]> {
    const { cib, standing } = this.#deps.host;
    const holders = new Map<string, string[]>();
    for (const node of [...(standing?.view.members ?? []).map(({ id }) => `${id}`), ...connectedRemotes(cib)])
      for (const resource of activeResources(cib, node)) append(holders, baseId(resource), node);
    return holders;
  }

  #announce(id: string): void {
    for (const cancel of this.#repeats.get(id) ?? []) cancel();
    const send = (ms: number) => () => this.#send(id, ms === ANNOUNCE_AFTER_MS.at(-1));
    this.#repeats.set(
      id,
      ANNOUNCE_AFTER_MS.map((ms) => this.#deps.timers.after(ms, send(ms))),
    );
  }

  /** Each announcement is decided by the state at its time. */
  #send(id: string, isLast: boolean): void {
    const { announce, host, self, moment } = this.#deps;
    const { cib, standing } = host;
    if (isLast) this.#repeats.delete(id);
    const configuration = configurationAt(cib, moment());
    const resource = virtualIpsOf(configuration).find((one) => one.id === id);
    const [holder, other] = this.#holders().get(id) ?? [];
    if (resource === undefined || holder === undefined || other !== undefined || !runsServices(standing)) return;

    const remote = holder === `${self.id}` ? undefined : holder;
    const node: NodeName = { id: holder, name: remote ?? self.name };
    const isOurs = remote === undefined || ownerOf(cib, remote)?.member === self.id;
    if (isOurs && !isUnmanagedOn(id, [node], cib, configuration))
      announce(bindingOn(node, resource, configuration).addresses, remote, isLast);
  }
}

function connectedRemotes(cib: Element): string[] {
  return remoteStates(cib).flatMap((state) => (isConnected(state) ? (state.attributes["id"] ?? []) : []));
}
