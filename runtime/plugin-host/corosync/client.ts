// Client of the local Corosync daemon. It never blocks: libuv polls the connections, and blocking calls run in the
// thread pool.
//
// A group membership ends with the daemon. After a restart of the daemon, members must join again.

import type { Corosync, CorosyncEvent, CorosyncGroup, CorosyncProcess, CorosyncVotes } from "../../../sdk/mod.ts";
import { AgentError } from "../../../sdk/mod.ts";
import { withResolvers } from "../../os/concurrency.ts";
import { callDaemon } from "./call-daemon.ts";
import { cutConnections } from "./disconnect.ts";
import {
  type Callbacks,
  corosyncLibraries,
  DISPATCH_ONE,
  type Handle,
  type Libraries,
  RESULT,
  type Service,
} from "./libraries.ts";
import { readNodeList } from "./node-list.ts";
import { RingOrder } from "./ring-order.ts";
import { SendQueue } from "./send-queue.ts";

/** `struct cpg_name`: a length and 128 bytes. */
const NAME_BYTES = 128;
/** Track the current state and every change. */
const TRACK = 3;
/** `struct votequorum_info`. */
const INFO_BYTES = 292;
/**
 * Votes are polled, because Corosync sends no notification when a quorum device changes its vote while quorum stays.
 */
const VOTES_POLL_MS = 5_000;
/** The poll interval with a quorum device. Until the next poll, a failover that needs its vote is predicted wrongly. */
const DEVICE_POLL_MS = 200;
/** Events dispatched per event loop turn. */
const MAX_EVENTS_PER_TURN = 64;
/** Connections are cut if the daemon does not confirm their closing in time. */
const CLOSE_TIMEOUT_MS = 500;

/** `warn` is notified of lost messages. */
export function openCorosync(warn: (text: string) => void): Corosync {
  const libraries = (): Libraries => {
    const found = corosyncLibraries();
    if ("problem" in found) throw new AgentError("not-installed", found.problem);
    return found;
  };
  return {
    nodes: async () => await readNodeList(libraries()),
    async join(group, receive) {
      const membership = new Membership(libraries(), receive, warn);
      try {
        await membership.join(group);
      } catch (error) {
        await membership.close();
        throw error;
      }
      return membership;
    },
  };
}

function groupName(group: string): Uint8Array {
  const text = new TextEncoder().encode(group);
  if (text.length === 0 || text.length > NAME_BYTES)
    throw new AgentError("arguments", `The name of a group has 1 to ${NAME_BYTES} bytes, not ${text.length}.`);
  const name = new Uint8Array(4 + NAME_BYTES);
  new DataView(name.buffer).setUint32(0, text.length, true);
  name.set(text, 4);
  return name;
}

/**
 * Throws if another process of this node is in the group, because each would get the other's messages. `first` is the
 * group's first event.
 */
function refuseSecond(group: string, self: CorosyncProcess, first: CorosyncEvent): void {
  if (first.type === "lost") throw new AgentError("generic", `Cannot join the Corosync group: ${first.reason}.`);
  const other =
    first.type === "members" && first.members.find(({ node, pid }) => node === self.node && pid !== self.pid);
  if (other)
    throw new AgentError(
      "generic",
      `The Corosync group "${group}" is used by another program on this machine: process ${other.pid}. Stop it.`,
    );
}

interface Connection {
  readonly service: Service;
  readonly handle: Handle;
  readonly descriptor: number;
  readonly release: () => void;
}

class Membership implements CorosyncGroup {
  readonly #libraries: Libraries;
  readonly #receive: (event: CorosyncEvent) => void;
  readonly #warn: (text: string) => void;
  readonly #order = new RingOrder();
  readonly #connections: Connection[] = [];
  readonly #watches: (() => void)[] = [];
  #self: CorosyncProcess = { node: 0, pid: process.pid };
  /** Events received before `join` has resolved. */
  #early: CorosyncEvent[] | undefined = [];
  readonly #firstEvent = withResolvers<CorosyncEvent>();
  #queue: SendQueue | undefined;
  #votes: Connection | undefined;
  #readingVotes: Promise<void> | undefined;
  #votesOutdated = false;
  #reportedVotes = "";
  #poll: NodeJS.Timeout | undefined;
  #closing: Promise<void> | undefined;

  constructor(libraries: Libraries, receive: (event: CorosyncEvent) => void, warn: (text: string) => void) {
    this.#libraries = libraries;
    this.#receive = receive;
    this.#warn = warn;
  }

  get self(): CorosyncProcess {
    return this.#self;
  }

