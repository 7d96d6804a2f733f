// Membership protocol of Linux-HA Heartbeat: sends heartbeats, detects dead and restarted nodes, and retransmits lost
// messages. A pure state machine: messages and time go in, messages and log lines come out.
//
// A node is `init` until it is heard, `up` while it asks for the list of nodes, and `active` afterwards. The names of
// message types and fields are Heartbeat's: `t` is the type, `st` the status, and `dt` the deadtime.

import { type Field, text, textOf } from "./codec.ts";
import { shouldLog } from "./drops.ts";
import { complete, decimalIn, hexIn, isName, type Message, type Origin } from "./message.ts";
import { MAX_REQUESTED, Sequence } from "./sequence.ts";

export interface MembersOptions {
  readonly origin: Origin;
  /** The other nodes. */
  readonly nodes: readonly string[];
  /** Nodes that are not among them may join. */
  readonly mayJoin: boolean;
  readonly keepaliveMs: number;
  readonly deadtimeMs: number;
  readonly initdeadMs: number;
}

/** `tick`: the time of `deadlineMs` has come. */
export type MembersInput = { readonly type: "tick" } | { readonly type: "message"; readonly message: Message };

export type MembersEffect =
  /** `isAnswer`: caused by a peer, and therefore rate-limited. */
  | { readonly type: "send"; readonly fields: readonly Field[]; readonly isAnswer: boolean }
  | { readonly type: "log"; readonly level: "debug" | "info" | "warn"; readonly text: string };

/** Heartbeat's node states. */
type Status = "init" | "up" | "active" | "dead";

interface Peer {
  readonly name: string;
  /** Configured nodes cannot be removed by peers. */
  readonly isConfigured: boolean;
  readonly sequence: Sequence;
  status: Status;
  /** Increases with each start of the peer. */
  generation: number;
  /** The sequence number of its last status message. */
  statusSeq: number;
  deadAtMs: number;
  /** It has all messages of this node up to this sequence number. */
  acknowledged: number;
  /** How many of its messages were dropped for an old generation. */
  refused: number;
}

const MAX_NODES = 256;
const REQUEST_NODES_MS = 1_000;
/** Upper bound for the deadtime that a peer announces. */
const MAX_DEADTIME_MS = 3_600_000;
/** Each node acknowledges one in this many messages. */
const SHARES = 10;

const MAX_KEPT = 500;
/** Several nodes request the same message at once, and one retransmission serves all. */
const REPEAT_MS = 240;

interface Sent {
  readonly fields: readonly Field[];
  repeatedMs: number;
}

/** Retransmission buffer with this node's most recent messages. Pure: time is an argument. */
class History {
  #last = 0;
  readonly #sent = new Map<number, Sent>();

  /** Allocates the next sequence number. */
  next(): number {
    this.#last += 1;
    return this.#last;
  }

  get last(): number {
    return this.#last;
  }

  keep(seq: number, fields: readonly Field[]): void {
    this.#sent.set(seq, { fields, repeatedMs: Number.NEGATIVE_INFINITY });
    this.#sent.delete(seq - MAX_KEPT);
  }

  /** The message to retransmit, `gone` if it was evicted, or undefined if nothing is due. */
  retransmit(seq: number, nowMs: number): readonly Field[] | "gone" | undefined {
    if (seq > this.#last) return undefined;
    const sent = this.#sent.get(seq);
    if (sent === undefined) return "gone";
    if (nowMs - sent.repeatedMs < REPEAT_MS) return undefined;
    sent.repeatedMs = nowMs;
    return sent.fields;
  }
}

export class Members {
  readonly #options: MembersOptions;
  /** This node acknowledges the sequence numbers with this remainder. It follows from the node's name. */
  readonly #share: number;
  readonly #peers = new Map<string, Peer>();
  readonly #history = new History();
  #effects: MembersEffect[] = [];
  #status: Exclude<Status, "dead"> = "init";
  #startedMs = 0;
  #beatAtMs = Number.NEGATIVE_INFINITY;
  #requestNodesAtMs = Number.NEGATIVE_INFINITY;
  #nodeRequests = 0;
  #requestedMs = Number.NEGATIVE_INFINITY;
  #unknownSenders = 0;
  #duplicateNames = 0;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#share = [...options.origin.name].reduce((sum, one) => sum + one.charCodeAt(0), 0) % SHARES;
    for (const name of options.nodes) this.#add(name, true);
  }

