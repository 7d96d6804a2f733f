// Waits for descriptors that Node.js has no class for, in the event loop.
//
// Sources: pidfd_open(2), epoll(7), netlink(7), rtnetlink(7).

import { constants } from "node:fs";
import { nativeCalls } from "../native-module.ts";
import type { Cancel } from "./source.ts";

/** The same number on all architectures. Its wrapper needs glibc 2.36. */
const SYS_PIDFD_OPEN = 434;
const CLOEXEC = 0x8_0000;
const EPOLL_CTL_ADD = 1;
const EPOLLIN_EDGE_TRIGGERED = 0x8000_0001;
/** Enough for a struct epoll_event, whose padding depends on the architecture. It begins with the events. */
const EPOLL_EVENT_WORDS = 4;
const AF_NETLINK = 16;
const SOCK_RAW = 3;
const NETLINK_ROUTE = 0;

type InThread<Arguments extends unknown[]> = (
  ...args: [...Arguments, done: (error: unknown, result: number) => void]
) => void;
type Transfer = [socket: number, bytes: Uint8Array, length: number, flags: number];

/** A classic BPF program, and the number of its steps. */
export interface Filter {
  readonly count: number;
  readonly program: Uint8Array;
}

interface Calls {
  readonly pidDescriptor: (number: number, pid: number, flags: number) => number;
  readonly open: (path: string, flags: number) => number;
  readonly close: (descriptor: number) => number;
  readonly epollCreate: (flags: number) => number;
  readonly epollControl: (epoll: number, operation: number, descriptor: number, event: Uint32Array) => number;
  readonly epollWait: (epoll: number, events: Uint32Array, most: number, timeoutMs: number) => number;
  readonly socket: (family: number, type: number, protocol: number) => number;
  readonly bind: (socket: number, address: Uint8Array, length: number) => number;
  readonly send: (...args: Transfer) => number;
  readonly sendTo: (...args: [...Transfer, address: Uint8Array, addressLength: number]) => number;
  readonly receive: (...args: Transfer) => number;
  readonly sendInThread: InThread<Transfer>;
  readonly receiveInThread: InThread<Transfer>;
  readonly closeInThread: InThread<[descriptor: number]>;
  readonly setOption: (socket: number, level: number, name: number, value: Uint8Array, length: number) => number;
  /** Sets an option whose value is a struct sock_fprog. */
  readonly setFilter: (socket: number, level: number, name: number, filter: Filter) => number;
  readonly errno: () => number;
  /** The descriptor must stay open until it is cancelled. */
  readonly poll: (descriptor: number, onReadable: () => void) => Cancel;
}

export const systemCalls = nativeCalls((koffi): Calls => {
  const c = koffi.load(null);
  const close = c.func("int close(int descriptor)");
  const send = c.func("long send(int socket, const uint8_t *bytes, size_t length, int flags)");
  const receive = c.func("long recv(int socket, uint8_t *bytes, size_t length, int flags)");
  const filter = koffi.struct({ count: "unsigned short", program: "const uint8_t *" });
  const setFilter = c.func("setsockopt", "int", ["int", "int", "int", koffi.pointer(filter), "unsigned int"]);
  return {
    pidDescriptor: c.func("long syscall(long number, long pid, long flags)"),
    open: c.func("int open(const char *path, int flags)"),
    close,
    epollCreate: c.func("int epoll_create1(int flags)"),
    epollControl: c.func("int epoll_ctl(int epoll, int operation, int descriptor, uint32_t *event)"),
    epollWait: c.func("int epoll_wait(int epoll, uint32_t *events, int most, int timeoutMs)"),
    socket: c.func("int socket(int family, int type, int protocol)"),
    bind: c.func("int bind(int socket, const uint8_t *address, unsigned int length)"),
    send,
    sendTo: c.func(
      "long sendto(int socket, const uint8_t *bytes, size_t length, int flags, const uint8_t *address, unsigned int addressLength)",
    ),
    receive,
    sendInThread: send.async,
    receiveInThread: receive.async,
    closeInThread: close.async,
    setOption: c.func("int setsockopt(int socket, int level, int name, const uint8_t *value, unsigned int length)"),
    setFilter: (socket, level, name, value) => setFilter(socket, level, name, value, koffi.sizeof(filter)),
    errno: () => koffi.errno(),
    poll(descriptor, onReadable) {
      const handle = koffi.node.poll(descriptor, { readable: true }, onReadable);
      handle.unref();
      return () => handle.close();
    },
  };
});

/** Polls a descriptor, and closes it when cancelled. */
function pollAndClose(calls: Calls, descriptor: number, onReadable: () => void): Cancel {
  let stop: Cancel | undefined = calls.poll(descriptor, onReadable);
  return () => {
    if (stop === undefined) return;
    stop();
    stop = undefined;
    calls.close(descriptor);
  };
}

/**
 * Calls back once, when the process has exited. Undefined if there is no such process, or the kernel is older than 5.3.
 */
export function watchExit(pid: number, onExit: () => void): Cancel | undefined {
  const calls = systemCalls();
  const descriptor = calls.pidDescriptor(SYS_PIDFD_OPEN, pid, 0);
  if (descriptor < 0) return undefined;

  const cancel = pollAndClose(calls, descriptor, () => {
    cancel();
    onExit();
  });
  return cancel;
}

/**
 * Calls back whenever the kernel wakes the descriptor's readers, and closes it when cancelled. The event loop cannot
 * poll these descriptors itself: a mount table is always readable, and it gives up on a socket that has overflowed.
 */
export function watchEdges(descriptor: number, onEdge: () => void): Cancel | undefined {
  const calls = systemCalls();
  if (descriptor < 0) return undefined;

  const event = new Uint32Array(EPOLL_EVENT_WORDS).fill(EPOLLIN_EDGE_TRIGGERED, 0, 1);
  const epoll = calls.epollCreate(CLOEXEC);
  if (epoll < 0 || calls.epollControl(epoll, EPOLL_CTL_ADD, descriptor, event) !== 0) {
    if (epoll >= 0) calls.close(epoll);
    calls.close(descriptor);
    return undefined;
  }

  const cancel = pollAndClose(calls, epoll, () => {
    calls.epollWait(epoll, event, 1, 0);
    onEdge();
  });
  return () => {
    cancel();
    calls.close(descriptor);
  };
}

/** Negative on failure. */
export function openForReading(path: string): number {
  return systemCalls().open(path, constants.O_RDONLY | CLOEXEC);
}

/** Non-blocking. Negative on failure. */
export function openNetlinkSocket(protocol: number): number {
  return systemCalls().socket(AF_NETLINK, SOCK_RAW | CLOEXEC | constants.O_NONBLOCK, protocol);
}

/** A non-blocking routing socket that is a member of these multicast groups. Negative on failure. */
export function openRouteSocket(groups: number): number {
  const calls = systemCalls();
  const socket = openNetlinkSocket(NETLINK_ROUTE);
  if (socket < 0) return -1;

  // struct sockaddr_nl, in the machine's byte order: family, padding, port, groups.
  const address = new Uint8Array(12);
  new Uint16Array(address.buffer)[0] = AF_NETLINK;
  new Uint32Array(address.buffer)[2] = groups;
  if (calls.bind(socket, address, address.length) === 0) return socket;

  calls.close(socket);
  return -1;
}
