// Starts processes with posix_spawn(3). `node:child_process` would fork, which stops all threads of the node
// (spawn.ts). A request results in the same process either way.

import { EventEmitter } from "node:events";
import { closeSync, constants as fileConstants } from "node:fs";
import { Socket } from "node:net";
import { constants } from "node:os";
import { getSystemErrorName } from "node:util";
import { tryOrUndefined } from "../best-effort.ts";
import { LONGEST_TIMER_MS } from "../deadline.ts";
import { zombieChild } from "../native.ts";
import { type Koffi, nativeModule } from "../native-module.ts";
import { trySignal } from "../processes/proc.ts";
import { placesOf } from "./find-program.ts";
import type { ForklessSpawn, SpawnedProcess, SpawnRequest } from "./spawn.ts";

// Linux: spawn.h, fcntl.h, sys/socket.h, sys/wait.h.
const SETSIGDEF_SETSIGMASK_SETSID = 0x04 | 0x08 | 0x80;
const F_GETFL = 3;
const F_SETFL = 4;
const AF_UNIX = 1;
const SOCK_STREAM_CLOEXEC = 1 | 0x8_0000;
const SOL_SOCKET = 1;
const SO_SNDBUF = 7;
const WNOHANG = 1;
/** More than each of the opaque structures takes. */
const STRUCT_BYTES = 512;
/** The buffer size of a pipe, as in libuv. Readers rely on this bound for what an exited program has left in a pipe. */
const PIPE_BYTES = Int32Array.of(64 * 1024);
const STANDARD_DESCRIPTORS = 3;
const SHELL = "/bin/sh";

const { EACCES, ENOENT, ENOEXEC, ENOTDIR } = constants.errno;

type Calls = ReturnType<typeof declareCalls>;

/** Throws if the C library lacks one: glibc has them all since 2.29. */
function declareCalls(koffi: Koffi) {
  const library = koffi.load(null);
  const call = (signature: string): ((...args: unknown[]) => number) => library.func(`int ${signature}`);
  return {
    spawn: call("posix_spawn(int *, const char *, void *, void *, const char **, const char **)"),
    initAttributes: call("posix_spawnattr_init(void *)"),
    setFlags: call("posix_spawnattr_setflags(void *, short)"),
    setDefaultSignals: call("posix_spawnattr_setsigdefault(void *, void *)"),
    initActions: call("posix_spawn_file_actions_init(void *)"),
    addOpen: call("posix_spawn_file_actions_addopen(void *, int, const char *, int, int)"),
    addDup: call("posix_spawn_file_actions_adddup2(void *, int, int)"),
    addChdir: call("posix_spawn_file_actions_addchdir_np(void *, const char *)"),
    destroyActions: call("posix_spawn_file_actions_destroy(void *)"),
    socketPair: call("socketpair(int, int, int, int *)"),
    setOption: call("setsockopt(int, int, int, int *, int)"),
    control: call("fcntl(int, int, int)"),
    waitFor: call("waitpid(int, int *, int)"),
    errno: () => koffi.errno(),
  };
}

function signalName(number: number): NodeJS.Signals | null {
  const isMatch = (name: string): name is NodeJS.Signals => Reflect.get(constants.signals, name) === number;
  return Object.keys(constants.signals).find(isMatch) ?? null;
}

class Program extends EventEmitter implements SpawnedProcess {
  readonly pid: number | undefined;
  readonly stdio: readonly (Socket | null)[];
  readonly stdin: Socket | null;
  readonly stdout: Socket | null;
  readonly stderr: Socket | null;
  exitCode: number | null = null;
  signalCode: NodeJS.Signals | null = null;
  /** Set while the program runs. This timer keeps the process alive, which the handler of SIGCHLD does not. */
  #keepAlive: NodeJS.Timeout | undefined;

  /** `pipes`: this process's ends, by the descriptor in the program. */
  constructor(pid: number | undefined, pipes: readonly (number | undefined)[]) {
    super();
    this.pid = pid;
    this.stdio = pipes.map((fd, descriptor) =>
      fd === undefined ? null : new Socket({ fd, readable: descriptor > 0 }),
    );
    [this.stdin = null, this.stdout = null, this.stderr = null] = this.stdio;
    if (pid !== undefined) this.#keepAlive = setInterval(() => undefined, LONGEST_TIMER_MS);
  }

  ref(): void {
    this.#keepAlive?.ref();
  }

  unref(): void {
    this.#keepAlive?.unref();
  }

