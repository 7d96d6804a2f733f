// Example transport over TCP. Each node listens on the address of each link, and sends over connections that it opens.

import { defineTransport, type Endpoint, Type } from "systole/sdk";
import { MAX_FRAME_BYTES } from "./frames.ts";
import { Receiver } from "./receiver.ts";
import { Sender } from "./sender.ts";

/** `192.0.2.1:7001` or `[2001:db8::1]:7001` */
function endpoint(written: string): Endpoint {
  const colon = written.lastIndexOf(":");
  return { address: written.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(written.slice(colon + 1)) };
}

export default defineTransport({
  name: "example-tcp",
  summary: "Direct TCP between the configured nodes",
  strict: true,
  parameters: Type.Object({
    timeoutMs: Type.Integer({
      default: 1_000,
      minimum: 100,
      description: "Timeout of a connection attempt or an acknowledgement",
    }),
  }),
  // {self} and {peers} stand for the addresses in the node's configuration.
  permissions: { listen: ["{self}/tcp"], net: ["{peers}/tcp"] },
  // The kernel detects failures and retransmits lost messages.
  provides: { maxBytes: MAX_FRAME_BYTES, ordered: false, views: false },

  async open(sink, { self, peers, params: { timeoutMs }, tcp, log, signal }) {
    const hello = new TextEncoder().encode(self.id);
    const senderTo = (peer: string, written: string): Sender => {
      const { address: host, port } = endpoint(written);
      const connect = () => tcp.connect({ host, port, timeoutMs });
      return new Sender({ peer: `${peer} at ${written}`, hello, connect, timeoutMs, log });
    };
    const senders = new Map(peers.map(({ id, addresses }) => [id, addresses.map((one) => senderTo(id, one))]));
    const receivers: Receiver[] = [];
    const close = async (): Promise<void> => {
      await Promise.all([...receivers, ...[...senders.values()].flat()].map((one) => one.close()));
    };
    try {
      for (const [link, written] of self.addresses.entries()) {
        const listener = await tcp.listen(endpoint(written));
        const receiver = new Receiver(listener, new Set(senders.keys()), (from, bytes) =>
          sink.datagram(from, link, bytes),
        );
        receivers.push(receiver);
        receiver.run().catch((error: unknown) => {
          if (!signal.aborted) log.error(`${written} accepts no more connections: ${error}`);
        });
      }
    } catch (error) {
      await close();
      throw error;
    }
    return {
      links: self.addresses.length,
      // Must never block or throw. Datagrams may be lost.
      send(to, link, bytes) {
        if (bytes.length <= MAX_FRAME_BYTES) senders.get(to)?.[link]?.send(bytes);
      },
      close,
    };
  },
});
