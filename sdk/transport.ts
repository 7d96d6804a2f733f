// The contract of a transport, which carries datagrams between the configured nodes.
//
// A transport runs in the network thread and must never block. It detects failures only if it declares `views: true`,
// as corosync does; Systole's membership kernel supplies whatever `provides` lacks. Datagrams are encrypted: a
// transport never sees plaintext.

import type { Static, TObject } from "typebox";
import type { BaseContext, Capabilities } from "./context.ts";
import type { Corosync } from "./corosync.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";

/** A configured node. */
export interface TransportPeer {
  /** The node's name. */
  readonly id: string;
  /** One address per link, in the transport's own format (udp: `127.0.0.1:7001`, `[::1]:7001`). */
  readonly addresses: readonly string[];
}

/** Receives the incoming datagrams of a transport. */
export interface TransportSink {
  /** Delivers a whole datagram from a configured peer on a link (0, 1, ...). The sink takes ownership of the bytes. */
  datagram(from: string, link: number, bytes: Uint8Array): void;
  /**
   * Optionally, pass on a datagram from an address that belongs to no configured peer. The node reads only
   * announcements of the node list from it, so that it finds a peer whose change of address it has missed.
   */
  unknownSender?(bytes: Uint8Array): void;
}

/** A membership view that the backend has agreed on with the other nodes. */
export interface TransportView {
  /** Id of this node's ring (its configuration or partition): the same on all its members, and never reused. */
  readonly ring: string;
  /**
   * The configured nodes whose Systole process is in the ring, including this one. A process that has exited is no
   * member, even if the backend still lists its node. Report its exit before its next start.
   */
  readonly members: readonly string[];
  /** Whether the backend has quorum. Systole counts votes too, and acts only when both agree. */
  readonly quorate: boolean;
  /** The backend's vote counts, if known. Systole includes them in its own count. Report changes as a new view. */
  readonly votes?: {
    /** Expected votes of the whole cluster, including a quorum device. */
    readonly expected: number;
    /** One of two nodes may continue alone once the other is fenced. */
    readonly twoNode: boolean;
    /** Votes that a quorum device currently gives to this view; absent without such a device. */
    readonly device?: number;
  };
}

/** The sink of a transport with `views: true`. */
export interface TransportViewSink extends TransportSink {
  /**
   * Report every view in the backend's order, starting with the first: no other failure detector runs. If the backend
   * itself is lost, report a view of this node alone, without quorum.
   */
  view(view: TransportView): void;
}

/** An open transport. */
export interface TransportConnection {
  /** Number of links; the same on every node. */
  readonly links: number;
  /** Must never block or throw, and may lose datagrams. A datagram for an unknown peer is dropped and logged. */
  send(to: string, link: number, bytes: Uint8Array): void;
  /** Links (0, 1, ...) that are down for a local reason, such as a missing address. `systole status` shows them. */
  downLinks?(): readonly number[];
  /** Idempotent. After it has resolved, nothing reaches the sink. */
  close(): Promise<void>;
}

/** The guarantees of a transport. The kernel supplies the rest. */
export interface TransportProvides<Views extends boolean = boolean> {
  /** Largest datagram that `send` accepts, in bytes. */
  readonly maxBytes: number;
  /** Datagrams of one sender on one link arrive in the order in which they were sent. */
  readonly ordered: boolean;
  /**
   * True: the backend agrees on views and reports them to `sink.view`. False: the kernel runs its own membership
   * protocol.
   */
  readonly views: Views;
}

/** The `ctx` of a transport's `open`: the usual context and the configured nodes. */
export type TransportContext<Parameters, P> = BaseContext<Parameters> &
  Capabilities<P> &
  (P extends { readonly corosync: true } ? { readonly corosync: Corosync } : unknown) & {
    readonly self: TransportPeer;
    /** The other nodes. */
    readonly peers: readonly TransportPeer[];
  };

/** The definition of a transport. */
export interface TransportSpec<
  Schema extends TObject = TObject,
  P extends Permissions = Permissions,
  Views extends boolean = boolean,
> {
  /** Also the file name: lower-case letters, digits and hyphens. */
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /** Schema of the transport's settings in the node configuration. */
  readonly parameters: Schema;
  readonly permissions?: P;
  /** Every plugin is strict. `true` confirms that to `upgrade check`, and `false` causes a warning. */
  readonly strict?: boolean;
  readonly provides: TransportProvides<Views>;
  /**
   * Binds and starts receiving. `ctx.signal` fires when the node stops. If it cannot start, it rejects with one
   * sentence that names the address and the remedy. Later socket errors must be logged, never thrown.
   */
  open(
    sink: Views extends true ? TransportViewSink : TransportSink,
    ctx: TransportContext<Static<Schema>, P>,
  ): Promise<TransportConnection>;
}

/** Defines a transport, without running anything. Make it the default export of a file of the same name. */
export function defineTransport<
  Schema extends TObject,
  const P extends Permissions = Record<never, never>,
  const Views extends boolean = boolean,
>(spec: TransportSpec<Schema, P, Views>): Plugin<"transport", TransportSpec<Schema, P, Views>> {
  return brand("transport", spec);
}
