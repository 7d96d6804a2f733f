// UDP for plugins: a thin layer over a socket, which checks each new destination once and never throws from `send`.

import { createSocket, type Socket, type SocketOptions } from "node:dgram";
import { isIP } from "node:net";
import { AgentError } from "../../../../sdk/errors.ts";
import type { Udp, UdpSocket } from "../../../../sdk/mod.ts";
import { succeeds } from "../../../os/best-effort.ts";
import { systemCode } from "../../../os/errors.ts";
import type { Grants } from "../grants.ts";
import { resolveGranted } from "./names.ts";
import { type MulticastRoute, setUpMulticast } from "./udp-multicast.ts";

/** The most destinations whose grant is cached. Further ones are checked for each datagram. */
const MAX_CACHED_DESTINATIONS = 1_024;
/** The receive buffer, for a burst of large messages while this thread is busy. The system caps it. */
const RECEIVE_BUFFER_BYTES = 4 * 1024 * 1024;
/** The minimum time between two warnings, because an unreachable network fails every datagram. */
const WARN_INTERVAL_MS = 10_000;
/**
 * Of the datagrams to a destination, the first and then every so many report their error. Asking for that result costs
 * as much as the rest of `send`, and a destination that cannot be reached fails them all.
 */
const CHECK_EVERY = 16;

/** `send` does no DNS lookup: names go through `resolve`, which checks the result. */
const noLookup: NonNullable<SocketOptions["lookup"]> = (address, _options, done) => {
  const family = isIP(address);
  done(family === 0 ? new Error(`${address} is not an IP address`) : null, address, family);
};

function bindSocket(socket: Socket, address: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once("error", reject);
    socket.bind({ address, port, exclusive: true }, () => {
      socket.removeListener("error", reject);
      resolve();
    });
  });
}

function bindError(address: string, port: number, cause: unknown): AgentError {
  const code = systemCode(cause);
  const where = `UDP ${address}:${port}`;
  const explanations: Readonly<Record<string, string>> = {
    EADDRINUSE: `${where} is used by another program (EADDRINUSE): stop it (\`ss -ulpn\` shows it), or configure another port.`,
    EADDRNOTAVAIL: `${where}: this machine does not have that address (EADDRNOTAVAIL): correct it, or configure the interface first.`,
    EACCES: `${where} may not be bound by this user (EACCES): choose a port above 1023.`,
  };

  const text = explanations[code] ?? `${where} cannot be bound (${code || String(cause)}).`;
  return new AgentError(code === "EACCES" ? "privileges" : "generic", text, { cause, systemCode: code || undefined });
}

/** `ctx.udp` of one call. `warn` receives socket errors. */
export function grantedUdp(grants: Grants, signal: AbortSignal, warn: (text: string) => void): Required<Udp> {
  /** Addresses of granted names. */
  const resolved = new Set<string>();
  return {
    async resolve(host, port) {
      signal.throwIfAborted();
      const request = { kind: "net", address: host, port, protocol: "udp" } as const;
      await grants.recall?.(request);
      grants.check(request);

      const addresses = (await resolveGranted(host, port, grants, "udp")).map(({ address }) => address);
      signal.throwIfAborted();
      for (const address of addresses) if (resolved.size < MAX_CACHED_DESTINATIONS) resolved.add(`${address} ${port}`);
      return addresses;
    },
    async bind(local, receive) {
      const { address, port } = local;
      const family = isIP(address);
      if (family === 0) throw new AgentError("arguments", `${address} is not an IP address.`);
      grants.check({ kind: "net", address, port, protocol: "udp" });
      for (const group of local.groups ?? [])
        grants.check({ kind: "net", address: group.address, port, protocol: "udp" });

      const socket = createSocket({ type: family === 6 ? "udp6" : "udp4", lookup: noLookup });
      try {
        await bindSocket(socket, address, port);
      } catch (error) {
        socket.close();
        throw bindError(address, port, error);
      }
      if (signal.aborted) {
        // The call ended meanwhile: nobody would close it.
        socket.close();
        signal.throwIfAborted();
      }

      try {
        socket.setRecvBufferSize(RECEIVE_BUFFER_BYTES);
      } catch {
        // Keeps the system's default.
      }

      return openSocket(
        socket,
        { grants, resolved, signal, warn, reach: setUpMulticast(socket, local, warn) },
        receive,
      );
    },
  };
}

interface Destination {
  sent: number;
}

interface SocketParts {
  readonly grants: Grants;
  /** The destinations that `resolve` has found for granted names, as "ADDRESS PORT". They need no further check. */
  readonly resolved: ReadonlySet<string>;
  readonly signal: AbortSignal;
  readonly warn: (text: string) => void;
  /** Translates or drops broadcast and multicast destinations, by the state of the interface. */
  readonly reach: MulticastRoute;
}

/** A plain view of the same bytes. Sandboxed plugins never get a Buffer, whose `slice` does not copy. */
function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function openSocket(
  socket: Socket,
  { grants, resolved, signal, warn, reach }: SocketParts,
  receive: (bytes: Uint8Array, address: string, port: number) => void,
): UdpSocket {
  /** By address, and then by port: a combined key would be built and hashed for each datagram. */
  const granted = new Map<string, Map<number, Destination>>();
  let grantedCount = 0;
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => {
    if (closed === undefined) reach.close();
    closed ??= new Promise((resolve) => socket.close(() => resolve()));
    return closed;
  };

  let warnedAtMs = Number.NEGATIVE_INFINITY;
  const onError = (error: Error): void => {
    if (performance.now() - warnedAtMs < WARN_INTERVAL_MS) return;
    warnedAtMs = performance.now();
    warn(`UDP socket error; datagrams are being lost: ${error.message}`);
  };

  const onSent = (error: Error | null): void => {
    if (error !== null && closed === undefined) onError(error);
  };

  /** Undefined if it is not granted. */
  const destinationOf = (address: string, port: number): Destination | undefined => {
    const known = granted.get(address)?.get(port);
    if (known !== undefined) return known;
    const isResolved = resolved.has(`${address} ${port}`);
    if (!isResolved && !succeeds(() => grants.check({ kind: "net", address, port, protocol: "udp" }))) return undefined;

    const destination = { sent: 0 };
    grantedCount += 1;
    if (grantedCount <= MAX_CACHED_DESTINATIONS)
      granted.set(address, (granted.get(address) ?? new Map()).set(port, destination));
    return destination;
  };

  socket.on("error", onError);
  socket.on("message", (bytes, from) => {
    if (closed === undefined) receive(plainBytes(bytes), from.address, from.port);
  });
  signal.addEventListener("abort", () => void close(), { once: true });

  return {
    port: socket.address().port,
    send(bytes, address, port) {
      const destination = closed === undefined ? destinationOf(address, port) : undefined;
      if (destination === undefined) return;
      const target = reach.target(address);
      if (target === undefined) return;
      socket.send(bytes, port, target, destination.sent++ % CHECK_EVERY === 0 ? onSent : undefined);
    },
    close,
  };
}