  async join(name: string): Promise<void> {
    const { group, quorum, votes } = this.#libraries;
    const wanted = groupName(name);
    const connection = await this.#connect("cpg_initialize", group);
    const { handle } = connection;
    const quorumConnection = await this.#connect("quorum_initialize", quorum);
    // Without a quorum provider there are no votes.
    this.#votes = await this.#connect("votequorum_initialize", votes).catch(() => undefined);

    const node = new Uint32Array(1);
    await callDaemon("cpg_local_get", (done) => group.local.async(handle, node, done));
    this.#self = { node: node[0] ?? 0, pid: process.pid };
    await callDaemon("cpg_join", (done) => group.join.async(handle, wanted, done));
    await callDaemon("quorum_trackstart", (done) => quorum.track.async(quorumConnection.handle, TRACK, done));

    const { handle: voting } = this.#votes ?? {};
    if (voting !== undefined) {
      await callDaemon("votequorum_trackstart", (done) => votes.track.async(voting, 0n, TRACK, done));
      // The votes must precede the first quorum event.
      this.#votesOutdated = true;
      await this.#readVotes();
    }

    this.#queue = new SendQueue((bytes) => this.#put(connection, bytes), this.#warn);
    for (const connection of this.#connections)
      this.#watches.push(this.#libraries.watch(connection.descriptor, () => this.#dispatch(connection)));

    refuseSecond(name, this.#self, await this.#firstEvent.promise);
    setImmediate(() => {
      const early = this.#early ?? [];
      this.#early = undefined;
      for (const event of early) this.#emit(event);
    });
  }

  #emit(event: CorosyncEvent): void {
    if (this.#early === undefined) {
      if (this.#closing === undefined || event.type === "lost") this.#receive(event);
      return;
    }
    this.#early.push(event);
    if (event.type === "members" || event.type === "lost") this.#firstEvent.resolve(event);
  }

  async #connect(name: string, service: Service): Promise<Connection> {
    const { call, release } = service.open(this.#callbacks());
    const handles = new BigUint64Array(1);
    try {
      await callDaemon(name, (done) => call.async(handles, done));
    } catch (error) {
      release();
      throw error;
    }
    const [handle = 0n] = handles;
    const descriptors = new Int32Array(1);
    service.descriptor(handle, descriptors);
    const connection = { service, handle, descriptor: descriptors[0] ?? -1, release };
    this.#connections.push(connection);
    return connection;
  }

  #callbacks(): Callbacks {
    const notify = (event: CorosyncEvent | undefined): void => {
      if (event !== undefined) this.#emit(event);
    };
    return {
      message: (node, pid, bytes) => notify({ type: "message", from: { node, pid }, bytes }),
      members: (all, left, joined) => notify(this.#order.members(all, left, joined)),
      ring: (ring) => notify(this.#order.ring(ring)),
      quorum: (ring, quorate) => notify({ type: "quorum", ring, quorate }),
      votes: () => this.#refreshVotes(),
    };
  }

  #refreshVotes(): void {
    this.#votesOutdated = true;
    this.#readingVotes ??= this.#readVotes();
  }

  /** Dispatches a bounded batch. libuv calls again while more is pending, and other work runs in between. */
  #dispatch({ service, handle }: Connection): void {
    let result: number = RESULT.ok;
    for (let taken = 0; taken < MAX_EVENTS_PER_TURN && result === RESULT.ok; taken += 1) {
      if (this.#closing !== undefined) return;
      result = service.dispatch(handle, DISPATCH_ONE);
    }
    if (result === RESULT.ok || result === RESULT.tryAgain) return;
    this.#emit({ type: "lost", reason: `the corosync daemon of this machine has ended (error ${result})` });
    void this.close();
  }

  async #readVotes(): Promise<void> {
    let pollMs = VOTES_POLL_MS;
    while (this.#votesOutdated && this.#votes !== undefined && this.#closing === undefined) {
      this.#votesOutdated = false;
      const { handle } = this.#votes;
      const info = new Uint8Array(INFO_BYTES);
      try {
        await callDaemon("votequorum_getinfo", (done) => this.#libraries.votes.info.async(handle, 0, info, done));
      } catch {
        // The daemon is gone, which is reported separately.
        break;
      }
      const votes = readVotes(info);
      const text = JSON.stringify(votes);
      if (text !== this.#reportedVotes) this.#emit({ type: "votes", votes });
      this.#reportedVotes = text;
      pollMs = votes.device === undefined ? VOTES_POLL_MS : DEVICE_POLL_MS;
    }
    this.#readingVotes = undefined;

    clearTimeout(this.#poll);
    if (this.#closing === undefined) this.#poll = setTimeout(() => this.#refreshVotes(), pollMs).unref();
  }

  send(bytes: Uint8Array): void {
    if (this.#closing === undefined) this.#queue?.send(bytes);
  }

  /** Hands a message to the daemon. Returns false if the daemon accepts none now. */
  #put({ handle, descriptor }: Connection, bytes: Uint8Array): boolean {
    if (!this.#libraries.hasRoom(descriptor)) return false;
    const pieces = BigUint64Array.of(this.#libraries.address(bytes), BigInt(bytes.length));
    const result = this.#libraries.group.send(handle, AGREED, new Uint8Array(pieces.buffer), 1);
    return result !== RESULT.tryAgain;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#queue?.close();
    clearTimeout(this.#poll);
    for (const stop of this.#watches) stop();
    const timer = setTimeout(cutConnections, CLOSE_TIMEOUT_MS);
    await this.#readingVotes;
    for (const { service, handle, release } of this.#connections) {
      // The connection is closed whatever the result.
      await new Promise<void>((resolve) => service.close.async(handle, () => resolve()));
      release();
    }
    clearTimeout(timer);
  }
}

/** Total order of delivery. */
const AGREED = 2;

/** Indexes of 32-bit fields in `struct votequorum_info`. */
const INFO = { highestExpected: 4, flags: 7, deviceVotes: 8 } as const;
const FLAG = { twoNode: 1, hasDevice: 64, deviceVotes: 256 } as const;

export function readVotes(info: Uint8Array): CorosyncVotes {
  const view = new DataView(info.buffer, info.byteOffset);
  const at = (place: number): number => view.getUint32(place * 4, true);
  const flags = at(INFO.flags);
  const device = (flags & FLAG.deviceVotes) === 0 ? 0 : at(INFO.deviceVotes);
  return {
    expected: at(INFO.highestExpected),
    twoNode: (flags & FLAG.twoNode) !== 0,
    ...((flags & FLAG.hasDevice) === 0 ? {} : { device }),
  };
}