  step(input: MembersInput, nowMs: number): readonly MembersEffect[] {
    this.#effects = [];
    if (this.#status === "init") this.#start(nowMs);
    if (input.type === "message") this.#receive(input.message, nowMs);
    this.#tick(nowMs);
    return this.#effects;
  }

  /** The latest time for the next `tick`. */
  deadlineMs(): number {
    let earliest = this.#beatAtMs;
    for (const peer of this.#peers.values())
      if (peer.status !== "dead") earliest = Math.min(earliest, peer.deadAtMs, peer.sequence.dueMs());
    return this.#status === "up" ? Math.min(earliest, this.#requestNodesAtMs) : earliest;
  }

  #add(name: string, isConfigured: boolean): Peer {
    const peer: Peer = {
      name,
      isConfigured,
      sequence: new Sequence(this.#share),
      status: "init",
      generation: 0,
      statusSeq: 0,
      acknowledged: 0,
      refused: 0,
      deadAtMs: this.#startedMs + this.#options.initdeadMs,
    };
    this.#peers.set(name, peer);
    return peer;
  }

  #log(level: "debug" | "info" | "warn", line: string): void {
    this.#effects.push({ type: "log", level, text: line });
  }

  #send(fields: readonly Field[], nowMs: number): void {
    this.#effects.push({ type: "send", fields: complete(this.#options.origin, fields, nowMs), isAnswer: true });
  }

  /** Sends with a sequence number, so that peers can request a retransmission. */
  #sendNumbered(fields: readonly Field[], nowMs: number, isAnswer = true): void {
    const seq = this.#history.next();
    const whole = complete(this.#options.origin, fields, nowMs, seq);
    this.#history.keep(seq, whole);
    this.#effects.push({ type: "send", fields: whole, isAnswer });
  }

  #start(nowMs: number): void {
    this.#startedMs = nowMs;
    for (const peer of this.#peers.values()) peer.deadAtMs = nowMs + this.#options.initdeadMs;
    // Peers learn of a new generation only from a status message, so it goes first.
    this.#sendStatus(nowMs);
    this.#become("up", nowMs);
  }

