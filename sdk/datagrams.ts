// A conversation with one device over UDP: what is asked is answered, or asked again. For drivers of binary protocols, which say only
// how a question looks and which datagram answers it.

import type { BaseContext, Udp, UdpSocket } from "./context.ts";

/** What is asked. */
export interface DatagramQuestion<Answer> {
  /** The datagram; built again for each attempt, counted from 1, since many protocols need a new sequence number. */
  readonly ask: (attempt: number) => Uint8Array;
  /** What a datagram says, or undefined when it answers something else. Must not throw, whatever comes. */
  readonly read: (bytes: Uint8Array) => Answer | undefined;
  /** Default 3. */
  readonly tries?: number;
  /** For the first answer; the second try waits twice as long, and so on. Default 1,000. */
  readonly timeoutMs?: number;
}

/** The other end. */
export interface DatagramPeer {
  /** The answer; undefined when none came. Rejects when the call is over. One question at a time. */
  ask<Answer>(question: DatagramQuestion<Answer>): Promise<Answer | undefined>;
  /** Says something that has no answer, or whose answer does not matter. */
  tell(bytes: Uint8Array): void;
  /** May be called twice. The end of the call closes it as well. */
  close(): Promise<void>;
}

/** What it takes of `ctx`: `permissions.net` with the peer, `0.0.0.0:0/udp` and `[::]:0/udp`. */
export type DatagramContext = Pick<BaseContext<unknown>, "sleep" | "signal"> & { readonly udp: Udp };

/** Of a host name with more addresses, so many are tried. */
const MAX_ADDRESSES = 4;

/** One address of the device, and the socket that reaches it. */
interface Route {
  readonly address: string;
  readonly socket: UdpSocket;
}

/**
 * Begins a conversation. `address` is an IP address or a host name. A device may answer on only one address of its name, so the first question goes
 * to all of them, and the conversation goes on with the one that answers.
 */
export async function connectUdp(
  { udp, sleep, signal }: DatagramContext,
  { address: host, port }: { readonly address: string; readonly port: number },
): Promise<DatagramPeer> {
  let hear: (bytes: Uint8Array, address: string) => void = () => {};
  const all = await openRoutes(udp, host, port, (bytes, address) => hear(bytes, address));
  let routes = all;
  const send = (bytes: Uint8Array): void => {
    for (const { socket, address } of routes) socket.send(bytes, address, port);
  };
  return {
    async ask<Answer>({ ask, read, tries = 3, timeoutMs = 1_000 }: DatagramQuestion<Answer>) {
      let answer: Answer | undefined;
      const answered = new Promise<void>((resolve) => {
        hear = (bytes, address) => {
          const route = routes.find((one) => one.address === address);
          if (route === undefined || answer !== undefined) return;
          answer = read(bytes);
          if (answer === undefined) return;
          routes = [route];
          resolve();
        };
      });
      try {
        for (let attempt = 1; attempt <= tries && answer === undefined; attempt += 1) {
          signal.throwIfAborted();
          send(ask(attempt));
          if (answer === undefined) await Promise.race([answered, sleep(timeoutMs * attempt)]);
        }
      } finally {
        hear = () => {};
      }
      return answer;
    },
    tell: send,
    close: async () => void (await Promise.all(all.map(({ socket }) => socket.close()))),
  };
}

/** A socket for each address of the host. An address is left out if this machine lacks its family, unless none is left. */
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
  const routes = opened.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  const [first] = opened;
  if (routes.length === 0 && first?.status === "rejected") throw first.reason;
  return routes;
}

/** An IPv6 address can be written in several ways, and one that is only valid on a link comes with its name. */
function sameAddress(one: string, other: string): boolean {
  if (one === other) return true;
  const plain = (address: string): string => {
    const bare = address.replace(/%.*$/, "");
    return bare.includes(":") ? new URL(`http://[${bare}]/`).hostname : bare;
  };
  try {
    return plain(one) === plain(other);
  } catch {
    return false;
  }
}
