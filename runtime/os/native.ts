// Calls into the C library. The only other native calls are in watch/descriptors.ts, programs/posix-spawn.ts,
// processes/time-slices.ts, files/native-calls.ts and runtime/plugin-host/corosync/.

import { constants as fsConstants } from "node:fs";
import { constants, endianness } from "node:os";
import { tryOrUndefined } from "./best-effort.ts";
import { nativeCalls } from "./native-module.ts";

/** A thread's scheduling policy: SCHED_OTHER or SCHED_RR. */
export type Scheduling =
  /** New threads and processes do not inherit a negative nice value. */
  | { readonly policy: "ordinary" }
  /** `priority`: 1 to 99, higher first. `inherited`: new threads and processes start with the same policy. */
  | { readonly policy: "real-time"; readonly priority: number; readonly inherited: boolean };

/** Resource limits that Node.js cannot set (Linux: sys/resource.h). */
export const RESOURCE = {
  /** File locks: without effect since Linux 2.4, and inherited by all descendants. */
  locks: 10,
  /** Microseconds that a real-time thread may run without blocking before the process gets SIGXCPU. */
  realTime: 15,
} as const;

// Linux: sched.h, sys/wait.h, sys/prctl.h, sys/mman.h.
const SCHED_OTHER = 0;
const SCHED_RR = 2;
const SCHED_RESET_ON_FORK = 0x4000_0000;
const WNOHANG = 1;
const WEXITED = 4;
const WNOWAIT = 0x100_0000;
const P_ALL = 0;
const SIGINFO_BYTES = 128;
/** The pid follows three integers, and is aligned like a pointer. */
const SIGINFO_PID_WORD = ["arm", "ia32"].includes(process.arch) ? 3 : 4;
const PR_SET_CHILD_SUBREAPER = 36;
const F_GETFL = 3;
const F_SETFL = 4;
const MFD_CLOEXEC = 1;

// Linux: sys/socket.h.
const AF_UNIX = 1;
const SOCK_DGRAM_CLOEXEC = 2 | 0x8_0000;
const SOCK_STREAM_CLOEXEC_NONBLOCK = 1 | 0x8_0000 | 0x800;
const MSG_DONTWAIT_NOSIGNAL = 0x40 | 0x4000;
const SOL_SOCKET = 1;
const SO_PEERCRED = 17;
const SO_PEERGROUPS = 59;
/** Linux: NGROUPS_MAX. */
const MAX_GROUPS = 65_536;
/** The size of the first query for a peer's groups. Only a network service that maps users has more. */
const USUAL_GROUPS = 64;

/** A soft and a hard limit. */
type Limits = [bigint | number, bigint | number];

interface CLibrary {
  readonly setScheduler: (id: number, policy: number, priority: readonly [number]) => number;
  readonly limit: (pid: number, resource: number, wanted: Limits | null, present: Limits | null) => number;
  readonly waitFor: (pid: number, status: null, options: number) => number;
  readonly waitId: (type: number, id: number, info: Int32Array, options: number) => number;
  readonly processOption: (option: number, value: number) => number;
  readonly control: (descriptor: number, command: number, flags: number) => number;
  readonly device: (descriptor: number, request: number, value: Int32Array) => number;
  readonly socket: (family: number, type: number, protocol: number) => number;
  readonly connectAsync: (
    socket: number,
    address: Uint8Array,
    addressLength: number,
    done: (error: unknown, result: number) => void,
  ) => void;
  readonly sendTo: (
    socket: number,
    bytes: Uint8Array,
    length: number,
    flags: number,
    address: Uint8Array,
    addressLength: number,
  ) => number;
  readonly socketOption: (
    socket: number,
    level: number,
    name: number,
    value: Uint32Array,
    length: Uint32Array,
  ) => number;
  readonly setAttribute: (path: string, name: string, value: Uint8Array, size: number, flags: number) => number;
  readonly memoryFile: (name: string, flags: number) => number;
  readonly close: (descriptor: number) => number;
  readonly end: (code: number) => void;
  /** Only glibc has it. */
  readonly trim: ((keptBytes: number) => number) | undefined;
  readonly errno: () => number;
}

