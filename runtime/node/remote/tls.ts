// Opens the connection between a member and a remote node: TLS 1.3 with the node's key as the pre-shared key, and an
// ephemeral key exchange. There are no certificates, so a handshake succeeds only if both ends have the key.

import { constants, createHash } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type SecureContextOptions, type TLSSocket } from "node:tls";
import { withDeadline } from "../../os/deadline.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import { ConnectionLimit } from "../../os/http/connections.ts";
import type { RemoteEndpoint } from "../../services/remote/contract.ts";

/** Names the version of the frames and messages. */
export const PROTOCOL = "systole-remote/1";

/** Covers three lost SYNs. The owner gives up earlier if its operation has less time. */
const HANDSHAKE_TIMEOUT_MS = 10_000;
/** One for each member of the largest cluster. */
export const MAX_CONNECTIONS = 64;
/**
 * TCP keepalive, which ends the connections of members that are gone. Pings watch the connection of the node's owner.
 */
const KEEPALIVE_MS = 30_000;

const CONTEXT: SecureContextOptions = {
  minVersion: "TLSv1.3",
  // An external pre-shared key is bound to SHA-256.
  ciphers: "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256",
  // A ticket would outlive its key.
  secureOptions: constants.SSL_OP_NO_TICKET,
};

export const OTHER_KEY = "the daemon has another key";
const OTHER_SERVER =
  "the server is not the Systole daemon of this node. If it is pacemaker-remoted, replace it with systole-remote; otherwise compare the node and cluster in its configuration";

/** The reason to show for a failed connection, by the code of the error. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^ECONNREFUSED$/, "connection refused"],
  [/^(ENOTFOUND|EAI_AGAIN)$/, "the name of the server cannot be resolved"],
  [/^E(HOST|NET)UNREACH$/, "the server is unreachable"],
  [/ALERT_(DECRYPT_ERROR|ILLEGAL_PARAMETER)$/, OTHER_KEY],
  [/ALERT_NO_APPLICATION_PROTOCOL$/, "the daemon's release is not compatible"],
  [/^(ERR_SSL_|ECONNRESET$)/, OTHER_SERVER],
];

/** The name of the pre-shared key. It is a hash, because TLS sends it in the clear and limits its length. */
export function pskIdentity(cluster: string, node: string): string {
  return createHash("sha256").update(`${cluster}\0${node}`).digest("hex");
}

/** Resolves with the authenticated socket, or with the reason as a clause for the operator. */
export async function dial(
  { node, server, port }: RemoteEndpoint,
  credentials: { readonly cluster: string; readonly key: Uint8Array },
  cancelled: AbortSignal,
): Promise<TLSSocket | string> {
  let socket: TLSSocket | undefined;
  try {
    socket = connect({
      ...CONTEXT,
      host: server,
      port,
      ALPNProtocols: [PROTOCOL],
      pskCallback: () => ({ psk: credentials.key, identity: pskIdentity(credentials.cluster, node) }),
      // No certificate is accepted, whoever has signed it: see below.
      ca: [],
      rejectUnauthorized: false,
    });
    const dialled = socket;
    await withDeadline(HANDSHAKE_TIMEOUT_MS, (signal) => once(dialled, "secureConnect", { signal }), cancelled);
    // TLS 1.3 treats a handshake with a pre-shared key as a resumption, and no other session was offered.
    if (socket.isSessionReused() && socket.alpnProtocol === PROTOCOL) return socket.setNoDelay();

    socket.destroy();
    return OTHER_SERVER;
  } catch (error) {
    socket?.on("error", () => undefined).destroy();
    if (systemCode(error) === "ABORT_ERR") return `no response within ${HANDSHAKE_TIMEOUT_MS / 1_000} s`;
    return REASONS.find(([code]) => code.test(systemCode(error)))?.[1] ?? errorText(error);
  }
}

export interface ListenOptions {
  readonly cluster: string;
  readonly node: string;
  readonly listen: { readonly address?: string; readonly port: number };
  /** Called for each handshake, so that a new key needs no restart. */
  readonly readKey: () => Uint8Array | undefined;
  readonly onLink: (socket: TLSSocket) => void;
  readonly onRefusal: (address: string, reason: string) => void;
}

/** Resolves with a function that stops accepting connections. Rejects with the error of `listen`. */
export async function acceptLinks(options: ListenOptions): Promise<() => void> {
  const identity = pskIdentity(options.cluster, options.node);
  const keyed = new WeakSet<TLSSocket>();
  const connections = new ConnectionLimit(MAX_CONNECTIONS);
  const server = createServer({
    ...CONTEXT,
    ALPNProtocols: [PROTOCOL],
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    pskCallback: (socket, offered) => {
      const key = offered === identity ? options.readKey() : undefined;
      if (key !== undefined) keyed.add(socket);
      return key ?? null;
    },
  });

  server.on("connection", (socket) => {
    const peer = { remoteAddress: socket.remoteAddress, remotePort: socket.remotePort };
    connections.add(peer, () => socket.destroy());
    socket.setNoDelay().setKeepAlive(true, KEEPALIVE_MS);
    socket.once("close", () => connections.remove(peer));
  });
  server.on("tlsClientError", (error, socket) => {
    const reason = keyed.has(socket) ? "it does not have this node's key" : "it does not ask for this node";
    // Port scans and health checks close the connection without a word.
    if (systemCode(error) !== "ECONNRESET") options.onRefusal(socket.remoteAddress ?? "a client", reason);
    socket.destroy();
  });
  server.on("secureConnection", (socket) => {
    if (!keyed.has(socket) || socket.alpnProtocol !== PROTOCOL) socket.destroy();
    else {
      connections.markAuthenticated(socket);
      options.onLink(socket);
    }
  });

  await once(server.listen(options.listen.port, options.listen.address), "listening");
  // For example, no file descriptor is left. The member dials again.
  server.on("error", (error) => options.onRefusal("a client", errorText(error)));
  return () => void server.close();
}
