// Decides which TLS options are weaker than the defaults, and so need the permission `legacyTls`. Shared by the node,
// the kit and `node:tls`.

import type { TlsOptions } from "../../mod.ts";

const OLD_VERSIONS: readonly unknown[] = ["TLSv1", "TLSv1.1"];
const DEFAULT_MIN_DH_BITS = 1_024;

/**
 * Whether a cipher list enables a weak cipher, or sets OpenSSL's security level below 2. That level is what excludes
 * old signatures, small keys, and ciphers without encryption or authentication.
 */
function hasWeakCipher(list: string): boolean {
  const enabled = list.split(/[:,; ]/).filter((entry) => !/^[!-]/.test(entry));
  return /SECLEVEL(?!=[2-5])/i.test(list) || enabled.some((entry) => /DES|RC4|NULL|EXP/i.test(entry));
}

/** The names of the options that ask for legacy TLS. */
export function legacyOptions(tls: TlsOptions): string[] {
  const isLegacy = {
    legacy: tls.legacy === true,
    minVersion: OLD_VERSIONS.includes(tls.minVersion),
    maxVersion: OLD_VERSIONS.includes(tls.maxVersion),
    ciphers: hasWeakCipher(tls.ciphers ?? ""),
    minDHSize: (tls.minDHSize ?? DEFAULT_MIN_DH_BITS) < DEFAULT_MIN_DH_BITS,
    unsafeRenegotiation: tls.unsafeRenegotiation === true,
  };
  return Object.entries(isLegacy).flatMap(([name, is]) => (is ? [name] : []));
}
