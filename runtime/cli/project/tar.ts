// Writes a gzipped ustar archive (POSIX.1-2001), as npm reads it. The same files give the same archive.

import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";

export interface TarFile {
  /** With `/` between its parts. */
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly isExecutable: boolean;
}

const BLOCK_BYTES = 512;
const NAME_BYTES = 100;
const PREFIX_BYTES = 155;

function header({ path, bytes, isExecutable }: TarFile): Buffer {
  const cut = Buffer.byteLength(path) <= NAME_BYTES ? -1 : path.lastIndexOf("/");
  const [prefix, name] = [path.slice(0, Math.max(cut, 0)), path.slice(cut + 1)];
  assert.ok(Buffer.byteLength(name) <= NAME_BYTES && Buffer.byteLength(prefix) <= PREFIX_BYTES, `${path} is too long`);
  const block = Buffer.alloc(BLOCK_BYTES);
  const octal = (value: number, offset: number, digits: number) =>
    block.write(`${value.toString(8).padStart(digits, "0")}\0`, offset);
  block.write(name, 0);
  octal(isExecutable ? 0o755 : 0o644, 100, 7);
  octal(0, 108, 7); // owner
  octal(0, 116, 7); // group
  octal(bytes.length, 124, 11);
  octal(0, 136, 11); // modification time
  block.write(" ".repeat(8), 148); // the checksum counts its own field as spaces
  block.write("0", 156); // a regular file
  block.write("ustar\u000000", 257);
  block.write(prefix, 345);
  const checksum = block.reduce((sum, byte) => sum + byte, 0);
  octal(checksum, 148, 6);
  return block;
}

export function tarball(files: readonly TarFile[]): Buffer {
  const padding = (length: number) => Buffer.alloc((BLOCK_BYTES - (length % BLOCK_BYTES)) % BLOCK_BYTES);
  const entries = files.flatMap((file) => [header(file), file.bytes, padding(file.bytes.length)]);
  return gzipSync(Buffer.concat([...entries, Buffer.alloc(2 * BLOCK_BYTES)]));
}