  #become(status: "up" | "active", nowMs: number): void {
    this.#status = status;
    this.#sendStatus(nowMs);
  }

  #sendStatus(nowMs: number): void {
    const deadtime = this.#options.deadtimeMs.toString(16);
    const args = [text("t", "status"), text("st", this.#status), text("dt", deadtime), text("protocol", "1")];
    this.#sendNumbered(args, nowMs, false);
    this.#beatAtMs = nowMs + this.#options.keepaliveMs;
  }

  #tick(nowMs: number): void {
    if (nowMs >= this.#beatAtMs) this.#sendStatus(nowMs);
    for (const peer of this.#peers.values()) {
      if (peer.status === "dead") continue;
      if (nowMs >= peer.deadAtMs) this.#markDead(peer);
      else this.#requestMissing(peer, nowMs);
    }
    if (this.#status === "up" && nowMs >= this.#requestNodesAtMs) this.#requestNodes(nowMs);
  }

  #markDead(peer: Peer): void {
    const wasSeen = peer.status !== "init";
    peer.status = "dead";
    peer.sequence.reset();
    peer.acknowledged = 0;
    this.#log(
      "warn",
      wasSeen
        ? `Heartbeat node ${peer.name} is dead: it has stopped, or the network is partitioned.`
        : `Heartbeat node ${peer.name} has sent nothing since this node started. If it runs, compare ha.cf and authkeys there and here.`,
    );
  }

  #requestMissing(peer: Peer, nowMs: number): void {
    const { ask, lost } = peer.sequence.due(nowMs);
    for (const { first, last } of ask) {
      const range = [text("firstseq", `${first}`), text("lastseq", `${last}`)];
      this.#send([text("t", "NS_rexmit"), text("dest", peer.name), ...range], nowMs);
    }
    if (lost > 0) {
      this.#log(
        "info",
        `Messages of Heartbeat node ${peer.name} are lost (${lost}): they were not retransmitted on request.`,
      );
      this.#acknowledge(peer, nowMs);
    }
  }

  /** A starting node requests the node list from a peer, and then becomes active. */
  #requestNodes(nowMs: number): void {
    this.#requestNodesAtMs = nowMs + REQUEST_NODES_MS;
    const alive = [...this.#peers.values()].filter(({ status }) => status === "up" || status === "active");
    const target = alive[this.#nodeRequests % Math.max(1, alive.length)];
    const initdeadAtMs = this.#startedMs + this.#options.initdeadMs;
    // If all nodes have just started, none may know the list yet.
    if (nowMs >= initdeadAtMs && alive.every(({ status }) => status === "up")) this.#become("active", nowMs);
    else if (target !== undefined) {
      this.#nodeRequests += 1;
      this.#requestedMs = nowMs;
      this.#sendNumbered([text("t", "reqnodes"), text("dest", target.name)], nowMs);
    } else this.#requestNodesAtMs = initdeadAtMs;
  }

  #receive(message: Message, nowMs: number): void {
    const { origin } = this.#options;
    const { type, to, seq } = message;
    if (message.from === origin.name) {
      this.#receiveOwnName(message);
      return;
    }

    const peer = this.#peers.get(message.from) ?? this.#admit(message);
    if (peer === undefined) return;
    const isForMe = to === undefined || to === origin.name;
    // Messages of the types `NS_` have no sequence number. A refused retransmission concerns all who lack the message.
    if (seq === undefined || type.startsWith("NS_")) {
      if (isForMe || type === "NS_nak_rexmit") this.#control(peer, message, nowMs);
      return;
    }

    if (!this.#isCurrentGeneration(peer, message)) return;
    const arrival = peer.sequence.take(seq, nowMs);
    if (arrival === "known") return;
    if (arrival === "late" && peer.sequence.missing === 0)
      this.#log("debug", `No message of Heartbeat node ${peer.name} is missing any more.`);
    this.#acknowledge(peer, nowMs);

    if (type === "status") this.#onStatus(peer, message, seq, nowMs);
    else if (type === "query-cstatus" && isForMe) this.#denyClient(peer, message, nowMs);
    else if (isForMe) this.#onNodeList(peer, message, nowMs);
  }

  /** A node receives its own broadcasts. Another generation means a duplicate node name. */
  #receiveOwnName({ from, generation }: Message): void {
    if (generation === undefined || generation === this.#options.origin.generation) return;
    this.#duplicateNames += 1;
    if (this.#duplicateNames > 1 && shouldLog(this.#duplicateNames))
      this.#log(
        "warn",
        `Another program sends as node ${from}. Stop it: Heartbeat or Systole on a second machine, or on this one.`,
      );
  }

  #admit({ from }: Message): Peer | undefined {
    if (this.#options.mayJoin && this.#peers.size < MAX_NODES) {
      this.#log("info", `Heartbeat node ${from} has joined.`);
      return this.#add(from, false);
    }
    this.#unknownSenders += 1;
    if (shouldLog(this.#unknownSenders))
      this.#log(
        "warn",
        `Node ${from} is not in ha.cf, so its messages are dropped (${this.#unknownSenders} so far). Add "node ${from}" to ha.cf on all nodes, or stop Heartbeat on ${from}.`,
      );
    return undefined;
  }

  /**
   * Whether to process a numbered message. An older generation is refused, because it may be replayed. A newer one
   * means that the peer has restarted, and begins with a status message. A dead peer of the same generation comes back
   * only with a new status message.
   */
  #isCurrentGeneration(peer: Peer, { type, generation = 0, seq = 0 }: Message): boolean {
    if (generation < peer.generation) {
      peer.refused += 1;
      if (shouldLog(peer.refused))
        this.#log(
          "warn",
          `Messages of ${peer.name} are from before its last start and are dropped (${peer.refused} so far). If ${peer.name} runs, its generation went back: stop Heartbeat there, write ${peer.generation + 1} into /var/lib/heartbeat/hb_generation, and start it.`,
        );
      return false;
    }

    if (generation > peer.generation) {
      if (type !== "status") return false;
      if (peer.generation > 0) this.#log("info", `Heartbeat node ${peer.name} has started again.`);
      Object.assign(peer, { generation, statusSeq: 0, acknowledged: 0, status: "init" });
      peer.sequence.reset();
      return true;
    }

    if (peer.status !== "dead") return true;
    if (type !== "status" || seq <= peer.statusSeq) return false;
    this.#log(
      "warn",
      `Heartbeat node ${peer.name} is reachable again. It had not stopped: the network was partitioned, or one of the two machines hung.`,
    );
    return true;
  }

  #onStatus(peer: Peer, { fields }: Message, seq: number, nowMs: number): void {
    const status = textOf(fields, "st");
    // A late status is stale.
    if (seq <= peer.statusSeq || (status !== "init" && status !== "up" && status !== "active")) return;
    const announcedMs = hexIn(fields, "dt") ?? this.#options.deadtimeMs;
    peer.statusSeq = seq;
    peer.deadAtMs = nowMs + Math.min(announcedMs, MAX_DEADTIME_MS);
    if (status === peer.status) return;
    // The first peer is queried at once. In a large cluster, all appear within a moment.
    if (peer.status !== "up" && peer.status !== "active")
      this.#requestNodesAtMs = Math.max(nowMs, this.#requestedMs + REQUEST_NODES_MS);
    peer.status = status;
    this.#log(status === "active" ? "info" : "debug", `Heartbeat node ${peer.name} is ${status}.`);
  }

  #acknowledge(peer: Peer, nowMs: number): void {
    const seq = peer.sequence.acknowledge();
    if (seq === undefined) return;
    this.#send([text("t", "NS_ackmsg"), text("dest", peer.name), text("ackseq", seq.toString(16))], nowMs);
  }

  /** A client on another node queries its counterpart here. Heartbeat's clients do not run with Systole. */
  #denyClient(peer: Peer, { fields }: Message, nowMs: number): void {
    const [client = "", requester = ""] = [textOf(fields, "cn"), textOf(fields, "from_id")];
    const response = [text("result", "OK"), text("cn", client), text("to_id", requester), text("cs", "offline")];
    this.#sendNumbered([text("t", "respond-cstatus"), text("dest", peer.name), ...response], nowMs);
  }

  /** Handles acknowledgements and retransmission requests. */
  #control(peer: Peer, { type, fields }: Message, nowMs: number): void {
    if (type === "NS_ackmsg") {
      const seq = hexIn(fields, "ackseq") ?? 0;
      if (seq <= this.#history.last) peer.acknowledged = Math.max(peer.acknowledged, seq);
    } else if (type === "NS_rexmit") {
      this.#retransmit(peer, decimalIn(fields, "firstseq"), decimalIn(fields, "lastseq"), nowMs);
    } else if (type === "NS_nak_rexmit") {
      const seq = hexIn(fields, "firstseq") ?? 0;
      if (!peer.sequence.forget(seq)) return;
      this.#log("info", `Message ${seq} of Heartbeat node ${peer.name} is lost: ${peer.name} has deleted it.`);
      this.#acknowledge(peer, nowMs);
    }
  }

  #retransmit(peer: Peer, first = 0, last = first, nowMs: number): void {
    const end = Math.min(last, this.#history.last, first + MAX_REQUESTED - 1);
    for (let seq = Math.max(1, first, peer.acknowledged + 1); seq <= end; seq += 1) {
      const fields = this.#history.retransmit(seq, nowMs);
      if (fields === "gone") {
        const what = [text("firstseq", seq.toString(16)), text("info", "seqno too low")];
        this.#send([text("t", "NS_nak_rexmit"), text("dest", peer.name), ...what], nowMs);
      } else if (fields !== undefined) this.#effects.push({ type: "send", fields, isAnswer: true });
    }
  }

  /**
   * Answers a request for the list of nodes, or takes the answer to this node's own. A starting node adds and removes
   * nodes according to that list, so this node answers only if its list is complete.
   */
  #onNodeList(peer: Peer, { type, fields }: Message, nowMs: number): void {
    if (type === "reqnodes" && (this.#status === "active" || !this.#options.mayJoin)) {
      const names = [this.#options.origin.name, ...this.#peers.keys()].sort();
      const lists = [text("nodelist", names.map((name) => `${name} `).join("")), text("delnodelist", " ")];
      this.#sendNumbered([text("t", "repnodes"), text("dest", peer.name), ...lists], nowMs);
    } else if (type === "repnodes" && this.#status === "up") {
      if (this.#options.mayJoin) this.#adopt((textOf(fields, "nodelist") ?? "").split(" ").filter(isName));
      this.#become("active", nowMs);
    }
  }

  #adopt(names: readonly string[]): void {
    for (const { name, isConfigured } of [...this.#peers.values()])
      if (!isConfigured && !names.includes(name)) this.#peers.delete(name);
    for (const name of names)
      if (name !== this.#options.origin.name && !this.#peers.has(name) && this.#peers.size < MAX_NODES)
        this.#add(name, false);
  }
}
