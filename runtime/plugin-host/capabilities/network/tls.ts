// A plugin's TLS options, for Node's TLS client.

import { isIP } from "node:net";
import { type ConnectionOptions, checkServerIdentity, type TLSSocket } from "node:tls";
import { AgentError, type TlsOptions, type TlsSession } from "../../../../sdk/mod.ts";
import { given } from "../../../kernel/objects.ts";

type AuthOptions = Pick<
  ConnectionOptions,
  "ca" | "cert" | "key" | "passphrase" | "rejectUnauthorized" | "checkServerIdentity"
>;

/** Authentication options. A pinned certificate is accepted whoever signed it. */
export function tlsConnection({
  ca,
  cert,
  key,
  passphrase,
  pinSha256,
  verify,
  serverName,
}: TlsOptions = {}): AuthOptions {
  const auth: AuthOptions = given({ ca, cert, key, passphrase });
  if (pinSha256 !== undefined || verify === false) auth.rejectUnauthorized = false;
  if (serverName !== undefined) auth.checkServerIdentity = (_, shown) => checkServerIdentity(serverName, shown);
  return auth;
}

/** SNI carries names only, no addresses. */
export function serverNameIndication(host: string | undefined): string | undefined {
  return host === undefined || isIP(host) !== 0 ? undefined : host;
}

/** Hexadecimal, without colons: `AB:CD` and `abcd` are the same fingerprint. */
function fingerprint(written: string): string {
  return written.replace(/[^0-9a-f]/gi, "").toLowerCase();
}

/** The error for a pinned server with another certificate; undefined if it has the right one. */
export function pinFailure(socket: TLSSocket, tls: TlsOptions | undefined, peer: string): AgentError | undefined {
  if (tls?.pinSha256 === undefined) return undefined;
  const shown = socket.getPeerCertificate().fingerprint256 ?? "";
  if (shown !== "" && fingerprint(shown) === fingerprint(tls.pinSha256)) return undefined;
  return new AgentError(
    "generic",
    `${peer} shows a certificate with SHA-256 ${shown === "" ? "nothing" : shown}, which is not the one that was given.`,
    { systemCode: "ERR_TLS_CERT_PIN_MISMATCH" },
  );
}

/** The socket must have passed `pinFailure`. */
export function tlsSession(socket: TLSSocket, tls: TlsOptions): TlsSession {
  return {
    protocol: socket.getProtocol() ?? "",
    authorized: socket.authorized || tls.pinSha256 !== undefined,
    ...given({ alpn: socket.alpnProtocol || undefined, certificate: socket.getPeerX509Certificate()?.toString() }),
  };
}
