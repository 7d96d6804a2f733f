// Reads announcements of the node list from senders whose other datagrams this node drops. This node may have missed
// their new address, their addition or a restore. Also reads crash notices, which come from an arbitrary port. Anybody
// can replay a datagram from any address, so only the authenticated content counts, never the source.

import type { Configured } from "../../protocol/peer/roster-announcement.ts";
import type { CrashNotice } from "../../services/messages.ts";
import { readCrashNotice } from "./crash-notice.ts";
import type { DatagramCipher, Decrypted } from "./encryption.ts";
import { DATAGRAM_BYTES, DatagramParts } from "./fragmentation.ts";

/** Each reading may cost a key derivation, and a flood must not delay the heartbeats. */
const MAX_READINGS_PER_SECOND = 1_000;

export class UnknownSenders {
  readonly #cipher: DatagramCipher;
  readonly #codec = new DatagramParts(DATAGRAM_BYTES);
  #budget = { untilMs: Number.NEGATIVE_INFINITY, left: 0 };

  constructor(cipher: DatagramCipher) {
    this.#cipher = cipher;
  }

  read(encrypted: Uint8Array, nowMs: number): { sender: Decrypted; piece: Configured } | undefined {
    const sender = this.#spend(nowMs) ? this.#cipher.authenticate(encrypted) : undefined;
    const decoded = sender && this.#codec.decode(sender);
    if (sender === undefined || decoded === undefined || "rejection" in decoded) return undefined;
    return decoded.value.type === "configured" ? { sender, piece: decoded.value } : undefined;
  }

  readCrashNotice(datagram: Uint8Array, nowMs: number): CrashNotice | undefined {
    return this.#spend(nowMs) ? readCrashNotice(this.#cipher, datagram) : undefined;
  }

  /** Takes one reading from the budget. Returns false if none is left. */
  #spend(nowMs: number): boolean {
    if (nowMs >= this.#budget.untilMs) this.#budget = { untilMs: nowMs + 1_000, left: MAX_READINGS_PER_SECOND };
    this.#budget.left -= 1;
    return this.#budget.left >= 0;
  }
}
