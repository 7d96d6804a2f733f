// Decodes text files: plain or compressed with gzip or bzip2, in UTF-8, UTF-16 or the encoding that XML declares, with
// or without a byte order mark.

import { TextDecoder } from "node:util";
import { gunzipSync } from "node:zlib";
import bunzip from "seek-bzip";

/** Twice the limit of a CIB, which leaves room for indentation and comments. */
export const MAX_CIB_FILE_BYTES = 64 * 1024 * 1024;

export type TextErrorCode = "packed-unreadable" | "unknown-encoding" | "not-utf8" | "too-large";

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

/** Unsupported formats, with the command that decompresses each. */
const UNSUPPORTED_FORMATS = [
  { begins: [0xfd, 0x37, 0x7a, 0x58, 0x5a], program: "xz -dk" },
  { begins: [0x28, 0xb5, 0x2f, 0xfd], program: "zstd -dk" },
  { begins: [0x50, 0x4b, 0x03, 0x04], program: "unzip" },
] as const;

/** UTF-16 signatures: a byte order mark, or a two-byte "<". */
const ENCODINGS = [
  { begins: [0xff, 0xfe], label: "utf-16le" },
  { begins: [0xfe, 0xff], label: "utf-16be" },
  { begins: [0x3c, 0x00], label: "utf-16le" },
  { begins: [0x00, 0x3c], label: "utf-16be" },
] as const;

/** The XML declaration is within this many bytes. */
const DECLARATION_BYTES = 200;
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

function decompress(bytes: Buffer, maxBytes: number): Buffer {
  const other = UNSUPPORTED_FORMATS.find(({ begins }) => beginsWith(bytes, begins));
  if (other !== undefined)
    throw new TextError("packed-unreadable", `is compressed. Decompress it first (${other.program} FILE).`);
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

function declaredIn(bytes: Uint8Array): string | undefined {
  const start = Buffer.from(bytes.subarray(0, DECLARATION_BYTES)).toString("latin1");
  return /^(?:\xef\xbb\xbf)?<\?xml\s[^>]*?encoding\s*=\s*["']([\w.:-]+)["']/i.exec(start)?.[1];
}

function decoderFor(bytes: Uint8Array): TextDecoder {
  const declared = declaredIn(bytes);
  // A declaration that is readable as single bytes is not in UTF-16, whatever it claims.
  const label = ENCODINGS.find(({ begins }) => beginsWith(bytes, begins))?.label ?? declared ?? "utf-8";
  try {
    return new TextDecoder(declared !== undefined && /^utf-?16/i.test(label) ? "utf-8" : label, { fatal: true });
  } catch {
    throw new TextError(
      "unknown-encoding",
      `declares the encoding ${label}, which is not supported. Convert it first (iconv -f ${label} -t UTF-8).`,
    );
  }
}

/** @throws TextError if the file is not text, or exceeds `maxBytes` when decompressed */
export function readText(bytes: Uint8Array, maxBytes: number): string {
  const plain = decompress(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength), maxBytes);
  const decoder = decoderFor(plain);
  try {
    return decoder.decode(plain);
  } catch {
    const what =
      decoder.encoding === "utf-8" ? "is not UTF-8 text" : `is not in its declared encoding ${decoder.encoding}`;
    throw new TextError("not-utf8", `${what}. Convert it (iconv -t UTF-8), or check that it is the right file.`);
  }
}
