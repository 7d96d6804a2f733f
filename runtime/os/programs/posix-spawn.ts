// Starts programs with posix_spawn(3). `node:child_process` forks instead: that copies the node's page tables, and
// then every page that any thread writes takes a fault. A failover waits for a dozen programs, one after the other.
//
// A program gets the same process either way. Whatever is unusual, and every error, is left to `node:child_process`.

import { EventEmitter } from "node:events";
import { closeSync, constants as fileConstants } from "node:fs";
import { Socket } from "node:net";
import { constants } from "node:os";
import { tryOrUndefined } from "../best-effort.ts";
import { loadKoffi } from "../native.ts";
import type { ProgramRequest, QuickSpawn, SpawnedProcess } from "./child.ts";

// Linux: spawn.h, sys/socket.h, sys/wait.h.
const SETSIGDEF_SETSIGMASK_SETSID = 0x04 | 0x08 | 0x80;
const AF_UNIX = 1;
const SOCK_STREAM_CLOEXEC = 1 | 0x8_0000;
const SOL_SOCKET = 1;
const SO_SNDBUF = 7;
const WNOHANG = 1;
/** More than each of the opaque structures takes. */
const STRUCT_BYTES = 512;
/** As in libuv. Readers rely on a bound for what an exited program has left in a pipe. */
const PIPE_BYTES = Int32Array.of(64 * 1024);
/** A signal handler does not keep this process alive, so a timer does. Any interval works. */
const KEEP_ALIVE_MS = 1_000;

type Calls = ReturnType<typeof declareCalls>;

/** Throws if the C library lacks one: glibc has them all since 2.29. */
function declareCalls(koffi: typeof import("koffi")) {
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
    waitFor: call("waitpid(int, int *, int)"),
  };
}

class Program extends EventEmitter implements SpawnedProcess {
  readonly pid: number;
  readonly stdin: Socket | null;
  readonly stdout: Socket | null;
  readonly stderr: Socket | null;

  /** `pipes`: this process's ends, by the descriptor in the program. */
  constructor(pid: number, pipes: ReadonlyMap<number, number>) {
    super();
    const open = (descriptor: number): Socket | null => {
      const fd = pipes.get(descriptor);
      return fd === undefined ? null : new Socket({ fd, readable: descriptor > 0 });
    };
    this.pid = pid;
    this.stdin = open(0);
    this.stdout = open(1);
    this.stderr = open(2);
  }

  /** `status`: as in wait(2). */
  exited(status: number): void {
    const number = status & 0x7f;
    const signal = Object.entries(constants.signals).find(([, value]) => value === number)?.[0] ?? null;
    this.stdin?.destroy();
    this.emit("exit", number === 0 ? status >> 8 : null, signal);

    const open = [this.stdout, this.stderr].flatMap((pipe) => (pipe?.closed === false ? pipe : []));
    const closed = open.map((pipe) => new Promise((resolve) => pipe.once("close", resolve).resume()));
    void Promise.all(closed).then(() => this.emit("close"));
  }
}

/** Undefined if the program has not been executed. */
function start(c: Calls, attributes: Buffer, request: ProgramRequest): Program | undefined {
  const { executable, file, args, env, directory, hasInput, user } = request;
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  // C would end a text at a null character, and so run another command than the permitted one.
  const hasNull = [file, directory, ...args, ...variables].some((text) => text.includes("\0"));
  if (executable === undefined || user !== undefined || hasNull) return undefined;

  const actions = Buffer.alloc(STRUCT_BYTES);
  const pipes = new Map<number, number>();
  const programEnds: number[] = [];
  const addPipe = (descriptor: number): boolean => {
    const ends = new Int32Array(2);
    if (c.socketPair(AF_UNIX, SOCK_STREAM_CLOEXEC, 0, ends) !== 0) return false;
    for (const end of ends) c.setOption(end, SOL_SOCKET, SO_SNDBUF, PIPE_BYTES, PIPE_BYTES.byteLength);

    const [nodeEnd = -1, programEnd = -1] = ends;
    pipes.set(descriptor, nodeEnd);
    programEnds.push(programEnd);
    return c.addDup(actions, programEnd, descriptor) === 0;
  };

  const pid = new Int32Array(1);
  const isStarted =
    c.initActions(actions) === 0 &&
    (hasInput ? addPipe(0) : c.addOpen(actions, 0, "/dev/null", fileConstants.O_RDONLY, 0) === 0) &&
    [1, 2].every(addPipe) &&
    c.addChdir(actions, directory) === 0 &&
    c.spawn(pid, executable, actions, attributes, [file, ...args, null], [...variables, null]) === 0;

  c.destroyActions(actions);
  for (const end of isStarted ? programEnds : [...programEnds, ...pipes.values()]) closeSync(end);
  return isStarted && pid[0] !== undefined ? new Program(pid[0], pipes) : undefined;
}

/** For the main thread. Undefined without native calls. */
export function openPosixSpawn(): QuickSpawn | undefined {
  const koffi = loadKoffi();
  const c = "problem" in koffi ? undefined : tryOrUndefined(() => declareCalls(koffi));
  if (c === undefined) return undefined;

  // A new session, in which no signal is blocked or ignored.
  const attributes = Buffer.alloc(STRUCT_BYTES);
  c.initAttributes(attributes);
  c.setDefaultSignals(attributes, Buffer.alloc(STRUCT_BYTES, 0xff));
  if (c.setFlags(attributes, SETSIGDEF_SETSIGMASK_SETSID) !== 0) return undefined;

  const running = new Map<Program, NodeJS.Timeout>();
  const status = new Int32Array(1);
  const reap = (program: Program): void => {
    if (c.waitFor(program.pid, status, WNOHANG) !== program.pid) return;
    clearInterval(running.get(program));
    running.delete(program);
    program.exited(status[0] ?? -1);
  };
  // At every signal, because ../orphans.ts takes a zombie that survives one for an orphan.
  process.on("SIGCHLD", () => [...running.keys()].forEach(reap));

  return (request) => {
    const program = start(c, attributes, request);
    if (program !== undefined) running.set(program, setInterval(reap, KEEP_ALIVE_MS, program));
    return program;
  };
}
