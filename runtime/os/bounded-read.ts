// Reads a user's file or stream up to a size limit. The limit applies while reading, because a pipe or a device has no
// size to check first.

import { closeSync, openSync, readSync } from "node:fs";

/** Limit for keys, certificates, signatures and tokens. */
export const MAX_CREDENTIAL_BYTES = 1024 * 1024;

const CHUNK_BYTES = 64 * 1024;

/** The input exceeds its limit. The message is a clause, like that of a system error. */
export class TooLargeError extends Error {
  override readonly name = "TooLargeError";

  constructor(maxBytes: number) {
    super(`it has more than ${maxBytes} bytes`);
  }
}

/**
 * The content of a path or an open descriptor. Reads at most one byte past the limit.
 * @throws TooLargeError, or the system's error.
 */
export function readFileBounded(file: string | number, maxBytes: number): Buffer {
  const descriptor = typeof file === "number" ? file : openSync(file, "r");
  try {
    const chunks: Buffer[] = [];
    const scratch = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let total = 0; total <= maxBytes; ) {
      const read = readSync(descriptor, scratch, 0, Math.min(CHUNK_BYTES, maxBytes + 1 - total), null);
      if (read === 0) return Buffer.concat(chunks);
      // A copy, so that the short reads of a pipe do not each hold a whole chunk.
      chunks.push(Buffer.from(scratch.subarray(0, read)));
      total += read;
    }
    throw new TooLargeError(maxBytes);
  } finally {
    if (descriptor !== file) closeSync(descriptor);
  }
}

/**
 * The content of a stream, such as standard input.
 * @throws TooLargeError, or the stream's error.
 */
export async function readStreamBounded(stream: AsyncIterable<Uint8Array>, maxBytes: number): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let total = 0;
  for await (const chunk of stream) {
    total += chunk.length;
    if (total > maxBytes) throw new TooLargeError(maxBytes);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