const library = nativeCalls((koffi): CLibrary => {
  const c = koffi.load(null);
  return {
    setScheduler: c.func("int sched_setscheduler(int id, int policy, const int *priority)"),
    limit: c.func("int prlimit(int pid, int resource, const uint64_t *wanted, _Out_ uint64_t *present)"),
    waitFor: c.func("int waitpid(int pid, int *status, int options)"),
    waitId: c.func("int waitid(int type, int id, int *info, int options)"),
    processOption: c.func("int prctl(int option, unsigned long value)"),
    control: c.func("int fcntl(int descriptor, int command, int flags)"),
    device: c.func("int ioctl(int descriptor, unsigned long request, int *value)"),
    socket: c.func("int socket(int family, int type, int protocol)"),
    connectAsync: c.func("int connect(int socket, const uint8_t *address, unsigned int addressLength)").async,
    sendTo: c.func(
      "long sendto(int socket, const uint8_t *bytes, size_t length, int flags, const uint8_t *address, unsigned int addressLength)",
    ),
    socketOption: c.func("int getsockopt(int socket, int level, int name, uint32_t *value, uint32_t *length)"),
    setAttribute: c.func(
      "int setxattr(const char *path, const char *name, const uint8_t *value, size_t size, int flags)",
    ),
    memoryFile: c.func("int memfd_create(const char *name, unsigned int flags)"),
    close: c.func("int close(int descriptor)"),
    end: c.func("void _exit(int code)"),
    trim: tryOrUndefined(() => c.func("int malloc_trim(size_t keptBytes)")),
    errno: () => koffi.errno(),
  };
});

/** malloc_trim: returns freed memory to the system. Compilation leaves some MiB behind. */
export function releaseFreeMemory(): void {
  library().trim?.(0);
}

/**
 * Sets a thread's scheduling policy. Id 0 is the calling thread; a pid is that process's main thread. Returns 0 or an
 * errno (`os.constants.errno`): EPERM if not permitted, ESRCH if the thread is gone.
 */
export function setScheduling(threadId: number, scheduling: Scheduling): number {
  const c = library();
  const ordinary = scheduling.policy === "ordinary";
  const flags = !ordinary && scheduling.inherited ? 0 : SCHED_RESET_ON_FORK;
  const policy = (ordinary ? SCHED_OTHER : SCHED_RR) | flags;
  return c.setScheduler(threadId, policy, [ordinary ? 0 : scheduling.priority]) === 0 ? 0 : c.errno();
}

/** The soft limit of this process; undefined on failure. */
export function resourceLimit(resource: number): bigint | undefined {
  const present: Limits = [0, 0];
  return library().limit(0, resource, null, present) === 0 ? BigInt(present[0]) : undefined;
}

/** Sets the soft limit of a process (0: this one), capped by the unchanged hard limit. Returns false on failure. */
export function setResourceLimit(pid: number, resource: number, soft: bigint): boolean {
  const c = library();
  const present: Limits = [0, 0];
  if (c.limit(pid, resource, null, present) !== 0) return false;
  const hard = BigInt(present[1]);
  return c.limit(pid, resource, [soft < hard ? soft : hard, hard], null) === 0;
}

/**
 * _exit(2). `process.exit` first stops the other threads: it waits for one that is in a native call, and aborts if a
 * native library was about to call back into that thread.
 */
export function exitImmediately(code: number): void {
  library().end(code);
}

/**
 * Reaps a terminated child without blocking, and returns whether it did.
 * Not for children of `node:child_process`, which reaps them itself.
 */
export function reapChild(pid: number): boolean {
  return library().waitFor(pid, null, WNOHANG) === pid;
}

/** The pid of a child that is waiting to be reaped, if any. Does not reap it. */
export function zombieChild(): number | undefined {
  const info = new Int32Array(new ArrayBuffer(SIGINFO_BYTES));
  library().waitId(P_ALL, 0, info, WEXITED | WNOHANG | WNOWAIT);
  return info[SIGINFO_PID_WORD] || undefined;
}

/**
 * Makes this process the parent of its orphaned descendants, in place of pid 1. Its children do not inherit that.
 * Returns false on failure.
 */
export function becomeSubreaper(): boolean {
  return library().processOption(PR_SET_CHILD_SUBREAPER, 1) === 0;
}

/** memfd_create(2): the descriptor of an empty file that is in no directory. Undefined on failure. */
export function createMemoryFile(name: string): number | undefined {
  const descriptor = library().memoryFile(name, MFD_CLOEXEC);
  return descriptor === -1 ? undefined : descriptor;
}

/** Sets O_NONBLOCK. Returns false on failure. */
export function setNonBlocking(descriptor: number): boolean {
  const c = library();
  const flags = c.control(descriptor, F_GETFL, 0);
  return flags !== -1 && c.control(descriptor, F_SETFL, flags | fsConstants.O_NONBLOCK) === 0;
}

