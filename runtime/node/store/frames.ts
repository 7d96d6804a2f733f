// Framing of the store's files. Each frame has a length and a checksum that also covers the previous frame, so corrupt
// or missing frames are detected.
//
// Torn tail or corruption? One write is one frame, and the next starts only after it is on disk. So an unreadable frame
// with nothing valid after it was torn by a crash. If a valid frame follows, the file is corrupt. For the last frame,
// the sync mark decides (mark.ts).

import { createHash } from "node:crypto";

const MAGIC = Buffer.from("SyF1", "latin1");
const SUM_BYTES = 16;
const HEAD_BYTES = MAGIC.length + 4 + SUM_BYTES + SUM_BYTES;
/** A longer frame counts as corrupt. */
const MAX_FRAME_BYTES = 1 << 30;

/** The checksum that precedes a file's first frame. */
export const FIRST_SUM: Uint8Array = new Uint8Array(SUM_BYTES);

export interface Frame {
  readonly payload: Uint8Array;
  readonly sum: Uint8Array;
  /** Offset of the next frame. */
  readonly end: number;
}

function sumOf(previous: Uint8Array, payload: Uint8Array): Uint8Array {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(payload.length);
  return createHash("sha256").update(previous).update(length).update(payload).digest().subarray(0, SUM_BYTES);
}

/** `previous` is the checksum of the preceding frame. */
export function makeFrame(
  previous: Uint8Array,
  payload: Uint8Array,
): { readonly bytes: Uint8Array; readonly sum: Uint8Array } {
  const sum = sumOf(previous, payload);
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + payload.length);
  MAGIC.copy(bytes, 0);
  bytes.writeUInt32BE(payload.length, MAGIC.length);
  bytes.set(previous, MAGIC.length + 4);
  bytes.set(sum, MAGIC.length + 4 + SUM_BYTES);
  bytes.set(payload, HEAD_BYTES);
  return { bytes, sum };
}

/** The valid frame at this offset, if any, regardless of its predecessor. */
function frameAt(bytes: Buffer, at: number): (Frame & { readonly previous: Uint8Array }) | undefined {
  if (at + HEAD_BYTES > bytes.length || bytes.compare(MAGIC, 0, MAGIC.length, at, at + MAGIC.length) !== 0)
    return undefined;
  const length = bytes.readUInt32BE(at + MAGIC.length);
  const end = at + HEAD_BYTES + length;
  if (length > MAX_FRAME_BYTES || end > bytes.length) return undefined;
  const previous = bytes.subarray(at + MAGIC.length + 4, at + MAGIC.length + 4 + SUM_BYTES);
  const sum = bytes.subarray(at + HEAD_BYTES - SUM_BYTES, at + HEAD_BYTES);
  const payload = bytes.subarray(at + HEAD_BYTES, end);
  return sum.equals(sumOf(previous, payload)) ? { payload, sum, end, previous } : undefined;
}

export interface FileFrames {
  readonly frames: readonly Frame[];
  /** Offset for the next frame. */
  readonly end: number;
  /** Bytes follow the last frame: an unfinished write. */
  readonly torn: boolean;
  /** A valid frame follows an unreadable one, which therefore had been completely on disk. */
  readonly damaged: boolean;
}

export function readFrames(file: Uint8Array): FileFrames {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.byteLength);
  const frames: Frame[] = [];
  let end = 0;
  let sum = FIRST_SUM;
  for (;;) {
    const frame = frameAt(bytes, end);
    if (frame === undefined || !Buffer.from(frame.previous).equals(sum))
      return { frames, end, torn: bytes.length > end, damaged: anyFrameBehind(bytes, end) };
    frames.push(frame);
    sum = frame.sum;
    end = frame.end;
  }
}

function anyFrameBehind(bytes: Buffer, from: number): boolean {
  for (let at = bytes.indexOf(MAGIC, from); at >= 0; at = bytes.indexOf(MAGIC, at + 1)) {
    if (frameAt(bytes, at) !== undefined) return true;
  }
  return false;
}
