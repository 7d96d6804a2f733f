// Converts the options of `node:tls` to the `TlsOptions` of `ctx`.

import type { CommonConnectionOptions, ConnectionOptions, SecureContextOptions } from "node:tls";
import type { TlsOptions, TlsVersion } from "../../mod.ts";
import { systemError, unsupported } from "../errors.ts";
import { checkOptions, type OptionTable, refused } from "../options.ts";
import { legacyOptions } from "./legacy-tls.ts";

type Pem = string | Uint8Array | { readonly pem: string | Uint8Array; readonly passphrase?: string };

export interface NodeTlsOptions {
  readonly ca?: Pem | readonly Pem[] | null;
  readonly cert?: Pem | readonly Pem[] | null;
  readonly key?: Pem | readonly Pem[] | null;
  readonly passphrase?: string | null;
  readonly minVersion?: string | null;
  readonly maxVersion?: string | null;
  readonly secureProtocol?: string | null;
  readonly secureOptions?: number | null;
  readonly ciphers?: string | null;
  readonly ecdhCurve?: string | null;
  readonly sigalgs?: string | null;
  readonly minDHSize?: number | null;
  readonly servername?: string | null;
  readonly rejectUnauthorized?: boolean;
  readonly ALPNProtocols?: readonly (string | Uint8Array)[] | Uint8Array | null;
  /** From `createSecureContext`. */
  readonly secureContext?: { readonly context: NodeTlsOptions };
}

const USE_PEM = "Give cert and key in PEM.";
const isUnset = (value: unknown): boolean => !value;
const isSingle = (value: unknown): boolean => !Array.isArray(value) || value.length <= 1;

/** The options of a secure context. The `harmless` ones are for servers: a client in Node.js ignores them too. */
const CONTEXT_OPTIONS: OptionTable<SecureContextOptions> = {
  ALPNCallback: "harmless",
  allowPartialTrustChain: refused("Give the root certificate in ca.", [false]),
  ca: "supported",
  cert: "supported",
  ciphers: "supported",
  clientCertEngine: refused(USE_PEM),
  crl: refused("Trust only the server's own certificate, with ca.", isUnset),
  dhparam: "harmless",
  ecdhCurve: "supported",
  honorCipherOrder: "harmless",
  key: refused("Give one key, and its certificate.", isSingle),
  maxVersion: "supported",
  minVersion: "supported",
  passphrase: "supported",
  pfx: refused(USE_PEM, isUnset),
  privateKeyEngine: refused(USE_PEM),
  privateKeyIdentifier: refused(USE_PEM),
  secureOptions: "supported",
  secureProtocol: "supported",
  sessionIdContext: "harmless",
  sessionTimeout: "harmless",
  sigalgs: "supported",
  ticketKeys: "harmless",
};

type HandshakeOptions = CommonConnectionOptions &
  Pick<ConnectionOptions, "servername" | "session" | "minDHSize" | "pskCallback"> & { readonly requestOCSP?: boolean };

const HANDSHAKE_OPTIONS: OptionTable<HandshakeOptions> = {
  ALPNProtocols: "supported",
  enableTrace: refused("Trace the call with systole agent run.", [false]),
  minDHSize: "supported",
  pskCallback: refused("Authenticate with a certificate."),
  rejectUnauthorized: "supported",
  requestCert: "harmless",
  requestOCSP: refused("Trust only the server's own certificate, with ca.", [false]),
  secureContext: "supported",
  servername: "supported",
  session: refused("Each connection has a new session."),
  SNICallback: "harmless",
};

const VERSIONS: readonly TlsVersion[] = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];

/** Bits of `secureOptions`: SSL_OP_LEGACY_SERVER_CONNECT and SSL_OP_ALLOW_UNSAFE_LEGACY_RENEGOTIATION. */
const UNSAFE_RENEGOTIATION = 0x4 | 0x4_0000;
/** SSL_OP_NO_COMPRESSION and SSL_OP_NO_SSLv3, which always hold. */
const ALWAYS_SET = 0x2_0000 | 0x200_0000;
/** SSL_OP_NO_TLSv1 and SSL_OP_NO_TLSv1_1, which hold by default. */
const NO_OLD_VERSIONS = 0x400_0000 | 0x1000_0000;

