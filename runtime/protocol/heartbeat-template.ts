// Encodes and decodes a heartbeat by its predecessor. In a settled cluster, two heartbeats of a node differ only in
// their sequence numbers, and their encodings mostly in one byte: the lowest of that number.

import type { Heartbeat } from "../kernel/membership/datagram.ts";
import { encodeCbor } from "./cbor.ts";
import type { Proven, Same } from "./peer/type-equality.ts";

/** CBOR puts a smaller number into the byte of its type. */
const FIRST_SEQUENCE = 24;
const BYTE_VALUES = 256;

/** The encoding of all heartbeats that differ from one only in the lowest byte of the sequence number. */
export class HeartbeatTemplate {
  readonly #beat: Heartbeat;
  readonly #bytes: Uint8Array;
  /** The position of the byte that varies. */
  readonly #at: number;
  /** The sequence number for which that byte is zero. */
  readonly #base: number;

  private constructor(beat: Heartbeat) {
    this.#beat = beat;
    this.#bytes = Uint8Array.from(encodeCbor(beat));
    this.#base = beat.sequence - (beat.sequence % BYTE_VALUES);
    const sibling = encodeCbor({ ...beat, sequence: beat.sequence + (beat.sequence % 2 === 0 ? 1 : -1) });
    this.#at = this.#bytes.findIndex((byte, at) => byte !== sibling[at]);
  }

  /** Undefined for the first heartbeats of a node. */
  static of(beat: Heartbeat): HeartbeatTemplate | undefined {
    return beat.sequence < FIRST_SEQUENCE ? undefined : new HeartbeatTemplate(beat);
  }

  /** Undefined if the heartbeat does not fit. The next call overwrites the result. */
  encode(beat: Heartbeat): Uint8Array | undefined {
    const fits = beat.sequence >= this.#beat.sequence && beat.sequence < this.#base + BYTE_VALUES;
    if (!fits || !hasSameContent(beat, this.#beat)) return undefined;

    this.#bytes[this.#at] = beat.sequence - this.#base;
    return this.#bytes;
  }

  /** Undefined if the bytes do not fit. The result shares its members with the first heartbeat. */
  decode(bytes: Uint8Array): Heartbeat | undefined {
    if (bytes.length !== this.#bytes.length) return undefined;
    for (let at = 0; at < bytes.length; at += 1) if (bytes[at] !== this.#bytes[at] && at !== this.#at) return undefined;
    return { ...this.#beat, sequence: this.#base + (bytes[this.#at] ?? 0) };
  }
}

/** Compares by identity: the membership keeps the objects that have not changed. */
function hasSameContent(a: Heartbeat, b: Heartbeat): boolean {
  return (
    a.incarnation === b.incarnation &&
    a.heard === b.heard &&
    a.view === b.view &&
    a.promised === b.promised &&
    a.featureLevel === b.featureLevel &&
    a.word === b.word
  );
}

type Compared = "incarnation" | "heard" | "view" | "promised" | "featureLevel" | "word";

/** Compile-time proof that `hasSameContent` omits no field. */
export type TemplateProofs = [Proven<Same<keyof Heartbeat, "type" | "sequence" | Compared>>];
