// The supported IPMI 2.0 cipher suites and their HMACs.
// Source: IPMI 2.0 specification, tables 22-20 (suites), 13-17 to 13-19 (algorithms), section 13.31 and following
// (codes, keys).

import { createHmac, timingSafeEqual } from "node:crypto";

/** The algorithms of a suite, by their protocol numbers. */
export interface Suite {
  readonly id: number;
  readonly hash: "sha1" | "sha256" | undefined;
  readonly authentication: number;
  readonly integrity: number;
  readonly confidentiality: number;
  /** Length of the integrity code in a datagram and in RAKP 4. */
  readonly codeBytes: number;
}

/** 0 has no authentication, 1 no integrity, 2 no encryption. These are used only if configured explicitly. */
export const SUITES = {
  "0": { id: 0, hash: undefined, authentication: 0, integrity: 0, confidentiality: 0, codeBytes: 0 },
  "1": { id: 1, hash: "sha1", authentication: 1, integrity: 0, confidentiality: 0, codeBytes: 12 },
  "2": { id: 2, hash: "sha1", authentication: 1, integrity: 1, confidentiality: 0, codeBytes: 12 },
  "3": { id: 3, hash: "sha1", authentication: 1, integrity: 1, confidentiality: 1, codeBytes: 12 },
  "17": { id: 17, hash: "sha256", authentication: 3, integrity: 4, confidentiality: 1, codeBytes: 16 },
} as const satisfies Record<string, Suite>;

/** HMAC of the concatenated parts; empty if the suite has no hash. */
export function hmacOf(suite: Suite, key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array {
  if (suite.hash === undefined) return new Uint8Array();
  const hmac = createHmac(suite.hash, key);
  for (const part of parts) hmac.update(part);
  return new Uint8Array(hmac.digest());
}

/** Compares in constant time. */
export function constantTimeEqual(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && timingSafeEqual(one, other);
}
