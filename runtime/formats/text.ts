// Decodes text files: UTF-8 with or without a byte order mark, plain or compressed with gzip or bzip2.

import { isUtf8 } from "node:buffer";
import { gunzipSync } from "node:zlib";
import bunzip from "seek-bzip";

/** Twice the limit of a CIB, which leaves room for indentation and comments. */
export const MAX_CIB_FILE_BYTES = 64 * 1024 * 1024;

export type TextErrorCode = "packed-unreadable" | "not-utf8" | "too-large";

/** The message is a clause with a remedy, to follow the file's name. */
export class TextError extends Error {
  override readonly name = "TextError";
  readonly code: TextErrorCode;

  constructor(code: TextErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Supported compression formats, by magic bytes. */
const COMPRESSION_FORMATS = [
  {
    begins: [0x1f, 0x8b],
    unpack: (bytes: Buffer, maxBytes: number) => gunzipSync(bytes, { maxOutputLength: maxBytes }),
  },
  { begins: [0x42, 0x5a, 0x68], unpack: decompressBzip2 },
] as const;

const UNPACK_CHUNK_BYTES = 1 << 20;

function beginsWith(bytes: Uint8Array, begins: readonly number[]): boolean {
  return begins.every((byte, at) => bytes[at] === byte);
}

function tooLarge(maxBytes: number): TextError {
  return new TextError(
    "too-large",
    `has more than ${maxBytes} bytes when decompressed. Check that it is the right file.`,
  );
}

/** The library emits single bytes, which are buffered up to the limit. */
function decompressBzip2(bytes: Buffer, maxBytes: number): Buffer {
  const full: Buffer[] = [];
  let chunk = Buffer.allocUnsafe(UNPACK_CHUNK_BYTES);
  let used = 0;
  const writeByte = (byte: number): void => {
    if (used === chunk.length) {
      full.push(chunk);
      if (full.length * UNPACK_CHUNK_BYTES > maxBytes) throw tooLarge(maxBytes);
      chunk = Buffer.allocUnsafe(UNPACK_CHUNK_BYTES);
      used = 0;
    }
    chunk[used] = byte;
    used += 1;
  };
  // The library uses a deprecated Buffer constructor, and Node would warn the user.
  const { noDeprecation = false } = process;
  process.noDeprecation = true;
  try {
    bunzip.decode(bytes, { writeByte, flush: () => undefined }, true);
  } finally {
    process.noDeprecation = noDeprecation;
  }
  return Buffer.concat([...full, chunk.subarray(0, used)]);
}

/** Returns a file that is not compressed as it is. @throws TextError if it is corrupt, or exceeds `maxBytes` */
export function decompress(file: Uint8Array, maxBytes: number): Buffer {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.byteLength);
  const packed = COMPRESSION_FORMATS.find(({ begins }) => beginsWith(bytes, begins));
  if (packed === undefined) return bytes;
  try {
    return packed.unpack(bytes, maxBytes);
  } catch (error) {
    if (error instanceof TextError) throw error;
    if (error instanceof RangeError) throw tooLarge(maxBytes);
    throw new TextError("packed-unreadable", "is corrupt and cannot be decompressed. Use another copy.");
  }
}

/** @throws TextError if the file is not UTF-8 text, or exceeds `maxBytes` when decompressed */
export function readText(bytes: Uint8Array, maxBytes: number): string {
  const plain = decompress(bytes, maxBytes);
  // UTF-16 can pass for UTF-8, but has zero bytes.
  if (isUtf8(plain) && !plain.includes(0)) return new TextDecoder().decode(plain);

  throw new TextError(
    "not-utf8",
    "is not UTF-8 text. If it has another encoding, such as UTF-16 or Windows-1252, convert it (iconv -f ENCODING -t UTF-8). If it is compressed, decompress it.",
  );
}
