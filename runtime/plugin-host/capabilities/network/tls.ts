// A plugin's TLS options, for Node's TLS client, and the result of its handshake.

import { constants, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import {
  type ConnectionOptions,
  checkServerIdentity,
  DEFAULT_CIPHERS,
  type DetailedPeerCertificate,
  type TLSSocket,
} from "node:tls";
import { AgentError } from "../../../../sdk/errors.ts";
import { allowedBy, tlsRequests } from "../../../../sdk/grants/requests.ts";
import type { TlsHandshake, TlsOptions, TlsSession } from "../../../../sdk/mod.ts";
import { given } from "../../../kernel/objects.ts";
import { errorText, systemCode } from "../../../os/errors.ts";
import type { Grants } from "../grants.ts";
import { TrustStore } from "./trust-store.ts";

/** The TLS options of a connection without its socket options. */
type HandshakeOptions = Omit<ConnectionOptions, "host" | "port" | "path" | "timeout" | "lookup" | "socket">;

/** What `legacy` stands for. Level 0 admits SHA-1 signatures, which TLS before 1.2 needs, and small keys. */
const LEGACY: TlsOptions = {
  minVersion: "TLSv1",
  ciphers: `${DEFAULT_CIPHERS}:@SECLEVEL=0`,
  minDHSize: 512,
  unsafeRenegotiation: true,
};
const UNSAFE_RENEGOTIATION =
  constants.SSL_OP_LEGACY_SERVER_CONNECT | constants.SSL_OP_ALLOW_UNSAFE_LEGACY_RENEGOTIATION;

const trustStore = new TrustStore();

/**
 * Translates a plugin's TLS options for Node.js. Every TLS connection passes here, so this checks the permission
 * `legacyTls`. A pinned certificate is accepted whoever signed it, and `ca` replaces the default authorities.
 */
export function tlsConnection(grants: Grants, asked: TlsOptions = {}): HandshakeOptions {
  for (const request of tlsRequests(asked)) grants.check(request);

  const tls = asked.legacy === true ? { ...LEGACY, ...asked } : asked;
  const { ca, cert, key, passphrase, minVersion, maxVersion, ciphers, ecdhCurve, sigalgs, minDHSize, serverName } = tls;
  const options: HandshakeOptions = {
    ...given({ ca, cert, key, passphrase }),
    ...given({ minVersion, maxVersion, ciphers, ecdhCurve, sigalgs, minDHSize }),
  };
  if (tls.unsafeRenegotiation === true) options.secureOptions = UNSAFE_RENEGOTIATION;
  if (!ca && tls.pinSha256 === undefined) options.secureContext = trustStore.contextFor(options);

  if (tls.pinSha256 !== undefined || tls.verify === false) options.rejectUnauthorized = false;
  else if (ca && !ca.includes("-----BEGIN "))
    throw new AgentError(
      "generic",
      "`ca` is not a certificate in PEM. For a file, set the parameter to secret:file:PATH.",
    );
  if (serverName !== undefined) options.checkServerIdentity = (_, shown) => checkServerIdentity(serverName, shown);
  if (tls.verifyName === false) options.checkServerIdentity = () => undefined;
  return options;
}

/** OpenSSL's codes for a server that shares no TLS version with the client. */
const NO_COMMON_VERSION = /^ERR_SSL_(UNSUPPORTED_PROTOCOL|TLSV1_ALERT_PROTOCOL_VERSION)$/;
const WEAK_SERVER = /UNSAFE_LEGACY_RENEGOTIATION|KEY_TOO_SMALL|DH_PARAM_SIZE|LEGACY_SIGALG|WRONG_SIGNATURE_TYPE/;

/** The error for a server that only legacy TLS can reach; undefined for any other failure of a handshake. */
export function legacyFailure(peer: string, error: unknown, tls: TlsOptions = {}): AgentError | undefined {
  // With such options, the plugin itself has set the limits.
  if (tls.legacy === true || tls.minVersion === "TLSv1.3" || tls.maxVersion !== undefined) return undefined;

  const code = systemCode(error);
  const isOld = NO_COMMON_VERSION.test(code);
  // Node.js has no code for a certificate with a small key or an old signature.
  if (!isOld && !WEAK_SERVER.test(code) && !/ too weak$/.test(errorText(error))) return undefined;

  const what = isOld
    ? "does not offer TLS 1.2 or later, and older versions are refused"
    : "uses TLS with a small key, an old signature or unsafe renegotiation, which is refused";
  const remedy = `For such a device, give the TLS option legacy: true. ${allowedBy({ kind: "legacyTls" })}`;
  return new AgentError("generic", `${peer} ${what} (${code}). ${remedy}`, { cause: error, systemCode: code });
}

/** SNI carries names only, no addresses. */
export function serverNameIndication(host: string | undefined): string | undefined {
  return host === undefined || isIP(host) !== 0 ? undefined : host;
}

/** Normalizes a fingerprint to lowercase hexadecimal digits, so that `AB:CD` and `abcd` are equal. */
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
    `${peer} presents a certificate with SHA-256 ${shown === "" ? "nothing" : shown}, which does not match the pinned fingerprint.`,
    { systemCode: "ERR_TLS_CERT_PIN_MISMATCH" },
  );
}

function describeCertificate({ issuerCertificate: _, raw, pubkey, ...fields }: Partial<DetailedPeerCertificate>) {
  return { ...fields, ...given({ raw: raw?.toString("base64"), pubkey: pubkey?.toString("base64") }) };
}

function handshakeOf(socket: TLSSocket, leaf: DetailedPeerCertificate): TlsHandshake {
  const chain = new Set<DetailedPeerCertificate>();
  let next: DetailedPeerCertificate | undefined = leaf;
  for (; next?.raw !== undefined && !chain.has(next); next = next.issuerCertificate) chain.add(next);

  const own: Partial<DetailedPeerCertificate> = socket.getCertificate() ?? {};
  return {
    cipher: socket.getCipher(),
    chain: [...chain].map(describeCertificate),
    isChainComplete: next !== undefined && chain.has(next),
    ...given({
      authorizationError: socket.authorized ? undefined : String(socket.authorizationError),
      ephemeralKey: socket.getEphemeralKeyInfo() ?? undefined,
      finished: socket.getFinished()?.toString("base64"),
      peerFinished: socket.getPeerFinished()?.toString("base64"),
      ownCertificate: own.raw && describeCertificate(own),
    }),
  };
}

/** Describes an established session for the plugin. The socket must have passed `pinFailure`. */
export function tlsSession(socket: TLSSocket, tls: TlsOptions): TlsSession {
  const leaf = socket.getPeerCertificate(true);
  return {
    protocol: socket.getProtocol() ?? "",
    authorized: socket.authorized || tls.pinSha256 !== undefined,
    ...given({ alpn: socket.alpnProtocol || undefined, certificate: leaf.raw && `${new X509Certificate(leaf.raw)}` }),
    handshake: handshakeOf(socket, leaf),
  };
}
