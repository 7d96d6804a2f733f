// Netlink: encodes requests to the kernel, sends them, and parses the replies. The kernel handles a request within the
// call that sends it, and continues a dump within the call that receives, so nothing here waits for a socket.
//
// Sources: netlink(7), and "Introduction to Netlink" in the kernel's userspace API guide.

import { constants, endianness } from "node:os";
import { openNetlinkSocket, systemCalls } from "../watch/descriptors.ts";

export const PROTOCOL = { route: 0, socketDiagnosis: 4 } as const;
export const FLAG = { dump: 0x300, replace: 0x100, create: 0x400 } as const;

const HEADER_BYTES = 16;
const NLMSG_ERROR = 2;
const NLMSG_DONE = 3;
const NLM_F_REQUEST_ACK = 0x1 | 0x4;
const NLM_F_DUMP_INTR = 0x10;
const NLM_F_ACK_TLVS = 0x200;
const NLMSGERR_ATTR_MSG = 1;
/** Without the bits for nesting and byte order. */
const ATTRIBUTE_TYPE_MASK = 0x3fff;
const SOL_NETLINK = 270;
/** Short acknowledgements, the kernel's own words for an error, and filters for dumps (Linux 4.20). */
const SOCKET_OPTIONS = [10, 11, 12];
/** Makes `recv` return the whole length of a datagram that did not fit. */
const MSG_TRUNC = 0x20;
/** Twice the kernel's largest batch of a dump. */
const RECEIVE_BYTES = 65_536;
/** A dump that a change has interrupted may lack entries, so it is repeated, at most this often. */
const MAX_DUMPS = 20;

const IS_LITTLE_ENDIAN = endianness() === "LE";
const EMPTY = Buffer.alloc(0);

/** A failed system call. Its message is a clause. */
export class NetworkError extends Error {
  /** Such as `EPERM`. */
  readonly code: string;

  constructor(errno: number, detail = "") {
    const code = Object.entries(constants.errno).find(([, value]) => value === errno)?.[0] ?? `error ${errno}`;
    super(detail === "" ? code : `${detail} (${code})`);
    this.code = code;
  }
}

/** Returns undefined if the work fails with one of these codes. */
export function unless<Result>(codes: readonly string[], work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof NetworkError && codes.includes(error.code)) return undefined;
    throw error;
  }
}

/** An unsigned number in the machine's byte order. 0 if the bytes are missing. */
export function numberAt(bytes: Buffer | undefined, offset = 0, size: 1 | 2 | 4 = 4): number {
  if (bytes === undefined || bytes.length < offset + size) return 0;
  return IS_LITTLE_ENDIAN ? bytes.readUIntLE(offset, size) : bytes.readUIntBE(offset, size);
}

export function encodeNumber(value: number, size: 2 | 4 = 4): Buffer {
  const bytes = Buffer.alloc(size);
  if (IS_LITTLE_ENDIAN) bytes.writeUIntLE(value, 0, size);
  else bytes.writeUIntBE(value, 0, size);
  return bytes;
}

export function textOf(bytes: Buffer = EMPTY): string {
  return bytes.toString().split("\0", 1)[0] ?? "";
}

const aligned = (length: number): number => Math.ceil(length / 4) * 4;

export function attribute(type: number, ...parts: readonly Buffer[]): Buffer {
  const value = Buffer.concat(parts);
  return Buffer.concat([encodeNumber(4 + value.length, 2), encodeNumber(type, 2), value], aligned(4 + value.length));
}

/** A request that the kernel answers in any case. `parts`: the fixed header of its type, and attributes. */
export function message(type: number, flags: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const header = [encodeNumber(HEADER_BYTES + body.length), encodeNumber(type, 2)];
  return Buffer.concat([...header, encodeNumber(flags | NLM_F_REQUEST_ACK, 2), Buffer.alloc(8), body]);
}

/** Splits messages or attributes. Each begins with its length, which includes its header. */
function recordsIn(bytes: Buffer, headerBytes: number, lengthBytes: 2 | 4): Buffer[] {
  const records: Buffer[] = [];
  for (let at = 0; at < bytes.length; ) {
    const length = numberAt(bytes, at, lengthBytes);
    if (length < headerBytes || at + length > bytes.length) throw new NetworkError(constants.errno.EBADMSG);
    records.push(bytes.subarray(at, at + length));
    at += aligned(length);
  }
  return records;
}

/** The types and values of the attributes that begin at `offset`. */
export function attributeList(bytes: Buffer = EMPTY, offset = 0): [number, Buffer][] {
  const records = recordsIn(bytes.subarray(offset), 4, 2);
  return records.map((record) => [numberAt(record, 2, 2) & ATTRIBUTE_TYPE_MASK, record.subarray(4)]);
}

