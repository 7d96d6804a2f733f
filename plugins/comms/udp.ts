// Unicast UDP transport with one or more links. Each node has one address per link and sends from it, so the source
// address identifies peer and link. Datagrams from other addresses can only announce a new node list or a crash.
//
// A link whose address is missing (a dead card, a late DHCP lease) is down until the address appears. One link is
// enough to start.

import {
  type BaseContext,
  defineTransport,
  type Endpoint,
  type TransportPeer,
  type TransportSink,
  Type,
  type Udp,
  type UdpSocket,
} from "systole/sdk";

const REBIND_INTERVAL_MS = 1_000;
/**
 * The errors of a bind whose address, interface (EINVAL for a link-local address) or family is missing. Other errors
 * are permanent.
 */
const ADDRESS_MISSING = /\b(EADDRNOTAVAIL|ENODEV|EINVAL|EAFNOSUPPORT)\b/;

export default defineTransport({
  name: "udp",
  summary: "Unicast UDP between the configured nodes, over one or several links",
  parameters: Type.Object({}),
  permissions: { net: ["{self}/udp", "{peers}/udp"] },
  // The IPv4 maximum, less room for options. Small datagrams are never fragmented, and Systole's kernel keeps bulk
  // transfers small.
  provides: { maxBytes: 60_000, ordered: false, views: false },
  async open(sink, ctx) {
    const { self, peers, log, signal } = ctx;
    const targets = new Map(peers.map((peer) => [peer.id, peer.addresses.map(endpoint)]));
    const links = new Links(
      ctx,
      self.addresses.map((address, link) => ({ address, receive: receiver(sink, peers, link, log.warn) })),
    );
    await links.open();
    signal.addEventListener("abort", () => void links.close(), { once: true });
    let unknown = 0;
    return {
      links: self.addresses.length,
      send(to, link, bytes) {
        const target = targets.get(to)?.[link];
        if (!links.isOpen) return;
        if (target !== undefined && link < self.addresses.length) links.send(link, bytes, target);
        else if (shouldLog(++unknown))
          log.warn(`Nothing can be sent to "${to}" on link ${link}: it is not configured.`);
      },
      downLinks: () => links.down(),
      close: () => links.close(),
    };
  },
});

interface Link {
  /** The local address and port. */
  readonly address: string;
  readonly receive: (bytes: Uint8Array, address: string, port: number) => void;
}

type LinksContext = Pick<BaseContext<unknown>, "log" | "sleep"> & { readonly udp: Udp };

/** The local sockets, one per link whose address exists. */
class Links {
  isOpen = true;
  readonly #ctx: LinksContext;
  readonly #links: readonly Link[];
  readonly #sockets = new Map<number, UdpSocket>();
  /** By link: why it is down. */
  readonly #failures = new Map<number, unknown>();
  #binding: Promise<void> | undefined;

  constructor(ctx: LinksContext, links: readonly Link[]) {
    this.#ctx = ctx;
    this.#links = links;
  }

  /** Rejects if no link can be bound, or if one fails for a reason other than a missing address. */
  async open(): Promise<void> {
    await this.#bindAll();
    const failures = [...this.#failures.values()];
    const other = failures.find((error) => !ADDRESS_MISSING.test(String(error)));
    const fatal = other ?? (this.#sockets.size === 0 ? failures[0] : undefined);
    if (fatal !== undefined) {
      await this.close();
      throw fatal;
    }
    // `sleep` rejects when the node stops.
    this.#rebind().catch(() => undefined);
  }

  down(): number[] {
    return [...this.#failures.keys()];
  }

  /** On a link that is down, the datagram is lost. */
  send(link: number, bytes: Uint8Array, { address, port }: Endpoint): void {
    this.#sockets.get(link)?.send(bytes, address, port);
  }

  /** Waits for a bind in progress: the transport may be opened again at once, on the same ports. */
  async close(): Promise<void> {
    this.isOpen = false;
    await this.#binding;
    await Promise.all([...this.#sockets.values()].map((socket) => socket.close()));
  }

  async #rebind(): Promise<void> {
    const logged = new Map<number, string>();
    while (this.#failures.size > 0) {
      for (const [link, error] of this.#failures) {
        const text = `Link ${link} is down, and is used as soon as it works. ${error instanceof Error ? error.message : error}`;
        if (logged.get(link) !== text) this.#ctx.log.warn(text);
        logged.set(link, text);
      }
      await this.#ctx.sleep(REBIND_INTERVAL_MS);
      if (!this.isOpen) return;
      this.#binding = this.#bindAll();
      await this.#binding;
    }
  }

  /** Binds the links that are not bound yet. Never rejects. */
  async #bindAll(): Promise<void> {
    for (const [link, { address, receive }] of this.#links.entries()) {
      if (this.#sockets.has(link)) continue;
      try {
        const socket = await this.#ctx.udp.bind(
          endpoint(address),
          (...datagram) => this.isOpen && receive(...datagram),
        );
        this.#sockets.set(link, socket);
        if (this.#failures.delete(link)) this.#ctx.log.info(`Link ${link} (${address}) is up.`);
      } catch (error) {
        this.#failures.set(link, error);
      }
    }
  }
}

/** `127.0.0.1:7001`, `[::1]:7001`. */
function endpoint(written: string): Endpoint {
  const at = written.lastIndexOf(":");
  return { address: written.slice(0, at).replace(/^\[|\]$/g, ""), port: Number(written.slice(at + 1)) };
}

function receiver(sink: TransportSink, peers: readonly TransportPeer[], link: number, warn: (text: string) => void) {
  const senders = peers.flatMap(({ id, addresses }) => {
    const from = addresses[link];
    return from === undefined ? [] : [{ id, ...endpoint(from) }];
  });
  let unknownSenders = 0;
  return (bytes: Uint8Array, address: string, port: number): void => {
    const from = senders.find((sender) => sender.port === port && sender.address === address)?.id;
    if (from !== undefined) sink.datagram(from, link, bytes);
    else sink.unknownSender?.(bytes);

    // A single datagram is normal: the notice of a peer's crash comes from an arbitrary port.
    if (from === undefined && shouldLog(++unknownSenders) && unknownSenders > 1) {
      warn(
        `Datagrams come from ${address} port ${port}, which is not a configured node's address on link ${link} (${unknownSenders} such so far); they are dropped. If this goes on, stop the sender, or correct the addresses in the configuration.`,
      );
    }
  };
}

/** Throttles logging to the 1st, 10th, 100th, ... occurrence. */
function shouldLog(count: number): boolean {
  return Number.isInteger(Math.log10(count));
}
