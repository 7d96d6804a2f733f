// Typed koffi bindings of the Corosync 3 client libraries. Types and constants follow corosync/corotypes.h, cpg.h,
// quorum.h, votequorum.h and cmap.h.

import { errorText } from "../../os/errors.ts";
import { type Koffi, nativeCalls } from "../../os/native-module.ts";

/** The cs_error_t values that callers distinguish. */
export const RESULT = { ok: 1, tryAgain: 6, busy: 10, access: 11, exist: 14 } as const;

/** Reasons of a membership change that concerns a whole node. */
export const REASON = { nodeDown: 3, nodeUp: 4 } as const;

export type Handle = bigint;

/**
 * A blocking function. `async` runs it in libuv's thread pool.
 * koffi does not keep the arguments alive: the caller must hold every array until the callback, or the library writes
 * to freed memory.
 */
export interface BlockingCall<Arguments extends unknown[]> {
  async(...values: [...Arguments, (error: unknown, result: number) => void]): void;
}

/** Callbacks that the libraries invoke during `dispatch`. An exception in one would be lost. */
export interface Callbacks {
  message(node: number, pid: number, bytes: Uint8Array): void;
  /** Three numbers per process: node, pid, and the reason for joining or leaving. */
  members(all: Uint32Array, left: Uint32Array, joined: Uint32Array): void;
  ring(ring: string): void;
  quorum(ring: string, quorate: boolean): void;
  votes(): void;
}

/** A library with a connection of its own to the daemon. */
export interface Service {
  open(callbacks: Callbacks): { readonly call: BlockingCall<[BigUint64Array]>; release(): void };
  readonly descriptor: (handle: Handle, descriptor: Int32Array) => number;
  /** Calls back for one event; never waits: TRY_AGAIN when there is none. */
  readonly dispatch: (handle: Handle, how: typeof DISPATCH_ONE) => number;
  readonly close: BlockingCall<[Handle]>;
}

/** One event, non-blocking. Dispatching all might never end, since messages sent meanwhile are delivered too. */
export const DISPATCH_ONE = 4;

export interface Libraries {
  readonly group: Service & {
    readonly join: BlockingCall<[Handle, Uint8Array]>;
    readonly local: BlockingCall<[Handle, Uint32Array]>;
    /** Handle, guarantee, `iovec`, how many. Never waits. */
    readonly send: (handle: Handle, guarantee: number, pieces: Uint8Array, count: number) => number;
  };
  readonly quorum: Service & { readonly track: BlockingCall<[Handle, number]> };
  readonly votes: Service & {
    readonly track: BlockingCall<[Handle, bigint, number]>;
    readonly info: BlockingCall<[Handle, number, Uint8Array]>;
  };
  readonly map: {
    readonly open: BlockingCall<[BigUint64Array]>;
    readonly iterate: BlockingCall<[Handle, string, BigUint64Array]>;
    readonly next: BlockingCall<[Handle, Handle, Uint8Array, null, null]>;
    readonly get: BlockingCall<[Handle, string, Uint8Array, BigUint64Array, Int32Array]>;
    readonly close: BlockingCall<[Handle]>;
  };
  readonly address: (bytes: Uint8Array) => bigint;
  /**
   * Whether a send would return. Each message leaves a byte in the socket. If that is full, as with a hung daemon, the
   * library spins.
   */
  readonly hasRoom: (descriptor: number) => boolean;
  /** Calls `onReady` on input or disconnect, until the returned function is called. */
  readonly watch: (descriptor: number, onReady: () => void) => () => void;
}

/** Loads the libraries once per thread, or returns why they are unavailable. */
export const corosyncLibraries = nativeCalls(load);

function load(koffi: Koffi): Libraries | { readonly problem: string } {
  try {
    return {
      group: bindGroup(koffi),
      quorum: bindQuorum(koffi),
      votes: bindVotes(koffi),
      map: bindMap(koffi),
      address: (bytes) => koffi.address(bytes),
      hasRoom: bindRoom(koffi),
      watch: (descriptor, onReady) => {
        // A thread in poll(2) would keep the process from exiting. koffi does not document `poll`, so its version is
        // pinned.
        const handle = koffi.node.poll(descriptor, { readable: true, disconnect: true }, onReady);
        return () => handle.close();
      },
    };
  } catch (error) {
    return {
      problem: `Corosync's client libraries cannot be loaded (${errorText(error)}). Install them (Debian: apt install corosync libcpg4 libquorum5 libvotequorum8 libcmap4).`,
    };
  }
}

