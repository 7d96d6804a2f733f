// The files of one machine (node list and keys) and its process's copy of them; simulates runtime/node/config/ for the
// roster. Files survive everything. A process reads them at its start, so an operator's edit takes effect at the next
// one.

import type { NodeId } from "../../runtime/kernel/membership/view.ts";
import { given } from "../../runtime/kernel/objects.ts";
import type { QuorumNode, QuorumRules } from "../../runtime/kernel/quorum/types.ts";
import {
  entryOf,
  isSameList,
  mergeLists,
  type NodeEntry,
  type NodeList,
  transportAddress,
  votesOf,
} from "../../runtime/model/node-list.ts";
import { rulesOf } from "../../runtime/model/records/quorum.ts";
import type { RosterOrder, RosterReport } from "../../runtime/services/roster/contract.ts";
import type { VoteSettings } from "../../runtime/services/validation.ts";
import { Addresses } from "./addresses.ts";
import type { Computer } from "./computer.ts";
import type { NodeName } from "./configuration.ts";
import type { World } from "./world.ts";

/** Keys are known by their fingerprints alone. */
export const FIRST_KEY = "000000000000";
/** Between two reports of one removed node. */
const REPORT_INTERVAL_MS = 3_000;

const FILE_MODES: Readonly<Record<string, QuorumRules["mode"]>> = {
  twoNode: "fence",
  autoTieBreaker: "lowest-id",
  arbiter: "arbiter",
};

export function entryFor({ id, name }: NodeName): NodeEntry {
  return { id, name, links: [{ address: `192.0.2.${id}`, port: 7400 }] };
}

