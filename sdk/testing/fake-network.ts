// In-memory UDP network for the tests of transports.

import type { Udp, UdpLocal } from "../context.ts";
import { AgentError } from "../errors.ts";
import type { Endpoint } from "../streams.ts";

/** An in-memory UDP network. Datagrams arrive whole and in order, in a later microtask. */
export interface FakeNetwork {
  /** `ctx.udp` of a machine that has every address. */
  readonly udp: Udp;
  /**
   * `ctx.udp` of a machine with these addresses (`192.0.2.1:7001`; the port is ignored). Broadcast and multicast reach
   * all machines.
   */
  machine(addresses: readonly string[]): Udp;
  /** Injects a datagram with any source address. */
  forge(bytes: Uint8Array, from: string, to: string): void;
}

type Receive = (bytes: Uint8Array, address: string, port: number) => void;

interface BoundSocket {
  readonly machine: readonly string[];
  readonly local: UdpLocal;
  readonly receive: Receive;
}

const ANY_ADDRESS: readonly string[] = ["0.0.0.0", "::"];
const BROADCAST = "255.255.255.255";

export function splitAddress(endpoint: string): Endpoint {
  const colon = endpoint.lastIndexOf(":");
  return { address: endpoint.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(endpoint.slice(colon + 1)) };
}

function receives({ machine, local }: BoundSocket, to: Endpoint): boolean {
  if (local.port !== to.port) return false;
  if (local.address === to.address || local.groups?.some(({ address }) => address === to.address)) return true;
  return ANY_ADDRESS.includes(local.address) && (to.address === BROADCAST || machine.includes(to.address));
}

/** Creates an in-memory UDP network. */
export function createFakeNetwork(): FakeNetwork {
  const sockets = new Set<BoundSocket>();
  const deliver = (bytes: Uint8Array, from: Endpoint, to: Endpoint): void => {
    const copy = Uint8Array.from(bytes);
    queueMicrotask(() => {
      for (const socket of [...sockets])
        if (receives(socket, to)) socket.receive(Uint8Array.from(copy), from.address, from.port);
    });
  };

  const machine = (addresses: readonly string[]): Udp => {
    const ownAddresses = addresses.map((endpoint) => splitAddress(endpoint).address);
    return {
      async bind(local, receive) {
        const isUsed = [...sockets].some(
          (other) =>
            local.port !== 0 &&
            other.local.port === local.port &&
            other.local.address === local.address &&
            other.machine.join() === ownAddresses.join(),
        );
        if (isUsed)
          throw new AgentError(
            "generic",
            `UDP ${local.address}:${local.port} is used by another program (EADDRINUSE).`,
          );

        const socket: BoundSocket = { machine: ownAddresses, local, receive };
        sockets.add(socket);
        const [first = local.address] = ownAddresses;
        const from = { address: ANY_ADDRESS.includes(local.address) ? first : local.address, port: local.port };
        return {
          port: local.port,
          send: (bytes, address, port) => {
            if (sockets.has(socket)) deliver(bytes, from, { address, port });
          },
          close: async () => void sockets.delete(socket),
        };
      },
    };
  };

  return {
    udp: machine([]),
    machine,
    forge: (bytes, from, to) => deliver(bytes, splitAddress(from), splitAddress(to)),
  };
}