/** `struct pollfd`: the descriptor, then 16 bits each for `events` and `revents`. */
const POLL_OUT = 4;

function bindRoom(koffi: Koffi): Libraries["hasRoom"] {
  const poll = koffi.load(null).func("int poll(void *descriptors, unsigned long count, int timeout)");
  const one = new Int32Array(2);
  const response = new Uint16Array(one.buffer, 4);
  return (descriptor) => {
    one[0] = descriptor;
    response.set([POLL_OUT, 0]);
    return poll(one, 1, 0) === 1 && ((response[1] ?? 0) & POLL_OUT) !== 0;
  };
}

interface RingId {
  readonly nodeid: number;
  readonly seq: number | bigint;
}

/** The id of a ring, as Corosync's own tools write it. */
function ringName({ nodeid, seq }: RingId): string {
  return `${nodeid}.${seq.toString(16)}`;
}

const RING_ID = { nodeid: "uint32_t", seq: "uint64_t" } as const;
const PROCESS_BYTES = 12;

function bindGroup(koffi: Koffi): Libraries["group"] {
  const cpg = koffi.load("libcpg.so.4");
  const address = "void *";
  const deliver = koffi.proto("void", ["uint64_t", address, "uint32_t", "uint32_t", address, "size_t"]);
  const change = koffi.proto("void", ["uint64_t", address, address, "size_t", address, "size_t", address, "size_t"]);
  const ring = koffi.proto("void", ["uint64_t", koffi.struct(RING_ID), "uint32_t", address]);
  const model = koffi.struct({
    version: "int",
    deliver: koffi.pointer(deliver),
    change: koffi.pointer(change),
    ring: koffi.pointer(ring),
    flags: "uint32_t",
  });
  const initialize = cpg.func("cpg_model_initialize", "int", ["uint64_t *", "int", koffi.pointer(model), address]);

  // The C memory is valid only during the callback, so it is copied.
  const copy = koffi.load(null).func("void memcpy(void *to, const void *from, size_t length)");
  const bytesAt = (at: unknown, length: number): Uint8Array => {
    const bytes = Buffer.allocUnsafe(length);
    if (length > 0) copy(bytes, at, length);
    return bytes;
  };
  const processesAt = (at: unknown, count: number): Uint32Array => {
    const numbers = new Uint32Array((count * PROCESS_BYTES) / Uint32Array.BYTES_PER_ELEMENT);
    if (count > 0) copy(numbers, at, numbers.byteLength);
    return numbers;
  };

  return {
    open: (callbacks) => {
      const onMessage = (_: bigint, _group: unknown, node: number, pid: number, at: unknown, length: number | bigint) =>
        callbacks.message(node, pid, bytesAt(at, Number(length)));
      const onChange = (_: bigint, _group: unknown, ...lists: readonly unknown[]): void => {
        const [all, allCount, left, leftCount, joined, joinedCount] = lists;
        const list = (at: unknown, count: unknown) => processesAt(at, Number(count));
        callbacks.members(list(all, allCount), list(left, leftCount), list(joined, joinedCount));
      };

      const registered = {
        deliver: koffi.register(onMessage, koffi.pointer(deliver)),
        change: koffi.register(onChange, koffi.pointer(change)),
        ring: koffi.register((_: bigint, id: RingId) => callbacks.ring(ringName(id)), koffi.pointer(ring)),
      };
      // Flag 1: also deliver the current ring.
      const data = { version: 1, ...registered, flags: 1 };
      return {
        call: { async: (handle, done) => initialize.async(handle, 1, data, null, done) },
        release: () => Object.values(registered).forEach(koffi.unregister),
      };
    },
    descriptor: cpg.func("int cpg_fd_get(uint64_t handle, int *descriptor)"),
    dispatch: cpg.func("int cpg_dispatch(uint64_t handle, int how)"),
    close: cpg.func("int cpg_finalize(uint64_t handle)"),
    join: cpg.func("int cpg_join(uint64_t handle, const void *name)"),
    local: cpg.func("int cpg_local_get(uint64_t handle, uint32_t *node)"),
    send: cpg.func("int cpg_mcast_joined(uint64_t handle, int guarantee, const void *pieces, uint32_t count)"),
  };
}

