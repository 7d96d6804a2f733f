// Announces a virtual IP again after a partition has healed. In the unfenced mode, both sides of a partition run the
// address, so neighbours may have learned the other side's hardware address. The agent announces only when it starts,
// so this node does it once no other member has the address.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { Timers } from "../kernel/driver.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import type { Moment } from "../model/cib/moment.ts";
import { baseId } from "../model/cib/resources.ts";
import { isUnfenced } from "../model/cib/unfenced-mode.ts";
import { bindingOn, virtualIpsOf } from "../model/cib/virtual-ips.ts";
import { activeResources } from "../services/controller/status/history.ts";

/** When the announcements are sent. There are several, because any packet may be lost. */
export const ANNOUNCE_AFTER_MS = [0, 200, 1_000, 3_000] as const;

export interface AnnouncerDeps {
  readonly self: { readonly id: number; readonly name: string };
  readonly host: { readonly cib: Element; readonly standing: QuorumState | undefined };
  /**
   * Sends one announcement, and returns the reason if that fails. Does nothing for an address that this machine lacks.
   */
  readonly announce: (address: string) => string | undefined;
  readonly warn: (text: string) => void;
  readonly timers: Pick<Timers, "after">;
  readonly moment: () => Moment;
}

export class AddressAnnouncer {
  readonly #deps: AnnouncerDeps;
  /** The virtual IPs that another node has, or may have had, since their last announcement. */
  readonly #contested = new Set<string>();
  readonly #repeats = new Map<string, readonly (() => void)[]>();
  #members: readonly string[] = [];
  #status: Element | undefined;

  constructor(deps: AnnouncerDeps) {
    this.#deps = deps;
  }

  /** Call after each change of the CIB or the view. */
  changed(): void {
    const { host, self, moment } = this.#deps;
    const { cib, standing } = host;
    if (standing?.established !== true || !isUnfenced(cib)) return;

    // A member that has restarted counts as new: it no longer knows which addresses it had.
    const members = standing.view.members.map(({ id, incarnation }) => `${id}:${incarnation}`);
    const hasNewMember = members.some((member) => !this.#members.includes(member));
    const status = childNamed(cib, "status");
    if (!hasNewMember && status === this.#status) return;
    [this.#members, this.#status] = [members, status];

    const activeOn = (id: number) => activeResources(cib, `${id}`).map(baseId);
    const here = new Set(activeOn(self.id));
    const elsewhere = new Set(standing.view.members.flatMap(({ id }) => (id === self.id ? [] : activeOn(id))));
    const configuration = configurationAt(cib, moment());
    for (const resource of virtualIpsOf(configuration)) {
      const { id } = resource;
      if (hasNewMember || elsewhere.has(id)) this.#contested.add(id);
      if (here.has(id) && !elsewhere.has(id) && this.#contested.delete(id))
        this.#announce(id, bindingOn(self, resource, configuration).addresses);
    }
  }

  close(): void {
    for (const cancel of [...this.#repeats.values()].flat()) cancel();
  }

  #announce(resource: string, addresses: readonly string[]): void {
    const { announce, warn, timers } = this.#deps;
    const send = (isLast: boolean): void => {
      if (isLast) this.#repeats.delete(resource);
      for (const address of addresses) {
        const problem = announce(address);
        if (problem !== undefined && isLast)
          warn(
            `${address} of ${resource} could not be announced (${problem}). Neighbours may still send to another node.`,
          );
      }
    };

    for (const cancel of this.#repeats.get(resource) ?? []) cancel();
    const timed = ANNOUNCE_AFTER_MS.map((ms) => timers.after(ms, () => send(ms === ANNOUNCE_AFTER_MS.at(-1))));
    this.#repeats.set(resource, timed);
  }
}
