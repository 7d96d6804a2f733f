// `ctx.crypto`: legacy ciphers that Deno lacks, for SNMPv3 privacy (RFC 3414 and RFC 3826). All other cryptography runs
// in the plugin's process.

import { createCipheriv, createDecipheriv } from "node:crypto";
import { AgentError } from "../../../../sdk/errors.ts";
import type { Cipher, HostCrypto } from "../../../../sdk/mod.ts";

interface CipherSpec {
  /** OpenSSL's name. */
  readonly algorithm: string;
  readonly keyBytes: number;
  readonly ivBytes: number;
  readonly key?: (key: Uint8Array) => Uint8Array;
}

const CIPHERS: Readonly<Record<Cipher, CipherSpec>> = {
  // OpenSSL 3 has single DES only as a legacy cipher. Triple DES with one key is equivalent.
  "des-cbc": {
    algorithm: "des-ede3-cbc",
    keyBytes: 8,
    ivBytes: 8,
    key: (key) => Buffer.concat([key, key, key]),
  },
  "aes-128-cfb": { algorithm: "aes-128-cfb", keyBytes: 16, ivBytes: 16 },
  "aes-192-cfb": { algorithm: "aes-192-cfb", keyBytes: 24, ivBytes: 16 },
  "aes-256-cfb": { algorithm: "aes-256-cfb", keyBytes: 32, ivBytes: 16 },
};

type Perform = HostCrypto["encrypt"];

function cipherFunction(make: typeof createCipheriv | typeof createDecipheriv): Perform {
  return async (cipher, key, iv, bytes) => {
    const { algorithm, keyBytes, ivBytes, key: asWanted } = CIPHERS[cipher];
    if (key.length !== keyBytes || iv.length !== ivBytes)
      throw new AgentError("generic", `${cipher} takes a key of ${keyBytes} and an iv of ${ivBytes} bytes.`);
    try {
      const one = make(algorithm, asWanted?.(key) ?? key, iv);
      // SNMP does its own padding.
      one.setAutoPadding(false);
      return new Uint8Array(Buffer.concat([one.update(bytes), one.final()]));
    } catch (error) {
      throw new AgentError("generic", `${cipher} failed: ${error instanceof Error ? error.message : String(error)}.`);
    }
  };
}

export const hostCrypto: HostCrypto = {
  encrypt: cipherFunction(createCipheriv),
  decrypt: cipherFunction(createDecipheriv),
};