function bindQuorum(koffi: Koffi): Libraries["quorum"] {
  const library = koffi.load("libquorum.so.5");
  const notify = koffi.proto("void", ["uint64_t", "uint32_t", koffi.struct(RING_ID), "uint32_t", "void *"]);
  const model = koffi.struct({ version: "int", notify: koffi.pointer(notify), nodes: "void *" });
  const initialize = library.func("quorum_model_initialize", "int", [
    "uint64_t *",
    "int",
    koffi.pointer(model),
    "uint32_t *",
    "void *",
  ]);

  return {
    open: (callbacks) => {
      const onQuorum = (_: bigint, quorate: number, id: RingId) => callbacks.quorum(ringName(id), quorate !== 0);
      const registered = koffi.register(onQuorum, koffi.pointer(notify));
      const data = { version: 1, notify: registered, nodes: null };
      const provider = new Uint32Array(1);
      return {
        call: { async: (handle, done) => initialize.async(handle, 1, data, provider, null, done) },
        release: () => koffi.unregister(registered),
      };
    },
    descriptor: library.func("int quorum_fd_get(uint64_t handle, int *descriptor)"),
    dispatch: library.func("int quorum_dispatch(uint64_t handle, int how)"),
    close: library.func("int quorum_finalize(uint64_t handle)"),
    track: library.func("int quorum_trackstart(uint64_t handle, uint32_t flags)"),
  };
}

function bindVotes(koffi: Koffi): Libraries["votes"] {
  const library = koffi.load("libvotequorum.so.8");
  const quorum = koffi.proto("void", ["uint64_t", "uint64_t", "uint32_t", "uint32_t", "void *"]);
  const expected = koffi.proto("void", ["uint64_t", "uint64_t", "uint32_t"]);
  const model = koffi.struct({ quorum: koffi.pointer(quorum), expected: koffi.pointer(expected), nodes: "void *" });
  const initialize = library.func("votequorum_initialize", "int", ["uint64_t *", koffi.pointer(model)]);
  return {
    open: (callbacks) => {
      const registered = {
        quorum: koffi.register(() => callbacks.votes(), koffi.pointer(quorum)),
        expected: koffi.register(() => callbacks.votes(), koffi.pointer(expected)),
      };
      return {
        call: { async: (handle, done) => initialize.async(handle, { ...registered, nodes: null }, done) },
        release: () => Object.values(registered).forEach(koffi.unregister),
      };
    },
    descriptor: library.func("int votequorum_fd_get(uint64_t handle, int *descriptor)"),
    dispatch: library.func("int votequorum_dispatch(uint64_t handle, int how)"),
    close: library.func("int votequorum_finalize(uint64_t handle)"),
    track: library.func("int votequorum_trackstart(uint64_t handle, uint64_t context, uint32_t flags)"),
    info: library.func("int votequorum_getinfo(uint64_t handle, uint32_t node, void *info)"),
  };
}

function bindMap(koffi: Koffi): Libraries["map"] {
  const cmap = koffi.load("libcmap.so.4");
  return {
    open: cmap.func("int cmap_initialize(uint64_t *handle)"),
    iterate: cmap.func("int cmap_iter_init(uint64_t handle, const char *prefix, uint64_t *iterator)"),
    next: cmap.func("int cmap_iter_next(uint64_t handle, uint64_t iterator, void *name, uint64_t *length, int *type)"),
    get: cmap.func("int cmap_get(uint64_t handle, const char *name, void *value, uint64_t *length, int *type)"),
    close: cmap.func("int cmap_finalize(uint64_t handle)"),
  };
}