/** ioctl(2); `value` is read and written. Returns 0 or an errno. */
export function controlDevice(descriptor: number, request: number, value: Int32Array): number {
  const c = library();
  return c.device(descriptor, request, value) === 0 ? 0 : c.errno();
}

/**
 * Sends one datagram to a Unix socket without blocking. A leading "@" selects the abstract namespace.
 * Returns 0 or an errno: EAGAIN if the receiver's queue is full.
 */
export function sendDatagram(path: string, text: string): number {
  const c = library();
  const [address, bytes] = [unixAddress(path.replace(/^@/, "\0")), Buffer.from(text)];
  const socket = c.socket(AF_UNIX, SOCK_DGRAM_CLOEXEC, 0);
  if (socket < 0) return c.errno();
  const sent = c.sendTo(socket, bytes, bytes.length, MSG_DONTWAIT_NOSIGNAL, address, address.length);
  const problem = sent < 0 ? c.errno() : 0;
  c.close(socket);
  return problem;
}

function unixAddress(path: string): Buffer {
  const family = endianness() === "LE" ? [AF_UNIX, 0] : [0, AF_UNIX];
  return Buffer.concat([Buffer.from(family), Buffer.from(path)]);
}

/** Connects to a Unix stream socket in one of libuv's threads. Resolves to the descriptor, or to a negative errno. */
export async function connectInThread(path: string): Promise<number> {
  const c = library();
  const socket = c.socket(AF_UNIX, SOCK_STREAM_CLOEXEC_NONBLOCK, 0);
  if (socket < 0) return -c.errno();

  const address = unixAddress(path);
  const problem = await new Promise<number>((resolve) => {
    c.connectAsync(socket, address, address.length, (_, result) =>
      resolve(result === 0 ? 0 : c.errno() || constants.errno.EIO),
    );
  });
  if (problem === 0) return socket;
  c.close(socket);
  return -problem;
}

/** Credentials of a Unix socket's peer at the time it connected. */
export interface PeerCredentials {
  readonly pid: number;
  readonly uid: number;
  /** Primary and supplementary. */
  readonly groups: readonly number[];
}

/** Undefined if the system does not provide them. */
export function socketPeer(socket: number): PeerCredentials | undefined {
  const c = library();
  const [pid, uid, gid] = option(c, socket, SO_PEERCRED, 3) ?? [];
  if (pid === undefined || uid === undefined || gid === undefined) return undefined;
  const groups = option(c, socket, SO_PEERGROUPS, USUAL_GROUPS) ?? option(c, socket, SO_PEERGROUPS, MAX_GROUPS) ?? [];
  return { pid, uid, groups: [gid, ...groups] };
}

/** A socket option that is an array of numbers; undefined if it is missing or has more than `most`. */
function option(c: CLibrary, socket: number, name: number, most: number): number[] | undefined {
  const value = new Uint32Array(most);
  const length = new Uint32Array([value.byteLength]);
  if (c.socketOption(socket, SOL_SOCKET, name, value, length) !== 0) return undefined;
  return [...value.subarray(0, (length[0] ?? 0) / value.BYTES_PER_ELEMENT)];
}

// Linux: posix_acl_xattr.h. An entry is a tag, permissions and an id.
const ACL_VERSION = 2;
const ACL = { owner: 0x01, owningGroup: 0x04, group: 0x08, most: 0x10, others: 0x20 } as const;
const ACL_READ_WRITE = 6;
const NO_ID = 0xffff_ffff;

/**
 * Sets an ACL that lets only the owner, the owning group and these groups read and write.
 * Returns 0 or an errno: EOPNOTSUPP if the file system has no ACLs.
 */
export function setGroupAcl(path: string, groups: readonly number[]): number {
  const c = library();
  const entries = [
    [ACL.owner, ACL_READ_WRITE, NO_ID],
    [ACL.owningGroup, ACL_READ_WRITE, NO_ID],
    ...[...groups].sort((a, b) => a - b).map((id) => [ACL.group, ACL_READ_WRITE, id]),
    [ACL.most, ACL_READ_WRITE, NO_ID],
    [ACL.others, 0, NO_ID],
  ];
  const list = Buffer.alloc(4 + 8 * entries.length);
  list.writeUInt32LE(ACL_VERSION);
  for (const [at, [tag = 0, allowed = 0, id = 0]] of entries.entries()) {
    list.writeUInt16LE(tag, 4 + 8 * at);
    list.writeUInt16LE(allowed, 6 + 8 * at);
    list.writeUInt32LE(id, 8 + 8 * at);
  }
  return c.setAttribute(path, "system.posix_acl_access", list, list.length, 0) === 0 ? 0 : c.errno();
}
