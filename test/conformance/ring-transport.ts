// A transport with views of its own, for tests: UDP, and the first node of the cluster says who is there. Without that
// node nobody is told of anything, which no real backend would do.

import { defineTransport, type TransportPeer, Type } from "systole/sdk";

/** `192.0.2.1:7001` */
function endpoint(peer: TransportPeer): { readonly address: string; readonly port: number } {
  const [address = "", port = ""] = (peer.addresses[0] ?? "").split(":");
  return { address, port: Number(port) };
}

/** The first byte of what is sent. */
const DATA = 0;
const HERE = 1;
const GONE = 2;
const VIEW = 3;
const WHO = 4;

export default defineTransport({
  name: "ring-transport",
  summary: "UDP with views that the first node makes",
  parameters: Type.Object({}),
  permissions: { net: ["{self}/udp", "{peers}/udp"] },
  provides: { maxBytes: 1_400, ordered: false, views: true },

  async open(sink, { self, peers, udp, log }) {
    const ends = new Map(peers.map((peer) => [peer.id, endpoint(peer)]));
    const names = new Map(peers.map((peer) => [`${endpoint(peer).address}:${endpoint(peer).port}`, peer.id]));
    const [first = self.id] = [self.id, ...ends.keys()].sort();
    const here = new Set([self.id]);
    let open = true;
    let rings = 0;
    const send = (to: string, kind: number, bytes: Uint8Array = new Uint8Array()): void => {
      const end = ends.get(to);
      if (open && end !== undefined) socket.send(Uint8Array.from([kind, ...bytes]), end.address, end.port);
    };
    const tell = (): void => {
      rings += 1;
      const members = [...here].sort();
      const view = { ring: `${first}.${rings}`, members, quorate: members.length * 2 > peers.length + 1 };
      sink.view(view);
      for (const to of members) send(to, VIEW, new TextEncoder().encode(JSON.stringify(view)));
    };
    const tellRead = (bytes: Uint8Array): void => {
      try {
        sink.view(JSON.parse(new TextDecoder().decode(bytes)));
      } catch {
        log.warn("A view cannot be read.");
      }
    };
    const socket = await udp.bind(endpoint(self), (bytes, address, port) => {
      const from = names.get(`${address}:${port}`);
      if (!open || from === undefined) return;
      const rest = bytes.slice(1);
      if (bytes[0] === DATA) sink.datagram(from, 0, rest);
      else if (bytes[0] === VIEW && from === first) tellRead(rest);
      else if (bytes[0] === WHO && from === first) send(first, HERE);
      else if (self.id === first && (bytes[0] === HERE || bytes[0] === GONE)) {
        if (bytes[0] === HERE) here.add(from);
        else here.delete(from);
        tell();
      }
    });
    if (self.id !== first) send(first, HERE);
    else {
      tell();
      for (const to of ends.keys()) send(to, WHO);
    }
    return {
      links: 1,
      send: (to, link, bytes) => {
        if (link === 0) send(to, DATA, bytes);
      },
      async close() {
        if (self.id !== first) send(first, GONE);
        open = false;
        await socket.close();
      },
    };
  },
});
