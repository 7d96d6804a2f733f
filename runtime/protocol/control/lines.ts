// Bytes of a stream <-> lines, with a bound on the length of one. Used on both ends of the control API.

/// <reference lib="es2024.arraybuffer" />

import type { Writable } from "node:stream";

const NEWLINE = 0x0a;
/** Room for the first part of a line that did not come whole. */
const FIRST_ROOM_BYTES = 64 * 1024;

/**
 * Puts lines together from pieces of bytes. What is unfinished stands in one resizable buffer, because only that gives its memory back
 * at once: thousands of pieces wait for the collector and then leave the process's memory in crumbs, which the system never gets back.
 */
export class LineReader {
  readonly #maxBytes: number;
  #part: ArrayBuffer | undefined;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Of a line whose end has not come yet. */
  get unfinishedBytes(): number {
    return this.#bytes;
  }

  /** The lines that end in this piece, without their newline; `undefined` when a line exceeds the bound (stop reading then). */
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

  /** Forgets what is unfinished, and gives its memory back. */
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

/** Writes a value as a line. `moreMayFollow`: all lines of this turn go out in one write, and wake the other end once. */
export function writeLine(socket: Writable, value: unknown, moreMayFollow: boolean): void {
  if (moreMayFollow && socket.writableCorked === 0) {
    socket.cork();
    process.nextTick(() => socket.uncork());
  }
  socket.write(`${JSON.stringify(value)}\n`);
}
