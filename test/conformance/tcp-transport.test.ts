// The kit's rules for stream transports catch the usual mistakes, and the template's framing survives any segmentation.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type Connection, defineTransport, Type } from "../../sdk/mod.ts";
import { conformTransport } from "../../sdk/testing/mod.ts";
import { encodeFrames, FrameDecoder } from "../../templates/transport-tcp/frames.ts";
import { Receiver } from "../../templates/transport-tcp/receiver.ts";
import { runs } from "../runs.ts";

type Mistake = "never reconnects" | "no bound" | "no framing" | "wrong permission";

const node = (id: string, last: number) => ({ id, addresses: [`192.0.2.${last}:7001`] });
const nodes = [node("a", 1), node("b", 2), node("c", 3)] as const;

/**
 * A transport with the template's receiver, and a sender that writes whatever it gets. Its backlog is always unbounded,
 * so "no bound" adds no other mistake.
 */
function naive(mistake: Mistake) {
  return defineTransport({
    name: "naive",
    summary: mistake,
    parameters: Type.Object({}),
    permissions: { listen: ["{self}/tcp"], net: [mistake === "wrong permission" ? "{peers}/udp" : "{peers}/tcp"] },
    provides: { maxBytes: 1_400, ordered: false, views: false },
    async open(sink, { self, peers, tcp }) {
      const hosts = new Map([self, ...peers].map(({ id, addresses }) => [id, addresses[0]?.split(":")[0] ?? ""]));
      const listener = await tcp.listen({ address: hosts.get(self.id) ?? "", port: 7001 });
      const receiver = new Receiver(listener, new Set(hosts.keys()), (from, bytes) => sink.datagram(from, 0, bytes));
      void receiver.run();
      const connections = new Map<string, Promise<Connection>>();
      const connect = async (to: string): Promise<Connection> => {
        const connection = await tcp.connect({ host: hosts.get(to) ?? "", port: 7001 });
        await connection.write(encodeFrames([new TextEncoder().encode(self.id)]));
        return connection;
      };
      let isClosed = false;
      return {
        links: 1,
        send(to, link, bytes) {
          if (isClosed || link !== 0 || !hosts.has(to)) return;
          const connection = connections.get(to) ?? connect(to);
          connections.set(to, connection);
          const frame = mistake === "no framing" ? bytes : encodeFrames([bytes]);
          connection
            .then((open) => open.write(frame))
            .catch(() => mistake === "never reconnects" || connections.delete(to));
        },
        async close() {
          isClosed = true;
          await receiver.close();
        },
      };
    },
  });
}

for (const [mistake, rules] of [
  ["no bound", ["drops-backlog"]],
  ["never reconnects", ["reconnects", "drops-backlog"]],
  ["no framing", ["arrives-whole"]],
  ["wrong permission", ["declares-what-it-uses"]],
] as const) {
  test(`a TCP transport is caught: ${mistake}`, async () => {
    const { verdicts } = await conformTransport(naive(mistake), { nodes });
    const broken = verdicts.filter(({ is }) => is === "broken").map(({ rule }) => rule);
    assert.deepEqual(broken, rules);
  });
}

test("frames give the same datagrams wherever the stream is split", () => {
  const datagrams = fc.array(fc.uint8Array({ maxLength: 600, size: "max" }), { maxLength: 6 });
  const property = fc.property(
    datagrams,
    fc.array(fc.integer({ min: 1, max: 700 }), { minLength: 1 }),
    (sent, sizes) => {
      const [stream, decoder, got] = [encodeFrames(sent), new FrameDecoder(), [] as Uint8Array[]];
      for (let at = 0, count = 0; at < stream.length; count += 1) {
        const size = sizes[count % sizes.length] ?? 1;
        got.push(...decoder.push(stream.subarray(at, at + size)));
        at += size;
      }
      assert.deepEqual(got, sent);
    },
  );
  fc.assert(property, { seed: 30, numRuns: runs(500) });
});
