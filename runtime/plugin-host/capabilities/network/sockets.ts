// Opens the stream sockets of plugins: TCP to a granted peer, a granted Unix socket, and TLS on top of either.

import { once } from "node:events";
import { connect, type LookupFunction, type NetConnectOpts, type Socket } from "node:net";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { AgentError } from "../../../../sdk/errors.ts";
import type { TcpPeer, TlsOptions } from "../../../../sdk/mod.ts";
import { given } from "../../../kernel/objects.ts";
import { isForeign } from "../../../os/files/resource-files.ts";
import { connectForeign } from "../../../os/files/unix-socket.ts";
import { holdPath, noDirectory, withHeldPath, withPinnedFile } from "../files/paths.ts";
import type { Grants, PathGrants } from "../grants.ts";
import { resolveGranted } from "./names.ts";
import { isReservedSocket } from "./reserved-sockets.ts";
import { legacyFailure, pinFailure, serverNameIndication, tlsConnection } from "./tls.ts";

/** Waits for an event of a new socket, and destroys the socket if that fails. */
async function established(socket: Socket, event: string, signal: AbortSignal): Promise<void> {
  // Later errors are seen by the next read or write.
  socket.on("error", () => undefined);
  try {
    await once(socket, event, { signal });
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function dial(target: NetConnectOpts, signal: AbortSignal): Promise<Socket> {
  signal.throwIfAborted();
  const socket = connect({ ...target, allowHalfOpen: true });
  await established(socket, "connect", signal);
  return socket;
}

/**
 * Connects to a host that is granted as it is written, trying its addresses in turn. Rejects with the system's error,
 * or a denial.
 */
export async function dialTcp(
  grants: Grants,
  { host, port, localAddress, family }: TcpPeer,
  signal: AbortSignal,
): Promise<Socket> {
  const found = await resolveGranted(host, port, grants);

  let failure: unknown;
  for (const { address } of found.filter((one) => one.family === (family ?? one.family))) {
    try {
      return await dial({ host: address, port, noDelay: true, ...given({ localAddress }) }, signal);
    } catch (error) {
      failure ??= error;
    }
  }
  throw failure ?? new AgentError("generic", `The name ${host} has no address.`, { systemCode: "ENOTFOUND" });
}

/** Like `dialTcp`, but goes on to the next address if one is slow to answer. */
export function dialAnyAddress(grants: Grants, host: string, port: number, signal: AbortSignal): Promise<Socket> {
  const lookup: LookupFunction = (name, _, done) => {
    resolveGranted(name, port, grants).then(
      (found) => done(null, [...found]),
      (error: Error) => done(error, ""),
    );
  };
  return dial({ host: host.replace(/^\[|\]$/g, ""), port, noDelay: true, autoSelectFamily: true, lookup }, signal);
}

/** Checks the path, and connects to the very socket that was checked. Rejects with the system's error, or a denial. */
export async function dialUnix(grants: PathGrants, path: string, signal: AbortSignal): Promise<Socket> {
  // `true`: the socket may be a link that the permission names, such as one below /var/run.
  const held = (await holdPath(grants, { kind: "unix", path }, true)) ?? noDirectory("connect to", path);
  return await withHeldPath(held, () =>
    withPinnedFile(held, async (name, status) => {
      if (await isReservedSocket(status))
        throw new AgentError(
          "privileges",
          `${path} is the control socket of a node. No permission opens it to a plugin.`,
          { denied: true },
        );
      // A socket on a file system that may hang is connected outside this thread (os/files/unix-socket.ts).
      return await (isForeign(name) ? connectForeign(name, signal) : dial({ path: name }, signal));
    }),
  );
}

/**
 * The client's TLS handshake on an open socket, which is destroyed if it fails. `host`: what the certificate must name.
 * `shown`: the peer, for messages.
 */
export async function handshake(
  grants: Grants,
  plain: Socket,
  host: string,
  tls: TlsOptions,
  signal: AbortSignal,
  shown = host,
): Promise<TLSSocket> {
  try {
    const bare = host.replace(/^\[|\]$/g, "");
    const socket = connectTls({
      socket: plain,
      host: bare,
      ...tlsConnection(grants, tls),
      ...given({ servername: serverNameIndication(tls.serverName ?? bare), ALPNProtocols: tls.alpn && [...tls.alpn] }),
    });
    socket.once("close", () => plain.destroy());
    await established(socket, "secureConnect", signal);

    const failure = pinFailure(socket, tls, shown);
    if (failure === undefined) return socket;
    socket.destroy();
    throw failure;
  } catch (error) {
    plain.destroy();
    throw legacyFailure(shown, error, tls) ?? error;
  }
}
