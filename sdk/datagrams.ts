// UDP request-response client with retransmission, for drivers of binary protocols.

import type { BaseContext, Udp, UdpSocket } from "./context.ts";
import { shortestAddress } from "./standard/net/addresses.ts";

/** A request over UDP, with retransmission. */
export interface UdpRequest<Response> {
  /** Builds the datagram for each attempt, counted from 1: many protocols need a new sequence number. */
  readonly encode: (attempt: number) => Uint8Array;
  /** Parses a datagram. Returns undefined if it is no response to this request. Must never throw. */
  readonly decode: (bytes: Uint8Array) => Response | undefined;
  /** Default 3. */
  readonly tries?: number;
  /** Timeout of the first attempt; attempt N waits N times as long. Default 1,000. */
  readonly timeoutMs?: number;
}

/** A UDP client for one device. */
export interface UdpClient {
  /**
   * Resolves with the response, or undefined after the last attempt. Rejects when the call is aborted. One request at a
   * time.
   */
  request<Response>(request: UdpRequest<Response>): Promise<Response | undefined>;
  /** Sends a datagram without waiting for a response. */
  send(bytes: Uint8Array): void;
  /** Idempotent. The client is also closed when the call ends. */
  close(): Promise<void>;
}

/**
 * The part of `ctx` that `connectUdp` needs. `permissions.net` must allow the peer, `0.0.0.0:0/udp` and `[::]:0/udp`.
 */
export type DatagramContext = Pick<BaseContext<unknown>, "sleep" | "signal"> & { readonly udp: Udp };

const MAX_ADDRESSES = 4;

/** One address of the peer, and the socket that sends to it. */
interface Route {
  readonly address: string;
  readonly socket: UdpSocket;
}

/**
 * Creates a client for an IP address or a host name. A device may respond on only one address of its name, so the first
 * request goes to all of them, and later ones to the address that responded.
 */
export async function connectUdp(
  { udp, sleep, signal }: DatagramContext,
  { address: host, port }: { readonly address: string; readonly port: number },
): Promise<UdpClient> {
  let onDatagram: (bytes: Uint8Array, address: string) => void = () => {};
  const all = await openRoutes(udp, host, port, (bytes, address) => onDatagram(bytes, address));
  let routes = all;
  const send = (bytes: Uint8Array): void => {
    for (const { socket, address } of routes) socket.send(bytes, address, port);
  };

  return {
    async request<Answer>({ encode, decode, tries = 3, timeoutMs = 1_000 }: UdpRequest<Answer>) {
      let response: Answer | undefined;
      const responded = new Promise<void>((resolve) => {
        onDatagram = (bytes, address) => {
          const route = routes.find((candidate) => candidate.address === address);
          if (route === undefined || response !== undefined) return;
          response = decode(bytes);
          if (response === undefined) return;
          routes = [route];
          resolve();
        };
      });

      try {
        for (let attempt = 1; attempt <= tries && response === undefined; attempt += 1) {
          signal.throwIfAborted();
          send(encode(attempt));
          if (response === undefined) await Promise.race([responded, sleep(timeoutMs * attempt)]);
        }
      } finally {
        onDatagram = () => {};
      }
      return response;
    },
    send,
    close: async () => void (await Promise.all(all.map(({ socket }) => socket.close()))),
  };
}

/** Opens a socket per address. Skips addresses of a family that this machine lacks, unless none remains. */
async function openRoutes(
  udp: Udp,
  host: string,
  port: number,
  receive: (bytes: Uint8Array, address: string) => void,
): Promise<readonly Route[]> {
  const isName = !host.includes(":") && !/^[\d.]+$/.test(host);
  const addresses = (isName ? await udp.resolve?.(host, port) : undefined) ?? [host];
  const opened = await Promise.allSettled(
    [...new Set(addresses)].slice(0, MAX_ADDRESSES).map(async (address): Promise<Route> => {
      const local = { address: address.includes(":") ? "::" : "0.0.0.0", port: 0 };
      const socket = await udp.bind(local, (bytes, from, fromPort) => {
        if (fromPort === port && sameAddress(from, address)) receive(bytes, address);
      });
      return { address, socket };
    }),
  );
  const routes = opened.flatMap((attempt) => (attempt.status === "fulfilled" ? [attempt.value] : []));
  const [first] = opened;
  if (routes.length === 0 && first?.status === "rejected") throw first.reason;
  return routes;
}

/**
 * Compares two IP addresses. IPv6 addresses have several spellings, and the zone of a link-local address is ignored.
 */
function sameAddress(first: string, second: string): boolean {
  const plain = (address: string): string => shortestAddress(address.replace(/%.*$/, ""));
  return first === second || plain(first) === plain(second);
}