const decode = (bytes: string | Uint8Array): string =>
  typeof bytes === "string" ? bytes : new TextDecoder().decode(bytes);

function pemText(pem: Pem | readonly Pem[]): string {
  if (typeof pem === "string" || ArrayBuffer.isView(pem)) return decode(pem);
  return "pem" in pem ? decode(pem.pem) : pem.map(pemText).join("\n");
}

function credentials({ ca, cert, key, passphrase }: NodeTlsOptions): TlsOptions {
  const [first] = [key].flat();
  const secret = (first instanceof Object && "pem" in first && first.passphrase) || passphrase;
  return {
    ...(ca ? { ca: pemText(ca) } : {}),
    ...(cert ? { cert: pemText(cert) } : {}),
    ...(key ? { key: pemText(key) } : {}),
    ...(secret ? { passphrase: secret } : {}),
  };
}

function versionOf(written: string): TlsVersion {
  const version = VERSIONS.find((known) => known === written);
  if (version !== undefined) return version;
  throw systemError("ERR_TLS_INVALID_PROTOCOL_VERSION", `${written} is not a TLS version. Use ${VERSIONS.join(", ")}.`);
}

function versions({ minVersion, maxVersion, secureProtocol }: NodeTlsOptions): TlsOptions {
  const [, method] = /^(TLSv1(?:_[12])?)_(?:client_)?method$/.exec(secureProtocol ?? "") ?? [];
  if (secureProtocol && method === undefined)
    throw unsupported(`The TLS option secureProtocol: "${secureProtocol}"`, "Use minVersion and maxVersion.");
  if (method !== undefined && (minVersion || maxVersion))
    throw systemError("ERR_TLS_PROTOCOL_VERSION_CONFLICT", "Give either secureProtocol, or minVersion and maxVersion.");

  const only = method?.replace("_", ".");
  const min = only ?? minVersion;
  const max = only ?? maxVersion;
  return { ...(min ? { minVersion: versionOf(min) } : {}), ...(max ? { maxVersion: versionOf(max) } : {}) };
}

function algorithms(options: NodeTlsOptions): TlsOptions {
  const { ciphers, ecdhCurve, sigalgs } = options;
  const range = versions(options);
  const bits = options.secureOptions ?? 0;
  // The bits that can be honoured. Those that forbid old versions can be, unless `range` asks for such a version.
  const known = UNSAFE_RENEGOTIATION | ALWAYS_SET | (legacyOptions(range).length === 0 ? NO_OLD_VERSIONS : 0);
  if ((bits & ~known) !== 0)
    throw unsupported("This value of the TLS option secureOptions", "Use minVersion, maxVersion and ciphers.");

  return {
    ...range,
    ...(ciphers ? { ciphers } : {}),
    ...(ecdhCurve ? { ecdhCurve } : {}),
    ...(sigalgs ? { sigalgs } : {}),
    ...((bits & UNSAFE_RENEGOTIATION) === 0 ? {} : { unsafeRenegotiation: true }),
  };
}

/** Bytes are in the wire format: each name follows its length. */
function protocolNames(protocols: NonNullable<NodeTlsOptions["ALPNProtocols"]>): string[] {
  if (!ArrayBuffer.isView(protocols)) return protocols.map(decode);

  const names: string[] = [];
  for (let at = 0; at < protocols.length; at += 1 + (protocols[at] ?? 0))
    names.push(decode(protocols.subarray(at + 1, at + 1 + (protocols[at] ?? 0))));
  return names;
}

export function hostTlsOptions(given: NodeTlsOptions): TlsOptions {
  const context = given.secureContext?.context ?? given;
  checkOptions("a TLS connection", CONTEXT_OPTIONS, context);
  checkOptions("a TLS connection", HANDSHAKE_OPTIONS, given);

  const { servername, rejectUnauthorized, ALPNProtocols: protocols, minDHSize } = given;
  return {
    ...credentials(context),
    ...algorithms(context),
    ...(minDHSize ? { minDHSize } : {}),
    ...(servername ? { serverName: servername } : {}),
    ...(rejectUnauthorized === false ? { verify: false } : {}),
    ...(protocols ? { alpn: protocolNames(protocols) } : {}),
  };
}
