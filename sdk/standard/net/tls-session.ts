// The members of a `TLSSocket` that describe its handshake. The socket of an HTTPS request has them too.

import { Buffer } from "node:buffer";
import { X509Certificate } from "node:crypto";
import type { TlsHandshake, TlsSession } from "../../mod.ts";
import { unavailable } from "../errors.ts";

type Certificate = Record<string, unknown>;

const fromBase64 = (text: unknown): Buffer => Buffer.from(String(text), "base64");

function withBytes({ raw, pubkey, ...fields }: Readonly<Certificate>): Certificate {
  return { ...fields, raw: fromBase64(raw), ...(pubkey === undefined ? {} : { pubkey: fromBase64(pubkey) }) };
}

/** Each certificate refers to its issuer, and a self-signed one to itself. */
function linkedChain({ chain, isChainComplete }: TlsHandshake): Certificate {
  const certificates = chain.map(withBytes);
  for (const [at, certificate] of certificates.entries()) {
    const issuer = certificates[at + 1] ?? (isChainComplete ? certificate : undefined);
    if (issuer !== undefined) certificate["issuerCertificate"] = issuer;
  }
  return certificates[0] ?? {};
}

const NOT_EXPORTED = "The node keeps the keys of a session.";

/** `session` is undefined until the handshake is done. */
export function sessionMembers(session: TlsSession | undefined) {
  const x509 = (): X509Certificate | undefined =>
    session?.certificate === undefined ? undefined : new X509Certificate(session.certificate);
  const handshake = session?.handshake;
  const bytes = (text: string | undefined): Buffer | undefined => (text === undefined ? undefined : fromBase64(text));
  const isRefused = session !== undefined && !session.authorized;

  return {
    encrypted: true,
    authorized: session?.authorized ?? false,
    authorizationError: isRefused ? (session.handshake.authorizationError ?? "UNSPECIFIED") : null,
    alpnProtocol: session === undefined ? null : (session.alpn ?? false),
    getProtocol: () => session?.protocol ?? null,
    getCipher: () => handshake?.cipher,
    getEphemeralKeyInfo: () => handshake?.ephemeralKey ?? {},
    getFinished: () => bytes(handshake?.finished),
    getPeerFinished: () => bytes(handshake?.peerFinished),
    getPeerX509Certificate: x509,
    getPeerCertificate(isDetailed = false): object {
      const [leaf] = handshake?.chain ?? [];
      if (handshake === undefined || leaf === undefined) return x509()?.toLegacyObject() ?? {};
      return isDetailed ? linkedChain(handshake) : withBytes(leaf);
    },
    getCertificate(): object {
      const certificate = handshake?.ownCertificate;
      return certificate === undefined ? {} : withBytes(certificate);
    },
    getX509Certificate(): X509Certificate | undefined {
      const certificate = handshake?.ownCertificate;
      return certificate === undefined ? undefined : new X509Certificate(fromBase64(certificate["raw"]));
    },
    isSessionReused: () => false,
    getSession: unavailable("getSession of a TLS socket", NOT_EXPORTED),
    getTLSTicket: unavailable("getTLSTicket of a TLS socket", NOT_EXPORTED),
    exportKeyingMaterial: unavailable("exportKeyingMaterial of a TLS socket", NOT_EXPORTED),
    renegotiate: unavailable("renegotiate of a TLS socket", "Open a new connection."),
  };
}
