// A FUSE server that stops responding, like a share: it never answers a write, or the look-up of the name "hangs".
// Every other name is one file. Source: fuse(4).

import { closeSync, constants, openSync, readSync, writeSync } from "node:fs";
import type { Scope } from "../scope.ts";

const OPCODE = { lookup: 1, getattr: 3, open: 14, read: 15, write: 16, init: 26 } as const;
/** The requests that have no reply: FORGET, INTERRUPT and BATCH_FORGET. */
const UNANSWERED: ReadonlySet<number> = new Set([2, 36, 42]);
const [ROOT, FILE] = [1, 2];
const [HEADER_BYTES, FILE_BYTES] = [40, 4096];
const ENOSYS = 38;
const POLL_MS = 5;

/** A structure of little-endian 32-bit fields that are zero, except those given by their offset. */
function struct(bytes: number, fields: Readonly<Record<number, number>> = {}): Buffer {
  const buffer = Buffer.alloc(bytes);
  for (const [offset, value] of Object.entries(fields)) buffer.writeInt32LE(value, Number(offset));
  return buffer;
}

function attributes(inode: number): Buffer {
  const mode = (inode === ROOT ? constants.S_IFDIR : constants.S_IFREG) | 0o755;
  return struct(88, { 0: inode, 8: FILE_BYTES, 60: mode, 64: 1 });
}

function bodyOf(opcode: number, inode: number): Buffer | undefined {
  if (opcode === OPCODE.init) return struct(24, { 0: 7, 4: 22, 20: 4096 });
  if (opcode === OPCODE.lookup) return Buffer.concat([struct(40, { 0: FILE }), attributes(FILE)]);
  if (opcode === OPCODE.getattr) return Buffer.concat([struct(16), attributes(inode)]);
  if (opcode === OPCODE.read) return struct(FILE_BYTES);
  return opcode === OPCODE.open ? struct(16) : undefined;
}

export interface StallingShare {
  /** Of /dev/fuse, for the mount. */
  readonly descriptor: number;
  /** How many requests hang. */
  readonly stalled: () => number;
}

/** Its end releases the processes that hang. */
export function serveStallingShare(scope: Scope): StallingShare {
  const descriptor = openSync("/dev/fuse", constants.O_RDWR | constants.O_NONBLOCK);
  const request = Buffer.alloc(64 * 1024);
  let stalled = 0;

  const serve = (): void => {
    const bytes = readSync(descriptor, request);
    const opcode = request.readUInt32LE(4);
    const stalls = opcode === OPCODE.write || request.toString("latin1", HEADER_BYTES, bytes) === "hangs\0";
    if (stalls) stalled += 1;
    if (stalls || UNANSWERED.has(opcode)) return;

    const body = bodyOf(opcode, request.readUInt32LE(16));
    const head = struct(8, { 0: 16 + (body?.length ?? 0), 4: body === undefined ? -ENOSYS : 0 });
    writeSync(descriptor, Buffer.concat([head, request.subarray(8, 16), body ?? Buffer.alloc(0)]));
  };
  const timer = setInterval(() => {
    try {
      serve();
    } catch {
      // It is not mounted yet, or has no request.
    }
  }, POLL_MS);

  scope.after(() => {
    clearInterval(timer);
    closeSync(descriptor);
  });
  return { descriptor, stalled: () => stalled };
}
