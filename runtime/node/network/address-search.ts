// Finds the new address of a node that cannot bind its configured one. The others send announcements to the address
// that the cluster has for it, so the node only listens, on the addresses that its machine has.

import { createSocket, type Socket } from "node:dgram";
import { isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { type Link, type Links, transportAddress } from "../../model/node-list.ts";
import { nowMs } from "../../os/clock.ts";
import { DatagramCipher } from "./encryption.ts";
import { UnknownSenders } from "./unknown-senders.ts";
import type { NetworkStart } from "./worker-protocol.ts";

/**
 * Listens for `forMs`. Returns the node's links with the addresses at which a peer has reached it; undefined if no peer
 * has.
 */
export async function searchAddress(
  start: NetworkStart,
  links: Readonly<Links>,
  forMs: number,
): Promise<Links | undefined> {
  const cipher = new DatagramCipher({
    ...start,
    self: start.self.number,
    peers: start.peers.map((peer) => peer.number),
  });
  const senders = new UnknownSenders(cipher);
  const found = new Map<number, Link>();

  const sockets = candidates(start, links).map((local) =>
    listen(local, (bytes) => {
      // The announcement must name this address: a replay could be sent to any.
      const piece = senders.read(bytes, nowMs())?.piece;
      for (const named of piece?.node.id === start.self.number ? [piece.node.links, piece.pending ?? []] : [])
        for (const [link, address] of named.entries())
          if (transportAddress(address) === transportAddress(local)) found.set(link, local);
    }),
  );
  await sleep(forMs);
  await Promise.all(sockets.map((socket) => new Promise<void>((resolve) => socket.close(resolve))));

  return found.size === 0 ? undefined : links.map((link, at) => found.get(at) ?? link);
}

/**
 * The addresses and ports to listen on. Those of configured nodes are left out: other nodes may run on the same
 * machine.
 */
function candidates({ self, peers, transport }: NetworkStart, links: Readonly<Links>): Link[] {
  if (transport.name !== "udp") return [];
  const known = [self, ...peers].flatMap(({ addresses, others = [] }) => [addresses, ...others].flat());
  const ports = [...new Set(links.map(({ port }) => port))];
  return Object.values(networkInterfaces())
    .flatMap((entries) => entries ?? [])
    .filter(({ internal, scopeid }) => !internal && !scopeid)
    .flatMap(({ address }) => ports.map((port) => ({ address, port })))
    .filter((link) => !known.includes(transportAddress(link)));
}

function listen({ address, port }: Link, receive: (bytes: Uint8Array) => void): Socket {
  const socket = createSocket(isIPv6(address) ? "udp6" : "udp4", receive);
  // An address that cannot be bound is no candidate.
  return socket.on("error", () => undefined).bind(port, address);
}
