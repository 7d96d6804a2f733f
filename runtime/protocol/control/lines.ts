// Line framing for both ends of the control API, with a limit on the line length.

/// <reference lib="es2024.arraybuffer" />

import type { Writable } from "node:stream";

const NEWLINE = 0x0a;
/** Initial buffer size for an incomplete line. */
const FIRST_ROOM_BYTES = 64 * 1024;

/**
 * Assembles lines from chunks. An incomplete line is kept in one resizable buffer, because only that frees its memory
 * at once: thousands of chunks would wait for the garbage collector and fragment the heap for good.
 */
export class LineReader {
  readonly #maxBytes: number;
  #part: ArrayBuffer | undefined;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Size of the incomplete line. */
  get unfinishedBytes(): number {
    return this.#bytes;
  }

  /**
   * The lines that this chunk completes, without newlines. Undefined if a line exceeds the limit; stop reading then.
   */
  push(piece: Buffer): string[] | undefined {
    const lines: string[] = [];
    let start = 0;
    for (let end = piece.indexOf(NEWLINE); end !== -1; end = piece.indexOf(NEWLINE, start)) {
      if (this.#bytes + end - start > this.#maxBytes) return this.#tooLong();
      lines.push(this.#line(piece, start, end));
      start = end + 1;
    }
    if (this.#bytes + piece.length - start > this.#maxBytes) return this.#tooLong();
    if (start < piece.length) this.#keep(piece, start, piece.length);
    return lines;
  }

  /** Discards the incomplete line and frees its memory. */
  clear(): void {
    this.#part?.resize(0);
    this.#bytes = 0;
  }

  #tooLong(): undefined {
    this.clear();
    return undefined;
  }

  #line(piece: Buffer, start: number, end: number): string {
    if (this.#bytes === 0) return piece.toString("utf8", start, end);
    const line = Buffer.from(this.#keep(piece, start, end), 0, this.#bytes).toString("utf8");
    this.clear();
    return line;
  }

  #keep(piece: Buffer, start: number, end: number): ArrayBuffer {
    this.#part ??= new ArrayBuffer(0, { maxByteLength: this.#maxBytes });
    const bytes = this.#bytes + end - start;
    if (bytes > this.#part.byteLength)
      this.#part.resize(Math.min(this.#maxBytes, Math.max(FIRST_ROOM_BYTES, 2 * bytes)));
    piece.copy(Buffer.from(this.#part), this.#bytes, start, end);
    this.#bytes = bytes;
    return this.#part;
  }
}

/** Writes a JSON line. With `moreMayFollow`, all lines of this tick go out in one write and wake the reader once. */
export function writeLine(socket: Writable, value: unknown, moreMayFollow: boolean): void {
  if (moreMayFollow && socket.writableCorked === 0) {
    socket.cork();
    process.nextTick(() => socket.uncork());
  }
  socket.write(`${JSON.stringify(value)}\n`);
}
