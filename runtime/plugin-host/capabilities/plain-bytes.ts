// Bytes for a plugin. Node's Buffer is not quite a Uint8Array (its `slice` makes no copy), and a plugin in the sandbox never gets one.

/** The same bytes, not copied. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
