// The addresses and the generation of one machine, and those that its process accepts of the others; simulates
// runtime/node/network/routes.ts.

import type { NodeId } from "../../runtime/kernel/membership/view.ts";
import { type NodeList, transportAddress } from "../../runtime/model/node-list.ts";
import { introduction } from "../../runtime/node/config/announcements.ts";
import { HeardRoutes } from "../../runtime/node/network/routes.ts";
import type { Contact, RosterReport, Route } from "../../runtime/services/roster/contract.ts";

export class Addresses {
  readonly #self: NodeId;
  readonly #heard: HeardRoutes;
  /** What the operator has configured on the machine's interface. */
  onMachine: readonly string[] = [];
  generation = 0;
  #used = new Map<NodeId, readonly string[]>();
  #contacts: readonly Contact[] = [];

  constructor(self: NodeId, detectionTimeoutMs: number, report: (routes: Route[]) => void) {
    this.#self = self;
    this.#heard = new HeardRoutes(detectionTimeoutMs, report);
  }

  use(nodes: NodeList, contacts: readonly Contact[]): void {
    const further = (id: NodeId) => contacts.find(({ node }) => node === id)?.others.flat() ?? [];
    this.#used = new Map(nodes.map(({ id, links }) => [id, [...links, ...further(id)].map(transportAddress)]));
    this.#contacts = contacts;
    this.#heard.clear();
  }

  get #bound(): readonly string[] {
    return this.#used.get(this.#self)?.filter((address) => this.onMachine.includes(address)) ?? [];
  }

  /** Whether a datagram of the sender arrives on any route. */
  receives(sender: Addresses, nowMs: number): boolean {
    const sources = sender.#bound.filter((address) => this.#used.get(sender.#self)?.includes(address));
    const targets = this.#bound.filter((address) => sender.#used.get(this.#self)?.includes(address));
    if (this.#contacts.some(({ others }) => others.length > 0))
      for (const from of sources) for (const at of targets) this.#heard.add({ node: sender.#self, from, at }, nowMs);
    return sources.length > 0 && targets.length > 0;
  }

  /** What arrives of a roster datagram. An announcement may come from any sender and address. */
  arriving(sender: Addresses, report: RosterReport): RosterReport | undefined {
    if (report.report !== "announcement") return this.#dials(sender) ? report : undefined;
    if (!sender.#dials(this) || sender.#bound.length === 0) return undefined;
    if (this.#dials(sender)) return report;
    return { ...report, announcement: introduction(report.announcement, sender.#self, this.#self) };
  }

  #dials(peer: Addresses): boolean {
    return peer.#bound.some((address) => this.#used.get(peer.#self)?.includes(address));
  }

  /** If the process can bind nothing: the address of this machine that the sender sends to. */
  revealedBy(sender: Addresses): string | undefined {
    if (this.#bound.length > 0) return undefined;
    return sender.#used.get(this.#self)?.find((address) => this.onMachine.includes(address));
  }

  refuses(sender: Addresses): boolean {
    return this.#contacts.some(({ node, generation = 0 }) => node === sender.#self && sender.generation < generation);
  }
}