export class Settings {
  readonly #world: World;
  readonly #computer: Computer;
  readonly addresses: Addresses;
  /** Undefined: Systole is not set up here. */
  file: NodeList | undefined;
  /** `quorum` in the file. */
  rules: QuorumRules;
  /** The process's copy of the nodes and rules. */
  votes: VoteSettings;
  /** The last release is installed, and not this build. */
  isLastRelease = false;
  /** The key that it sends with, and the one that it also accepts during a change. */
  key = FIRST_KEY;
  #other: { readonly key: string; readonly is: "next" | "last" } | undefined;
  /** The file as the process has read or written it. */
  #read: NodeList = [];
  /** The list that all parts of the process share. */
  #nodes: QuorumNode[] = [];
  #removed: NodeList = [];
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor(world: World, computer: Computer) {
    this.#world = world;
    this.#computer = computer;
    const { setup, arbiter } = world.dials;
    const mode = FILE_MODES[setup.quorum] ?? "majority";
    this.rules = { mode, waitForAll: arbiter?.waitForAll || undefined, acceptLoss: false };
    this.votes = { ...this.rules, nodes: this.#nodes };
    this.addresses = new Addresses(computer.id, world.dials.detectionTimeoutMs, (routes) =>
      this.#report({ report: "routes", routes }),
    );
  }

  install(nodes: NodeList, key: string): void {
    this.file = nodes;
    this.addresses.onMachine = entryOf(nodes, this.#computer.id)?.links.map(transportAddress) ?? [];
    this.key = key;
    this.#other = undefined;
  }

  get otherKey(): string | undefined {
    return this.#other?.key;
  }

  /** An operator has edited the file since the process read it. */
  get isEdited(): boolean {
    return this.file !== undefined && !isSameList(this.file, this.#read);
  }

  get peers(): readonly NodeId[] {
    return this.#acceptedNodes.map(({ id }) => id).filter((id) => id !== this.#computer.id);
  }

  get #takesPeers(): boolean {
    return this.#world.dials.setup.backend === "datagrams";
  }

  /** An engine transport keeps the list that it was opened with. */
  get #acceptedNodes(): readonly { readonly id: NodeId }[] {
    return this.#takesPeers ? this.#nodes : this.#read;
  }

  /** A process is about to start. */
  read(): void {
    this.#read = this.file ?? [];
    this.#nodes = [];
    this.votes = { ...this.rules, self: this.#computer.id, nodes: this.#nodes };
    this.#removed = [];
    this.#use(this.#read);
    this.addresses.use(this.#read, []);
  }

  knows(id: NodeId): boolean {
    return this.#acceptedNodes.some((node) => node.id === id);
  }

  /**
   * Whether a datagram from this machine reaches the membership worker. One from a removed node is reported instead.
   */
  admits(sender: Computer): boolean {
    if (!this.#opens(sender)) return false;
    const isReplaced = this.addresses.refuses(sender.settings.addresses);
    if (this.knows(sender.id) && !isReplaced) return this.#receives(sender);
    const { nowMs } = this.#world;
    if (
      (isReplaced || entryOf(this.#removed, sender.id) !== undefined) &&
      nowMs >= this.#reportedMs + REPORT_INTERVAL_MS
    ) {
      this.#reportedMs = nowMs;
      this.#report({ report: "removed-node-runs", node: sender.id });
    }
    return false;
  }

  #receives({ settings }: Computer): boolean {
    if (!this.#takesPeers || this.addresses.receives(settings.addresses, this.#world.nowMs)) return true;

    // The node finds its new address, as runtime/node/network/address-search.ts does.
    const { id } = this.#computer;
    const [address, port] = this.addresses.revealedBy(settings.addresses)?.split(":") ?? [];
    const own = entryOf(this.#read, id);
    if (address === undefined || own === undefined) return false;
    this.#writeEntries([id], [{ ...own, links: [{ address, port: Number(port) }] }]);
    this.reportFiles();
    return false;
  }

  #opens({ settings }: Computer): boolean {
    return settings.key === this.key || settings.key === this.#other?.key;
  }

  reportFiles(order?: RosterOrder["order"], problem?: string): void {
    const files = {
      nodes: this.#read,
      quorum: rulesOf(this.votes),
      key: this.key,
      ...given({ otherKey: this.otherKey }),
    };
    this.#report({ report: "files", files, takesPeers: this.#takesPeers, ...given({ order, problem }) });
  }

  #report(report: RosterReport): void {
    this.#computer.life?.input({ type: "roster", ...report });
  }

  perform(order: RosterOrder): void {
    switch (order.order) {
      case "use-nodes":
        this.#removed = order.removed;
        this.#use(order.nodes);
        this.addresses.use(order.nodes, order.contacts);
        this.#computer.life?.setPeers(this.peers);
        this.#later(() => undefined, order.order);
        return;
      case "write-nodes":
        this.#later(
          () => this.#computer.disk.faults.failure ?? this.#writeEntries(order.entries, order.nodes),
          order.order,
        );
        return;
      case "write-quorum":
        this.#later(() => this.#computer.disk.faults.failure ?? this.#writeRules(order.rules), order.order);
        return;
      case "key":
        this.#later(
          () => this.#computer.disk.faults.failure ?? this.#changeKey(order.step, order.fingerprint),
          order.order,
        );
        return;
      case "announce":
        for (const id of order.to) this.#send(id, { report: "announcement", announcement: order.announcement });
        return;
      case "notify-removed":
        this.#send(order.node, {
          report: "removed",
          by: this.#computer.id,
          era: order.era,
          ...given({ version: order.version }),
        });
        return;
    }
  }

  /** The node that leads a key change hands the new key over. */
  learn(fingerprint: string): void {
    this.#later(() => {
      const isFree = this.#other === undefined && this.#computer.disk.faults.failure === undefined;
      if (isFree && this.key !== fingerprint) this.#other = { key: fingerprint, is: "next" };
      return undefined;
    });
  }

  /** Takes as long as a write, and is not done if the process ends before. `work` returns its problem. */
  #later(work: () => string | undefined, order?: RosterOrder["order"]): void {
    const { life, disk } = this.#computer;
    disk.faults.sync(() => life?.mainThread.run(() => this.reportFiles(order, work())));
  }

  #use(list: readonly Pick<NodeEntry, "id" | "name" | "votes">[]): void {
    const used = list.map(({ id, name, votes = 1 }) => {
      const place = entryOf(this.#read, id) && `the file of ${this.#computer.name}`;
      return { id, name, votes, ...given({ place }) };
    });
    this.#nodes.splice(0, this.#nodes.length, ...used);
  }

  #writeEntries(entries: readonly NodeId[], nodes: NodeList): undefined {
    const rewrite = (list: NodeList): NodeList =>
      mergeLists(
        nodes.filter(({ id }) => entries.includes(id)),
        list.filter(({ id }) => !entries.includes(id)),
      );
    this.file &&= rewrite(this.file);
    this.#read = rewrite(this.#read);
    this.#use([...this.#nodes]);

    // As `withReachableVotes` in runtime/node/config/node-file.ts.
    const votes = this.#read.reduce((sum, node) => sum + votesOf(node), 0);
    if ((this.rules.expectedVotes ?? 0) >= 2 * votes) this.#writeRules({ ...this.rules, expectedVotes: undefined });
  }

  #writeRules(rules: QuorumRules): undefined {
    this.rules = rules;
    Object.assign(this.votes, { waitForAll: undefined, expectedVotes: undefined }, rules);
  }

  #changeKey(step: "use" | "forget" | "drop", fingerprint: string): string | undefined {
    const isNext = this.#other?.is === "next" && this.#other.key === fingerprint;
    if (step === "use" && isNext) {
      this.#other = { key: this.key, is: "last" };
      this.key = fingerprint;
    } else if (step === "drop" ? isNext : step === "forget" && this.key === fingerprint) this.#other = undefined;
    return step === "drop" || this.key === fingerprint ? undefined : `it does not have the key ${fingerprint}`;
  }

  /** As a datagram: it may be lost, and the receiver must have the sender's key. */
  #send(to: NodeId, report: RosterReport): void {
    const { nodes, network, queue, dials } = this.#world;
    const from = this.#computer;
    const receiver = nodes[to - 1]?.settings;
    if (receiver === undefined || !network.reaches(from.id, to) || from.random.chance(dials.network.lossRate)) return;
    queue.after(dials.network.delayMs, () => {
      const arrived = receiver.addresses.arriving(this.addresses, report);
      if (arrived !== undefined && receiver.#opens(from)) receiver.#report(arrived);
    });
  }
}

/** The same list with other votes for one node, and one for each of the others. */
export function withVotes(list: NodeList, node: NodeId, votes: number): NodeList {
  return list.map((entry) =>
    entry.id === node || votesOf(entry) !== 1 ? { ...entry, votes: entry.id === node ? votes : 1 } : entry,
  );
}
