// Reads announcements of the node list from senders whose other datagrams this node drops. This node may have missed
// their new address, their addition or a restore. Anybody can replay a datagram from any address, so only the
// authenticated content counts, never the source.

import type { Configured } from "../../protocol/peer/roster-announcement.ts";
import type { DatagramCipher, Decrypted } from "./encryption.ts";
import { DATAGRAM_BYTES, DatagramParts } from "./fragmentation.ts";

/** Each datagram costs a key derivation, and a flood must not delay the heartbeats. */
const MAX_DATAGRAMS_PER_SECOND = 1_000;

export class UnknownSenders {
  readonly #cipher: DatagramCipher;
  readonly #codec = new DatagramParts(DATAGRAM_BYTES);
  #budget = { untilMs: Number.NEGATIVE_INFINITY, left: 0 };

  constructor(cipher: DatagramCipher) {
    this.#cipher = cipher;
  }

  read(encrypted: Uint8Array, nowMs: number): { sender: Decrypted; piece: Configured } | undefined {
    if (nowMs >= this.#budget.untilMs) this.#budget = { untilMs: nowMs + 1_000, left: MAX_DATAGRAMS_PER_SECOND };
    if (this.#budget.left === 0) return undefined;
    this.#budget.left -= 1;

    const sender = this.#cipher.authenticate(encrypted);
    const decoded = sender && this.#codec.decode(sender);
    if (sender === undefined || decoded === undefined || "rejection" in decoded) return undefined;
    return decoded.value.type === "configured" ? { sender, piece: decoded.value } : undefined;
  }
}
