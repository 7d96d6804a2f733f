// Removes addresses together with their TCP connections. Afterwards the machine could no longer tell their peers, and
// one that only waits, such as a subscriber, would never reconnect.
//
// Sources: sock_diag(7), linux/inet_diag.h.

import type { Steps } from "../../model/steps.ts";
import { tryOrUndefined } from "../best-effort.ts";
import { runInSlices } from "../concurrency.ts";
import { unlessAborted, withDeadline } from "../deadline.ts";
import { errorText, systemCode } from "../errors.ts";
import { expireAddress, type KernelAddress, removeAddresses } from "./addresses.ts";
import { AF_INET, bytesOf, familyOf } from "./ip.ts";
import type { Link } from "./links.ts";
import { attribute, dumpInThread, encodeNumber, exchange, FLAG, message, numberAt, PROTOCOL } from "./netlink.ts";
import { removeLocalRoute } from "./routes.ts";

/** Unlike its successor, this request lists both families in one walk through the kernel's table. */
const TCPDIAG_GETSOCK = 18;
const SOCK_DESTROY = 21;
const IPPROTO_TCP = 6;
/** All but TIME_WAIT, CLOSE and LISTEN. */
const CONNECTED_STATES = 0xfff & ~((1 << 6) | (1 << 7) | (1 << 10));
/** struct inet_diag_sockid. It follows four bytes, in a request and in a reply. */
const ID = { from: 4, to: 52, source: 8, interface: 40 } as const;
const INET_DIAG_REQ_BYTECODE = 1;
const INET_DIAG_BC = { jump: 1, source: 7 } as const;
const ANY_PORT = 0xffff_ffff;
/** The addresses in one filter. Its jumps have 16 bits. */
const MAX_FILTERED = 1_024;
/** The acknowledgements of so many resets fit into a socket's buffer. */
const MAX_RESETS = 64;

/** The address is unreachable meanwhile, so a longer wait would harm more clients than it helps. */
const MAX_RESET_MS = 2_000;
/** Longer than both rounds of resets. */
const EXPIRY_SECONDS = 10;

/**
 * A program for the kernel that accepts the sockets with one of these local addresses, also IPv4-mapped ones. Each
 * operation says how far to jump if it holds, and if not. The end accepts, and four bytes beyond it reject.
 */
function filterOf(addresses: readonly string[]): Buffer {
  const operation = (code: number, yes: number, no: number) =>
    Buffer.concat([Buffer.from([code, yes]), encodeNumber(no, 2)]);

  return addresses.reduce((rest, address) => {
    const bytes = bytesOf(address);
    const condition = [Buffer.from([familyOf(address), 8 * bytes.length, 0, 0]), encodeNumber(ANY_PORT), bytes];
    const length = 12 + bytes.length;
    const accept = rest.length === 0 ? [] : [operation(INET_DIAG_BC.jump, 4, 4 + rest.length)];
    return Buffer.concat([operation(INET_DIAG_BC.source, length, length + 4), ...condition, ...accept, rest]);
  }, Buffer.alloc(0));
}

/** Other interfaces may have the same link-local address. */
function isOnOtherLink(socket: Buffer, { index }: Link): boolean {
  const isLinkLocal =
    socket[0] !== AF_INET && socket[ID.source] === 0xfe && (numberAt(socket, ID.source + 1, 1) & 0xc0) === 0x80;
  return isLinkLocal && numberAt(socket, ID.interface) !== index;
}

function destroy(socket: Buffer): Buffer {
  const header = [Buffer.from([numberAt(socket, 0, 1), IPPROTO_TCP, 0, 0]), encodeNumber(CONNECTED_STATES)];
  return message(SOCK_DESTROY, 0, ...header, socket.subarray(ID.from, ID.to));
}

async function resetAll(link: Link, addresses: readonly string[], signal: AbortSignal): Promise<undefined> {
  for (let first = 0; first < addresses.length; first += MAX_FILTERED) {
    const filter = attribute(INET_DIAG_REQ_BYTECODE, filterOf(addresses.slice(first, first + MAX_FILTERED)));
    const query = message(
      TCPDIAG_GETSOCK,
      FLAG.dump,
      Buffer.alloc(ID.to),
      encodeNumber(CONNECTED_STATES),
      encodeNumber(0),
      filter,
    );

    // The list is completed first, because the kernel would skip entries of a table that shrinks during a dump.
    const batches: Buffer[][] = [];
    for await (const sockets of dumpInThread(PROTOCOL.socketDiagnosis, query, signal)) batches.push(sockets);
    await runInSlices(
      destroyAll(
        batches.flat().filter((socket) => !isOnOtherLink(socket, link)),
        signal,
      ),
    );
  }
}

function* destroyAll(sockets: readonly Buffer[], signal: AbortSignal): Steps<void> {
  for (let first = 0; first < sockets.length; first += MAX_RESETS) {
    signal.throwIfAborted();
    const { endings } = exchange(PROTOCOL.socketDiagnosis, sockets.slice(first, first + MAX_RESETS).map(destroy));
    // A connection may have ended by itself.
    const error = endings.find((ending) => ending !== undefined && !["ENOENT", "ESTALE"].includes(ending.code));
    if (error !== undefined) throw error;
    yield;
  }
}

/** Resolves with the reason if some connections stay open. It does not wait for a thread beyond its time. */
function reset(link: Link, addresses: readonly string[], timeoutMs: number): Promise<string | undefined> {
  const isUnsupported = (error: unknown) => /^(ENOTSUP|EOPNOTSUPP)$/.test(systemCode(error));
  return withDeadline(timeoutMs, (signal) => unlessAborted(resetAll(link, addresses, signal), signal)).catch((error) =>
    isUnsupported(error) ? "The kernel lacks CONFIG_INET_DIAG_DESTROY." : `The reset failed: ${errorText(error)}`,
  );
}

/** Resolves with the reason if some connections stay open. The addresses are removed in any case. */
export async function removeWithConnections(
  link: Link,
  entries: readonly KernelAddress[],
  remainingMs: number,
): Promise<string | undefined> {
  const timeoutMs = Math.ceil(Math.min(MAX_RESET_MS, remainingMs / 10));
  const addresses = entries.map(({ address }) => address);

  // No client must reconnect after its reset. If this process ends halfway, the kernel removes the address, which would
  // otherwise look healthy.
  for (const entry of entries.filter(({ address }) => familyOf(address) === AF_INET))
    tryOrUndefined(() => {
      expireAddress(entry, EXPIRY_SECONDS);
      removeLocalRoute(link, entry.address);
    });
  const problem = await reset(link, addresses, timeoutMs);
  removeAddresses(link, entries);

  // IPv6 needs its local route to find neighbours. But it sends from a removed address, if a route to the peer is left.
  const version6 = addresses.filter((address) => familyOf(address) !== AF_INET);
  return problem ?? (version6.length === 0 ? undefined : await reset(link, version6, timeoutMs));
}
