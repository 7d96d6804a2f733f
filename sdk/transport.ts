// The contract of a transport: it carries bytes between the configured nodes and says what it promises.
//
// A transport runs in the pulse, the thread that must never wait. It has no opinion on who is alive unless its `provides`
// says so (`views: true`: corosync, totem); the kernel makes up for what it lacks. Datagrams arrive sealed and leave sealed: a transport never sees plain text.

import type { Static, TObject } from "typebox";
import type { BaseContext, Capabilities } from "./context.ts";
import type { Corosync } from "./corosync.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";

/** A configured node as a transport sees it. */
export interface TransportPeer {
  /** The node's name. */
  readonly id: string;
  /** Where it is reached, one address for each link, in the transport's own form (udp: `127.0.0.1:7001`, `[::1]:7001`). */
  readonly addresses: readonly string[];
}

/** Where a transport puts what has arrived. */
export interface TransportSink {
  /** A whole datagram from a configured peer over a link (0, 1, ...). The bytes belong to the sink from now on. */
  datagram(from: string, link: number, bytes: Uint8Array): void;
}

/** Who is there, as a backend has agreed on it with the other nodes. */
export interface TransportView {
  /** Names the ring (the configuration, the partition) that this node is in: the same on each node in it, and never given to another one. */
  readonly ring: string;
  /**
   * The configured nodes whose Systole takes part in the ring, this one among them. A process that has ended takes part no longer, even if
   * the backend goes on with its node; tell of its end before its next start.
   */
  readonly members: readonly string[];
  /** The backend calls this a quorum. Systole counts votes as well, and acts only when both agree. */
  readonly quorate: boolean;
  /** How the backend counts votes, if it can say so: it becomes a part of Systole's count. Tell changes as a view. */
  readonly votes?: {
    /** Of the whole cluster, with those of a quorum device. */
    readonly expected: number;
    /** One of two nodes may go on alone, once the other one is known to be off. */
    readonly twoNode: boolean;
    /** The votes that a quorum device gives to this view now; absent where there is no such device. */
    readonly device?: number;
  };
}

/** The sink of a transport with `views: true`. */
export interface TransportViewSink extends TransportSink {
  /**
   * Tell every change, in the order in which the backend has it, from the first view on. Nobody else looks whether nodes are there. If the
   * backend itself is lost, tell a view of this node alone without quorum.
   */
  view(view: TransportView): void;
}

/** An open transport. */
export interface TransportConnection {
  /** How many links there are; the same on each node. */
  readonly links: number;
  /** Returns at once and never throws; loss is legal. `to`: a configured peer; anything else is dropped with a log line. */
  send(to: string, link: number, bytes: Uint8Array): void;
  /** Links (0, 1, ...) that this node cannot use now for a reason of its own, such as a missing address. `systole status` shows them. */
  downLinks?(): readonly number[];
  /** May be called twice. After it has resolved, nothing reaches the sink. */
  close(): Promise<void>;
}

/** What a transport promises; the kernel supplies the rest. */
export interface TransportProvides<Views extends boolean = boolean> {
  /** Largest datagram in bytes that `send` takes. */
  readonly maxBytes: number;
  /** Datagrams of one sender on one link arrive in the order in which they were sent. */
  readonly ordered: boolean;
  /** The backend agrees on views by itself, and `sink.view` is told of them. False: the kernel finds out who is there. */
  readonly views: Views;
}

/** What a transport's `open` receives: what every plugin has, and the configured nodes. */
export type TransportContext<Parameters, P> = BaseContext<Parameters> &
  Capabilities<P> &
  (P extends { readonly corosync: true } ? { readonly corosync: Corosync } : unknown) & {
    readonly self: TransportPeer;
    /** The other nodes. */
    readonly peers: readonly TransportPeer[];
  };

/** What an author writes. */
export interface TransportSpec<
  Schema extends TObject = TObject,
  P extends Permissions = Permissions,
  Views extends boolean = boolean,
> {
  /** Also the name of the file; lower case, digits and hyphens. */
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /** Settings of the transport in the node's configuration. */
  readonly parameters: Schema;
  readonly permissions?: P;
  readonly provides: TransportProvides<Views>;
  /**
   * Binds and starts to receive. `ctx.signal` fires when the node goes down. Rejects when it cannot start, in one
   * sentence that names the address and the remedy; afterwards a socket error is a log line, never an exception.
   */
  open(
    sink: Views extends true ? TransportViewSink : TransportSink,
    ctx: TransportContext<Static<Schema>, P>,
  ): Promise<TransportConnection>;
}

/** Defines a transport: checks nothing, runs nothing, returns data. Export it by default from a file of the same name. */
export function defineTransport<
  Schema extends TObject,
  const P extends Permissions = Record<never, never>,
  const Views extends boolean = boolean,
>(spec: TransportSpec<Schema, P, Views>): Plugin<"transport", TransportSpec<Schema, P, Views>> {
  return brand("transport", spec);
}
