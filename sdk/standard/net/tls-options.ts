// Converts the options of `node:tls` to the `TlsOptions` of `ctx`.

import type { TlsOptions } from "../../mod.ts";
import { unsupported } from "../errors.ts";

type Pem = string | Uint8Array | { readonly pem: string | Uint8Array };

export interface NodeTlsOptions {
  readonly ca?: Pem | readonly Pem[] | null;
  readonly cert?: Pem | readonly Pem[] | null;
  readonly key?: Pem | readonly Pem[] | null;
  readonly passphrase?: string | null;
  readonly pfx?: unknown;
  readonly crl?: unknown;
  readonly servername?: string | null;
  readonly rejectUnauthorized?: boolean;
  readonly ALPNProtocols?: unknown;
  /** From `createSecureContext`. */
  readonly secureContext?: { readonly context: NodeTlsOptions };
}

function pemText(pem: Pem | readonly Pem[]): string {
  if (typeof pem === "string") return pem;
  if (ArrayBuffer.isView(pem)) return new TextDecoder().decode(pem);
  return "pem" in pem ? pemText(pem.pem) : pem.map(pemText).join("\n");
}

/** Throws for an option whose loss would weaken or break the connection. */
export function hostTlsOptions(given: NodeTlsOptions): TlsOptions {
  const { ca, cert, key, passphrase, pfx, crl } = given.secureContext?.context ?? given;
  if (pfx) throw unsupported("The TLS option pfx", "Give cert and key in PEM.");
  if (crl) throw unsupported("The TLS option crl", "Trust only the server's own certificate, with ca.");
  const { servername, rejectUnauthorized, ALPNProtocols: protocols } = given;
  return {
    ...(ca ? { ca: pemText(ca) } : {}),
    ...(cert ? { cert: pemText(cert) } : {}),
    ...(key ? { key: pemText(key) } : {}),
    ...(passphrase ? { passphrase } : {}),
    ...(servername ? { serverName: servername } : {}),
    ...(rejectUnauthorized === false ? { verify: false } : {}),
    ...(Array.isArray(protocols) ? { alpn: protocols.map(String) } : {}),
  };
}
