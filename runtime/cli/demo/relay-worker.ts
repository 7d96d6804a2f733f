// The relay's thread: forwards datagrams between the nodes of the demo, and drops those of a node that is cut off.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { parentPort, workerData } from "node:worker_threads";
import { nameThread } from "../../os/scheduling-priority.ts";
import type { RelaySettings } from "./relay.ts";

nameThread("demo-relay");
const { port, links, cut }: RelaySettings = workerData;
const bindings: Promise<unknown>[] = [];

for (const link of links) {
  const ends = link.map((addresses, index) => ({ ...addresses, index, socket: createSocket("udp4") }));
  for (const to of ends) {
    to.socket.on("message", (bytes, source) => {
      const from = ends.find(({ own }) => own === source.address);
      if (from === undefined || Atomics.load(cut, from.index) === 1 || Atomics.load(cut, to.index) === 1) return;
      // The receiver knows the sender by its relayed address. A datagram that cannot be sent is lost, as on any
      // network.
      from.socket.send(bytes, port, to.own, () => {});
    });
    bindings.push(once(to.socket.bind({ address: to.relayed, port, exclusive: true }), "listening"));
  }
}

// A rejection ends the thread with that error.
void Promise.all(bindings).then(() => parentPort?.postMessage("listening"));
