// Converts Buffers to plain byte arrays. A Buffer's `slice` does not copy, and sandboxed plugins never get one.

/** Does not copy. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