  /** Does nothing after the exit, when the pid may be another's. */
  kill(signal: NodeJS.Signals): void {
    if (this.pid !== undefined && this.#keepAlive !== undefined) trySignal(this.pid, signal);
  }

  /** `status`: as in wait(2). */
  exited(status: number): void {
    clearInterval(this.#keepAlive);
    this.#keepAlive = undefined;
    const signal = status & 0x7f;
    this.exitCode = signal === 0 ? status >> 8 : null;
    this.signalCode = signalName(signal);
    this.stdin?.destroy();
    this.emit("exit", this.exitCode, this.signalCode);

    const open = [this.stdout, this.stderr].flatMap((pipe) => (pipe?.closed === false ? pipe : []));
    const closed = open.map((pipe) => new Promise((resolve) => pipe.once("close", resolve).resume()));
    void Promise.all(closed).then(() => this.emit("close"));
  }
}

function failedProgram(file: string, errorNumber: number): Program {
  const code = getSystemErrorName(-errorNumber);
  const program = new Program(undefined, []);
  process.nextTick(() => program.emit("error", Object.assign(new Error(`spawn ${file} ${code}`), { code })));
  return program;
}

/** What the new process does before it loads the program. Methods return an error number, or 0. */
class FileActions {
  readonly struct = Buffer.alloc(STRUCT_BYTES);
  /** This process's ends, by the descriptor in the program. */
  readonly pipes: (number | undefined)[] = [];
  readonly #programEnds: number[] = [];
  readonly #c: Calls;

  constructor(c: Calls) {
    this.#c = c;
    c.initActions(this.struct);
  }

  add({ stdio, directory }: SpawnRequest): number {
    for (const [descriptor, source] of stdio.entries()) {
      this.pipes.push(undefined);
      const errorNumber = this.#addDescriptor(descriptor, source);
      if (errorNumber !== 0) return errorNumber;
    }
    return this.#c.addChdir(this.struct, directory);
  }

  #addDescriptor(descriptor: number, source: SpawnRequest["stdio"][number]): number {
    const c = this.#c;
    const isStandard = descriptor < STANDARD_DESCRIPTORS;
    if (source === "pipe") return this.#addPipe(descriptor);
    if (source === "ignore") {
      const mode = descriptor === 0 ? fileConstants.O_RDONLY : fileConstants.O_RDWR;
      return isStandard ? c.addOpen(this.struct, descriptor, "/dev/null", mode, 0) : 0;
    }

    // Programs expect their output to block.
    if (isStandard) c.control(source, F_SETFL, c.control(source, F_GETFL, 0) & ~fileConstants.O_NONBLOCK);
    return c.addDup(this.struct, source, descriptor);
  }

  #addPipe(descriptor: number): number {
    const c = this.#c;
    const ends = new Int32Array(2);
    if (c.socketPair(AF_UNIX, SOCK_STREAM_CLOEXEC, 0, ends) !== 0) return c.errno();
    for (const end of ends) c.setOption(end, SOL_SOCKET, SO_SNDBUF, PIPE_BYTES, PIPE_BYTES.byteLength);

    const [nodeEnd = -1, programEnd = -1] = ends;
    this.pipes[descriptor] = nodeEnd;
    this.#programEnds.push(programEnd);
    return c.addDup(this.struct, programEnd, descriptor);
  }

  release({ keepsPipes }: { readonly keepsPipes: boolean }): void {
    this.#c.destroyActions(this.struct);
    for (const end of [...this.#programEnds, ...(keepsPipes ? [] : this.pipes)]) if (end !== undefined) closeSync(end);
  }
}

/** Searches the program's own PATH, by the rules of execvp(3). Returns an error number, or 0. */
function execute(
  { executable, file, args, env, directory }: SpawnRequest,
  spawn: (path: string, words: readonly string[]) => number,
): number {
  const places = file.includes("/") ? [file] : placesOf({ program: file, directory, path: env["PATH"] });
  let isDenied = false;
  let errorNumber = 0;

  for (const place of new Set(executable === undefined ? places : [executable, ...places])) {
    errorNumber = spawn(place, [file, ...args]);
    if (errorNumber === ENOEXEC) return spawn(SHELL, [SHELL, place, ...args]);
    if (![EACCES, ENOENT, ENOTDIR].includes(errorNumber)) return errorNumber;
    isDenied ||= errorNumber === EACCES;
  }
  return isDenied ? EACCES : errorNumber;
}

function start(c: Calls, attributes: Buffer, request: SpawnRequest): Program | undefined {
  const { file, args, env, directory, user } = request;
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  // C would end a text at a null character, and so run another command than the permitted one. Node.js refuses it.
  const hasNull = [file, directory, ...args, ...variables].some((text) => text.includes("\0"));
  if (user !== undefined || hasNull) return undefined;

  const actions = new FileActions(c);
  const pid = new Int32Array(1);
  const spawn = (path: string, words: readonly string[]): number =>
    c.spawn(pid, path, actions.struct, attributes, [...words, null], [...variables, null]);
  const errorNumber = actions.add(request) || execute(request, spawn);

  actions.release({ keepsPipes: errorNumber === 0 });
  return errorNumber === 0 ? new Program(pid[0], actions.pipes) : failedProgram(file, errorNumber);
}

/** For the main thread. Undefined if the C library is too old. */
export function openPosixSpawn(): ForklessSpawn | undefined {
  const koffi = nativeModule();
  const c = tryOrUndefined(() => declareCalls(koffi));
  if (c === undefined) return undefined;

  // A new session, in which no signal is blocked or ignored.
  const attributes = Buffer.alloc(STRUCT_BYTES);
  c.initAttributes(attributes);
  c.setDefaultSignals(attributes, Buffer.alloc(STRUCT_BYTES, 0xff));
  if (c.setFlags(attributes, SETSIGDEF_SETSIGMASK_SETSID) !== 0) return undefined;

  const running = new Map<number, Program>();
  const status = new Int32Array(1);
  const reap = (pid: number): boolean => {
    const program = running.get(pid);
    if (program === undefined || c.waitFor(pid, status, WNOHANG) !== pid) return false;
    running.delete(pid);
    program.exited(status[0] ?? -1);
    return true;
  };
  // Reap at every SIGCHLD, because ../orphans.ts takes a zombie that survives the signal for an orphan.
  process.on("SIGCHLD", () => {
    // Ask the kernel which child has exited. Polling each of thousands of services would take longer than their stops.
    let zombie = zombieChild();
    while (zombie !== undefined && reap(zombie)) zombie = zombieChild();
    // The kernel names only one zombie. If that was not started here, it hides the others, so poll them all.
    if (zombie !== undefined) for (const pid of [...running.keys()]) reap(pid);
  });

  return (request) => {
    const program = start(c, attributes, request);
    if (program?.pid !== undefined) running.set(program.pid, program);
    return program;
  };
}
