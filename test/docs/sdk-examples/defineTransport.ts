import { defineTransport, type TransportPeer, Type } from "systole/sdk";

function endpointOf({ addresses: [first = ""] }: TransportPeer) {
  const [address = "", port] = first.split(":");
  return { address, port: Number(port) };
}

export default defineTransport({
  name: "plain-udp",
  summary: "UDP over one IPv4 link",
  strict: true,
  parameters: Type.Object({}),
  permissions: { net: ["{self}/udp", "{peers}/udp"] },
  provides: { maxBytes: 1_400, ordered: false, views: false },

  async open(sink, { self, peers, udp }) {
    const socket = await udp.bind(endpointOf(self), (bytes, address, port) => {
      const sender = peers.find(({ addresses }) => addresses[0] === `${address}:${port}`);
      if (sender !== undefined) sink.datagram(sender.id, 0, bytes);
    });
    return {
      links: 1,
      send(to, link, bytes) {
        const peer = peers.find(({ id }) => id === to);
        if (peer !== undefined && link === 0) socket.send(bytes, endpointOf(peer).address, endpointOf(peer).port);
      },
      close: () => socket.close(),
    };
  },
});
