// Reads the files of /proc that come from a process's memory: its environment and its command line. Such a read blocks
// for as long as that process hangs on a file system with its memory locked, so a thread makes it, and is replaced when
// it hangs. libuv's few threads are needed elsewhere, and a search through them would take several turns of the event
// loop for each process.

import { Worker } from "node:worker_threads";
import { procText } from "./proc.ts";

export type MemoryFile = "environ" | "cmdline";

/**
 * The thread's program. It posts its thread id, and then the content of each requested file. It is inline, because an
 * upgrade could replace a file.
 */
const READER = `
const { parentPort } = require("node:worker_threads");
const { readFileSync, readlinkSync } = require("node:fs");
parentPort.postMessage(Number(readlinkSync("/proc/thread-self").split("/").pop()));
parentPort.on("message", (path) => {
  let text = "";
  try { text = readFileSync("/proc/" + path, "latin1"); } catch {}
  parentPort.postMessage(text);
});`;

const CHECK_INTERVAL_MS = 250;
/**
 * A read hangs if this many checks in a row find the thread blocked in it. A thread that waits for a CPU does not
 * count.
 */
const BLOCKED_CHECKS = 8;
/** A hung thread takes some MiB until the process that it reads goes on. With this many, nothing more is read. */
const MAX_HUNG_THREADS = 16;
const IDLE_MS = 10_000;

interface Read {
  readonly pid: number;
  readonly path: string;
  readonly resolve: (text: string) => void;
}

/** The processes on which a thread hangs. */
const hung = new Set<number>();
let reader: Reader | undefined;
let isKept = false;

class Reader {
  readonly #worker = new Worker(READER, { eval: true, execArgv: [], env: {} });
  /** The unfinished reads. The thread works on the first. */
  readonly #pending: Read[] = [];
  readonly #idleTimer = setTimeout(() => isKept || this.#pending.length > 0 || this.#retire(), IDLE_MS).unref();
  readonly #checkTimer = setInterval(() => this.#check(), CHECK_INTERVAL_MS);
  #thread: number | undefined;
  #blockedChecks = 0;

  constructor() {
    this.#worker.on("message", (message: number | string) => {
      if (typeof message === "number") this.#thread = message;
      else this.#received(message);
    });
    this.#worker.on("error", () => this.#retire().forEach(readHere));
    this.#worker.unref();
  }

  add(read: Read): void {
    this.#pending.push(read);
    this.#worker.postMessage(read.path);
    this.#checkTimer.ref();
  }

  #received(text: string): void {
    this.#blockedChecks = 0;
    this.#pending.shift()?.resolve(text);
    if (this.#pending.length > 0) return;

    this.#checkTimer.unref();
    this.#idleTimer.refresh();
  }

  #check(): void {
    const [first] = this.#pending;
    if (first === undefined) return;

    const isBlocked = /^State:\s+D/m.test(procText(`self/task/${this.#thread}/status`) ?? "");
    this.#blockedChecks = isBlocked ? this.#blockedChecks + 1 : 0;
    if (this.#blockedChecks < BLOCKED_CHECKS) return;

    hung.add(first.pid);
    this.#worker.once("exit", () => hung.delete(first.pid));
    this.#retire().forEach(submit);
  }

  /** Returns the reads that are not done. */
  #retire(): Read[] {
    if (reader === this) reader = undefined;
    clearInterval(this.#checkTimer);
    clearTimeout(this.#idleTimer);
    this.#worker.removeAllListeners("message");
    void this.#worker.terminate();
    return this.#pending.splice(0);
  }
}

/**
 * Reads in this thread, if no other can start. The read may block, but an overlooked process would do more harm than
 * that small risk.
 */
function readHere({ path, resolve }: Read): void {
  resolve(procText(path) ?? "");
}

function submit(read: Read): void {
  if (hung.has(read.pid) || hung.size >= MAX_HUNG_THREADS) {
    read.resolve("");
    return;
  }

  try {
    reader ??= new Reader();
    reader.add(read);
  } catch {
    readHere(read);
  }
}

/** Starts the thread, unless it exists. Its start takes far longer than a search of all processes. */
export async function startMemoryReader(): Promise<void> {
  if (reader === undefined) await readMemoryFile(process.pid, "cmdline");
}

/** Starts the thread and keeps it, for a caller that cannot wait for its start, such as a fence. */
export function keepMemoryReader(): void {
  void startMemoryReader();
  isKept = true;
}

/**
 * Empty if the process is gone, hangs, is loading a program, or belongs to another user. `thread`: for a process whose
 * main thread has exited.
 */
export async function readMemoryFile(pid: number, file: MemoryFile, thread = pid): Promise<string> {
  const bytes = await new Promise<string>((resolve) => submit({ pid, path: `${pid}/task/${thread}/${file}`, resolve }));
  return Buffer.from(bytes, "latin1").toString();
}
