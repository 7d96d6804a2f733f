// The frames of a link to a remote node: one byte for the kind, three for the length of the payload, and the payload.

/** The payload of a fragment. With the frame's header, it fills two TLS records. */
export const FRAGMENT_BYTES = 32 * 1024 - 4;
export const MAX_MESSAGE_BYTES = 2 ** 24 - 1;

const HEADER_BYTES = 4;
const LENGTH_BYTES = 3;

/**
 * - `message`: a whole message.
 * - `fragment`, `last-fragment`: parts of a large one. Other messages may come between them.
 * - `credit`: a fragment has arrived, so another may be sent.
 */
const KINDS = ["message", "fragment", "last-fragment", "credit"] as const;

export type FrameKind = (typeof KINDS)[number];

const LIMITS: Readonly<Record<FrameKind, number>> = {
  message: MAX_MESSAGE_BYTES,
  fragment: FRAGMENT_BYTES,
  "last-fragment": FRAGMENT_BYTES,
  credit: 0,
};

export interface Frame {
  readonly kind: FrameKind;
  readonly payload: Uint8Array;
}

export function encodeFrame({ kind, payload }: Frame): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt8(KINDS.indexOf(kind));
  header.writeUIntBE(payload.length, 1, LENGTH_BYTES);
  return Buffer.concat([header, payload]);
}

/** Assembles frames from the chunks of a stream. It holds at most one incomplete frame. */
export class FrameReader {
  /** The kind of the frame whose payload is being read. Undefined while a header is read. */
  #kind: FrameKind | undefined;
  /** The header or the payload that is being filled. */
  #part = Buffer.alloc(HEADER_BYTES);
  #filled = 0;

  /** The frames that this chunk completes. Undefined for an invalid header; stop reading then. */
  push(chunk: Buffer): Frame[] | undefined {
    const frames: Frame[] = [];
    for (let at = 0; ; ) {
      const copied = chunk.copy(this.#part, this.#filled, at);
      at += copied;
      this.#filled += copied;
      if (this.#filled < this.#part.length) return frames;

      if (this.#kind !== undefined) {
        frames.push({ kind: this.#kind, payload: this.#part });
        this.#expect(undefined, HEADER_BYTES);
        continue;
      }

      const kind = KINDS[this.#part.readUInt8()];
      const length = this.#part.readUIntBE(1, LENGTH_BYTES);
      if (kind === undefined || length > LIMITS[kind]) return undefined;
      // Only the last fragment may be short, so that the limit on a message's size also limits the number of its
      // fragments.
      if (kind === "fragment" && length < FRAGMENT_BYTES) return undefined;
      this.#expect(kind, length);
    }
  }

  #expect(kind: FrameKind | undefined, bytes: number): void {
    this.#kind = kind;
    this.#part = Buffer.alloc(bytes);
    this.#filled = 0;
  }
}
