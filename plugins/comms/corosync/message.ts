// Message framing for the corosync group. Every member receives a message, so its header names the recipient.

/** "SYS" and the format version. */
const MAGIC = 0x53_59_53_01;

/** Magic number, recipient and payload length: 4 bytes each. */
export const HEADER_BYTES = 12;

/** `to`: the recipient's `nodeid`. */
export function packMessage(to: number, bytes: Uint8Array): Uint8Array {
  const message = new Uint8Array(HEADER_BYTES + bytes.length);
  const head = new DataView(message.buffer);
  head.setUint32(0, MAGIC);
  head.setUint32(4, to);
  head.setUint32(8, bytes.length);
  message.set(bytes, HEADER_BYTES);
  return message;
}

/** Undefined for a foreign or truncated message. */
export function unpackMessage(message: Uint8Array): { readonly to: number; readonly bytes: Uint8Array } | undefined {
  if (message.length < HEADER_BYTES) return undefined;
  const head = new DataView(message.buffer, message.byteOffset, HEADER_BYTES);
  if (head.getUint32(0) !== MAGIC || head.getUint32(8) !== message.length - HEADER_BYTES) return undefined;
  return { to: head.getUint32(4), bytes: message.subarray(HEADER_BYTES) };
}