export function attributesOf(bytes?: Buffer, offset = 0): ReadonlyMap<number, Buffer> {
  return new Map(attributeList(bytes, offset));
}

export interface Replies {
  readonly bodies: Buffer[];
  /** One for each request that has ended: undefined, or its error. */
  readonly endings: (NetworkError | undefined)[];
  isInterrupted: boolean;
}

const noReplies = (): Replies => ({ bodies: [], endings: [], isInterrupted: false });

/** Adds the messages of one datagram to `replies`. */
export function parseReplies(datagram: Buffer, replies = noReplies()): Replies {
  for (const record of recordsIn(datagram, HEADER_BYTES, 4)) {
    const [type, flags, body] = [numberAt(record, 4, 2), numberAt(record, 6, 2), record.subarray(HEADER_BYTES)];
    replies.isInterrupted ||= (flags & NLM_F_DUMP_INTR) !== 0;
    if (type !== NLMSG_ERROR && type !== NLMSG_DONE) {
      replies.bodies.push(body);
      continue;
    }

    // A negative errno, and in an acknowledgement the header of the request.
    const errno = -(numberAt(body) | 0);
    const details = flags & NLM_F_ACK_TLVS ? attributesOf(body, type === NLMSG_DONE ? 4 : 4 + HEADER_BYTES) : undefined;
    replies.endings.push(errno > 0 ? new NetworkError(errno, textOf(details?.get(NLMSGERR_ATTR_MSG))) : undefined);
  }
  return replies;
}

/** The result of a system call, unless it has failed. */
export function checked(result: number): number {
  if (result < 0) throw new NetworkError(systemCalls().errno());
  return result;
}

function openSocket(protocol: number): number {
  const socket = checked(openNetlinkSocket(protocol));
  // An older kernel lacks some options. The callers filter again.
  for (const option of SOCKET_OPTIONS) systemCalls().setOption(socket, SOL_NETLINK, option, encodeNumber(1), 4);
  return socket;
}

function datagramIn(buffer: Buffer, length: number): Buffer {
  if (length > buffer.length) throw new NetworkError(constants.errno.EMSGSIZE);
  return Buffer.from(buffer.subarray(0, length));
}

let shared: Buffer | undefined;

/** Sends requests together. The kernel handles them in order, also after one has failed. */
export function exchange(protocol: number, requests: readonly Buffer[]): Replies {
  const calls = systemCalls();
  const [bytes, replies] = [Buffer.concat(requests), noReplies()];
  const socket = openSocket(protocol);
  shared ??= Buffer.alloc(RECEIVE_BYTES);
  try {
    checked(calls.send(socket, bytes, bytes.length, 0));
    while (replies.endings.length < requests.length)
      parseReplies(datagramIn(shared, checked(calls.receive(socket, shared, shared.length, MSG_TRUNC))), replies);
    return replies;
  } finally {
    calls.close(socket);
  }
}

/** Returns the bodies of the replies to one request, or throws its error. */
export function request(protocol: number, bytes: Buffer): Buffer[] {
  for (let count = 0; count < MAX_DUMPS; count += 1) {
    const { bodies, endings, isInterrupted } = exchange(protocol, [bytes]);
    if (endings[0] !== undefined) throw endings[0];
    if (!isInterrupted) return bodies;
  }
  throw new NetworkError(constants.errno.EBUSY, "the interfaces keep changing");
}

/**
 * Yields the bodies of a dump, batch by batch. The calls are made in one of libuv's threads, because even a filtered
 * dump walks the kernel's whole table of routes or sockets.
 */
export async function* dumpInThread(protocol: number, bytes: Buffer, signal: AbortSignal): AsyncGenerator<Buffer[]> {
  const calls = systemCalls();
  const socket = openSocket(protocol);
  const buffer = Buffer.allocUnsafe(RECEIVE_BYTES);
  const inThread = (call: typeof calls.sendInThread, data: Buffer, flags: number) =>
    new Promise<number>((resolve, reject) => {
      call(socket, data, data.length, flags, (error, result) =>
        error || result < 0 ? reject(error ?? new NetworkError(calls.errno())) : resolve(result),
      );
    });

  try {
    await inThread(calls.sendInThread, bytes, 0);
    for (;;) {
      signal.throwIfAborted();
      const length = await inThread(calls.receiveInThread, buffer, MSG_TRUNC);
      const { bodies, endings } = parseReplies(datagramIn(buffer, length));
      if (endings[0] !== undefined) throw endings[0];
      yield bodies;
      if (endings.length > 0) return;
    }
  } finally {
    calls.close(socket);
  }
}
