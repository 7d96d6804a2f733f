// Minimal example of a transport: unicast UDP over one link. Replace the socket with your own channel.

import { defineTransport, type TransportPeer, Type } from "systole/sdk";

/** `192.0.2.1:7001` or `[2001:db8::1]:7001` */
function endpoint(peer: TransportPeer): { readonly address: string; readonly port: number } {
  const written = peer.addresses[0] ?? "";
  const colon = written.lastIndexOf(":");
  return { address: written.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(written.slice(colon + 1)) };
}

export default defineTransport({
  name: "example-transport",
  summary: "Unicast UDP over one link",
  strict: true,
  parameters: Type.Object({}),
  // {self} and {peers} stand for the addresses in the node's configuration.
  permissions: { net: ["{self}/udp", "{peers}/udp"] },
  // Its guarantees. The kernel supplies the rest.
  provides: { maxBytes: 1_400, ordered: false, views: false },

  async open(sink, { self, peers, udp }) {
    const ends = new Map(peers.map((peer) => [peer.id, endpoint(peer)]));
    const senders = new Map(peers.map((peer) => [`${endpoint(peer).address} ${endpoint(peer).port}`, peer.id]));
    let open = true;
    const socket = await udp.bind(endpoint(self), (bytes, address, port) => {
      const from = senders.get(`${address} ${port}`);
      // Deliver only datagrams from configured peers, and none after close.
      if (open && from !== undefined) sink.datagram(from, 0, bytes);
    });
    return {
      links: 1,
      // Must never block or throw. Datagrams may be lost.
      send(to, link, bytes) {
        const end = ends.get(to);
        if (open && link === 0 && end !== undefined) socket.send(bytes, end.address, end.port);
      },
      async close() {
        open = false;
        await socket.close();
      },
    };
  },
});
