// TCP carries a stream of bytes, and a transport carries datagrams. A frame is a datagram behind its length in two bytes.

const HEADER_BYTES = 2;

/** The longest datagram that fits a frame. */
export const MAX_FRAME_BYTES = 0xffff;

/** The frames of these datagrams, in one piece. */
export function encodeFrames(datagrams: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(datagrams.reduce((sum, { length }) => sum + HEADER_BYTES + length, 0));
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const datagram of datagrams) {
    view.setUint16(at, datagram.length);
    bytes.set(datagram, at + HEADER_BYTES);
    at += HEADER_BYTES + datagram.length;
  }
  return bytes;
}

/** Cuts a stream into datagrams, wherever its chunks end. It holds less than one frame between calls. */
export class FrameDecoder {
  #rest = new Uint8Array();

  /** The datagrams that this chunk completes, each in memory of its own. */
  push(chunk: Uint8Array): Uint8Array[] {
    const bytes = new Uint8Array(this.#rest.length + chunk.length);
    bytes.set(this.#rest);
    bytes.set(chunk, this.#rest.length);
    const view = new DataView(bytes.buffer);
    const datagrams: Uint8Array[] = [];
    let at = 0;
    while (at + HEADER_BYTES <= bytes.length) {
      const end = at + HEADER_BYTES + view.getUint16(at);
      if (end > bytes.length) break;
      datagrams.push(bytes.slice(at + HEADER_BYTES, end));
      at = end;
    }
    this.#rest = bytes.slice(at);
    return datagrams;
  }
}
