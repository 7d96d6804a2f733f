// Follows one of the given nodes: reads its status when it changes. Switches to another node when this node is lost, or
// when the other sees more of the cluster (see RANK).

import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster } from "../../client/mod.ts";
import type { ClusterStatus, StatusEvent } from "../../model/status/schema.ts";
import { errorText, hasCode, SystoleError } from "../../os/errors.ts";
import type { Push } from "../../protocol/control/schema.ts";
import type { Snapshot } from "../contract.ts";
import { readSnapshot } from "../snapshot.ts";
import { type Audience, connectReadOnly, monitorLiveness, SILENCE_TIMEOUT_MS } from "./node-connection.ts";
import { type Notice, ReadSchedule } from "./read-schedule.ts";

/** The pause after every socket has failed. */
const RETRY_INTERVAL_MS = 250;
/**
 * The pause after a node has responded with an unusable status. It is longer, because each attempt costs the node work.
 */
const ERROR_BACKOFF_MS = 5_000;
/** Forming a view takes milliseconds. A page is told of one that takes longer than this. */
const FORMATION_GRACE_MS = 1_000;
const UNREACHABLE = ["not-running", "connection-lost", "no-answer"] as const;

export interface FollowerSink {
  /** The node has announced a change, which a later snapshot contains. */
  changed(event: StatusEvent | undefined): void;
  read(source: { readonly socket: string; readonly node: string }, snapshot: Snapshot): void;
  lost(reason: string): void;
}

export class Follower {
  readonly #sockets: readonly string[];
  readonly #sink: FollowerSink;
  readonly #audience: Audience;
  #session: NodeSession | undefined;
  #isStopped = false;

  /** Begins with the socket `first`. */
  constructor(sockets: readonly string[], first: string, sink: FollowerSink, audience: Audience) {
    this.#audience = audience;
    this.#sockets = sockets;
    this.#sink = sink;
    void this.#run(first);
  }

  /** The sink is not called afterwards. */
  stop(): void {
    this.#isStopped = true;
    this.#session?.end(new SystoleError("stopping", "The console no longer follows the node."));
  }

  async #run(first: string): Promise<void> {
    for (let socket = first; !this.#isStopped; ) {
      try {
        socket = await this.#follow(socket);
      } catch (error) {
        if (this.#isStopped) return;
        this.#sink.lost(errorText(error));
        const next = this.#sockets[this.#sockets.indexOf(socket) + 1];
        const delayMs = hasCode(error, ...UNREACHABLE) ? RETRY_INTERVAL_MS : ERROR_BACKOFF_MS;
        if (next === undefined) await sleep(delayMs, undefined, { ref: false });
        socket = next ?? this.#sockets[0] ?? socket;
      }
    }
  }

  /** Resolves to the socket of a better node. */
  async #follow(socket: string): Promise<string> {
    const cluster = await connectReadOnly(socket, { timeoutMs: SILENCE_TIMEOUT_MS, ...this.#audience });
    try {
      if (this.#isStopped) return socket;
      const others = this.#sockets.filter((other) => other !== socket);
      this.#session = new NodeSession(cluster, socket, others, this.#sink);
      return await this.#session.run();
    } finally {
      cluster.close();
    }
  }
}

/** One connection to one node. */
class NodeSession {
  readonly #cluster: Cluster;
  readonly #socket: string;
  readonly #others: readonly string[];
  readonly #sink: FollowerSink;
  readonly #schedule = new ReadSchedule();
  readonly #ended = new AbortController();
  #wake = (): void => {};
  #search: Promise<void> | undefined;
  #betterSocket: string | undefined;
  /**
   * Since when a new view has been forming. It starts in the far past, so that a node that has had no view in this
   * session gets no grace period.
   */
  #formingSinceMs: number | undefined = Number.NEGATIVE_INFINITY;

  constructor(cluster: Cluster, socket: string, others: readonly string[], sink: FollowerSink) {
    this.#cluster = cluster;
    this.#socket = socket;
    this.#others = others;
    this.#sink = sink;
  }

  /** Resolves to the socket of a better node; rejects with the reason for which this one is lost. */
  async run(): Promise<string> {
    const { connection } = this.#cluster;
    const { signal } = this.#ended;
    const { node } = connection.hello;
    const silent = `Node ${node} has not responded for ${SILENCE_TIMEOUT_MS / 1_000} s: it hangs, or is frozen.`;
    monitorLiveness(this.#socket, () => this.end(new SystoleError("no-answer", silent)), signal);
    void connection.closed.then((cause) => this.end(new SystoleError("connection-lost", cause)));
    try {
      await connection.subscribe(0, (push) => this.#receive(push), signal);
      while (this.#betterSocket === undefined) {
        signal.throwIfAborted();
        const delayMs = this.#schedule.dueAtMs() - performance.now();
        await (delayMs > 0 ? this.#pause(delayMs) : this.#read(node));
      }
      return this.#betterSocket;
    } catch (error) {
      throw signal.aborted ? signal.reason : error;
    } finally {
      this.#ended.abort();
    }
  }

  end(reason: SystoleError): void {
    this.#ended.abort(reason);
    this.#cluster.close();
    this.#wake();
  }

  #receive(push: Push): void {
    this.#sink.changed(push.push === "event" ? push.event : undefined);
    this.#schedule.notice(noticeOf(push), performance.now());
    this.#wake();
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, delayMs);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  async #read(node: string): Promise<void> {
    this.#schedule.readStarted(performance.now());
    const snapshot = await readSnapshot(this.#cluster);
    this.#ended.signal.throwIfAborted();
    this.#schedule.readEnded(performance.now());
    if (this.#isTransient(snapshot.status)) return this.#schedule.notice("membership", performance.now());
    this.#sink.read({ socket: this.#socket, node }, snapshot);
    this.#search ??= findBetter(this.#others, rankOf(snapshot.status)).then((socket) => {
      this.#search = undefined;
      this.#betterSocket ??= socket;
      this.#wake();
    });
  }

  /**
   * Whether to withhold a status for a moment. While a new view is formed, a node counts no votes and knows no members.
   * That says nothing about the cluster.
   */
  #isTransient({ quorum }: ClusterStatus): boolean {
    if (quorum.established) {
      this.#formingSinceMs = undefined;
      return false;
    }
    this.#formingSinceMs ??= performance.now();
    return performance.now() - this.#formingSinceMs < FORMATION_GRACE_MS;
  }
}

function noticeOf(push: Push): Notice {
  if (push.push !== "event") return "change";
  return push.event.kind === "standing" ? "membership" : "event";
}

/** A node without quorum does not see what the cluster does, and only the coordinator knows the running transition. */
const RANK = { withoutQuorum: 0, member: 1, coordinator: 2 } as const;

function rankOf({ quorum, coordinator, localNode }: ClusterStatus): number {
  if (!quorum.quorate) return RANK.withoutQuorum;
  return coordinator === localNode ? RANK.coordinator : RANK.member;
}

/** The first socket whose node reports a higher rank. */
async function findBetter(sockets: readonly string[], rank: number): Promise<string | undefined> {
  if (rank === RANK.coordinator) return undefined;
  const candidates = sockets.map(async (socket) => {
    const cluster = await connectReadOnly(socket, { timeoutMs: SILENCE_TIMEOUT_MS });
    const status = await cluster.status().finally(cluster.close);
    return rankOf(status) > rank ? socket : Promise.reject();
  });
  return await Promise.any(candidates).catch(() => undefined);
}
