// One machine of the chaos campaign: PID, mount, UTS and network namespaces, a small disk, and an init process that starts the node. A power cut kills the init
// process, and the kernel kills the rest. "Off" means that no process of the machine is left.

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import {
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statfsSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

/** Every boot has its own id, as on a real machine. */
const BOOT = 'mount --bind "$1" /proc/sys/kernel/random/boot_id && hostname "$2" && shift 2 || exit 1';

/** Starts the node once for each line of input, and reports its start and exit. */
const NODE_INIT = `
echo up
while read -r word; do
  "$1" "$2" node "$3" </dev/null >>"$4" 2>&1 &
  node=$!
  echo "started $node"
  wait "$node"
  echo "ended $?"
done`;

const DISK_BYTES = 48 * 1024 * 1024;
const BLOCK = Buffer.alloc(1024 * 1024);

/** Events of a machine. */
export interface MachineEvents {
  /** The node's process has exited or was killed (128 plus the signal), and was not restarted. */
  ended(machine: Machine, code: number): void;
}

export interface MachineOptions {
  readonly id: number;
  readonly folder: string;
  /** Command prefix that runs a program in the machine's network namespace. */
  readonly enter: readonly string[];
  /** The node program that it runs. */
  readonly program: string;
  /** Replaces the init process: a bash script that prints "up" once it has started. */
  readonly init?: string;
  readonly watch: MachineEvents;
}

export class Machine {
  readonly id: number;
  readonly name: string;
  readonly folder: string;
  readonly disk: string;
  readonly socketPath: string;
  readonly configPath: string;
  readonly logPath: string;
  readonly #options: MachineOptions;
  #child: ChildProcess | undefined;
  #booting: Promise<unknown> = Promise.resolve();
  /** Pids in the outer namespace; 0 while there is none. */
  #init = 0;
  #node = 0;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.id = options.id;
    this.name = `n${options.id}`;
    this.folder = join(options.folder, this.name);
    this.disk = join(this.folder, "disk");
    this.socketPath = join(this.folder, "control.sock");
    this.configPath = join(this.folder, "node.json");
    this.logPath = join(this.folder, "log");
    mkdirSync(this.disk, { recursive: true, mode: 0o700 });
    const size = `size=${DISK_BYTES},mode=700`;
    const { status, stderr } = spawnSync("mount", ["-t", "tmpfs", "-o", size, "disk", this.disk], { encoding: "utf8" });
    if (status !== 0) throw new Error(`No disk for ${this.name}: ${stderr}`);
  }

  get on(): boolean {
    return this.#child !== undefined;
  }

  /** Its PID namespace, as returned by `pidNamespace`. */
  get space(): string | undefined {
    return pidNamespace(this.#init);
  }

  /** Powers the machine on, which starts the node. */
  async boot(): Promise<void> {
    if (this.#child !== undefined) return;
    const { enter, program, init = NODE_INIT } = this.#options;
    const bootId = join(this.folder, "boot-id");
    writeFileSync(bootId, `${randomUUID()}\n`);
    const args = [bootId, this.name, process.execPath, program, this.configPath, this.logPath, this.folder];
    const unshare = ["unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"];
    const [first = "", ...more] = [...enter, ...unshare, "bash", "--norc", "-c", `${BOOT}\n${init}`, "init", ...args];
    const errors = openSync(this.logPath, "a", 0o600);
    // A new session, because the kernel shares CPU time between sessions and each machine should get its own share.
    const child = spawn(first, more, { stdio: ["pipe", "pipe", errors], detached: true });
    closeSync(errors);
    this.#child = child;
    if (child.stdin === null || child.stdout === null) throw new Error(`${this.name} has no console`);
    child.stdin.on("error", () => {});
    child.once("exit", () => {
      if (this.#child === child) this.#forget();
    });
    const lines = createInterface(child.stdout);
    lines.on("line", (line) => this.#hear(child, line));
    this.#booting = Promise.race([once(lines, "line"), once(child, "exit")]);
    await this.#booting;
  }

  /** Cuts the power. Resolves when no process of the machine is left. */
  async cut(): Promise<void> {
    // Until the init process exists, killing its parent could leave it behind.
    await this.#booting;
    const child = this.#child;
    if (child === undefined) return;
    const gone = once(child, "exit");
    kill(this.#init, "SIGKILL");
    await gone;
  }

  /** Command prefix that runs a program on this machine while it is on. */
  get enter(): readonly string[] {
    return ["nsenter", "-t", `${this.#init}`, "-m", "-u", "-n", "-p"];
  }

  /** Starts the node's process, if none runs. */
  startNode(): void {
    if (this.#node === 0) this.#child?.stdin?.write("start\n");
  }

  /** Signals only the node's own process. Its children keep running. */
  signalNode(signal: NodeJS.Signals): void {
    kill(this.#node, signal);
  }

  /** Freezes or resumes every process of the machine. */
  signalAll(signal: "SIGSTOP" | "SIGCONT"): void {
    for (const pid of [this.#init, ...this.processes()]) kill(pid, signal);
  }

  /** All processes of this machine except init. */
  processes(): number[] {
    const { space } = this;
    if (space === undefined) return [];
    return allPids().filter((pid) => pid !== this.#init && pidNamespace(pid) === space);
  }

  /** Fills the disk, or frees the space again. */
  fillDisk(full: boolean): void {
    const path = join(this.disk, "full");
    rmSync(path, { force: true });
    if (!full) return;
    const file = openSync(path, "a");
    try {
      for (let free = freeBytes(this.disk); free > 0; free = freeBytes(this.disk))
        writeSync(file, BLOCK, 0, Math.min(free, BLOCK.length));
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "ENOSPC")) throw error;
    } finally {
      closeSync(file);
    }
  }

  #hear(child: ChildProcess, line: string): void {
    const [word, number] = line.split(" ");
    if (this.#child !== child) return;
    if (word === "up") {
      this.#init = childrenOf(child.pid ?? 0)[0] ?? 0;
      this.startNode();
    } else if (word === "started") {
      this.#node = childrenOf(this.#init).find((pid) => innerPid(pid) === number) ?? 0;
    } else if (word === "ended") {
      this.#node = 0;
      this.#options.watch.ended(this, Number(number));
    }
  }

  #forget(): void {
    this.#child = undefined;
    this.#init = 0;
    this.#node = 0;
  }
}

function kill(pid: number, signal: NodeJS.Signals): void {
  if (pid <= 1) return;
  try {
    process.kill(pid, signal);
  } catch {
    // It has just exited.
  }
}

function freeBytes(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

export function allPids(): number[] {
  return readdirSync("/proc").map(Number).filter(Number.isInteger);
}

function childrenOf(pid: number): number[] {
  const text = readProc(`${pid}/task/${pid}/children`) ?? "";
  return text.trim().split(" ").filter(Boolean).map(Number);
}

/** The pid of a process inside its own namespace. */
function innerPid(pid: number): string | undefined {
  return /^NSpid:.*\s(\d+)$/m.exec(readProc(`${pid}/status`) ?? "")?.[1];
}

export function readProc(path: string): string | undefined {
  try {
    return readFileSync(`/proc/${path}`, "latin1");
  } catch {
    return undefined; // It has just exited.
  }
}

/** The PID namespace of a process, which identifies its machine. */
export function pidNamespace(pid: number): string | undefined {
  try {
    return pid === 0 ? undefined : readlinkSync(`/proc/${pid}/ns/pid`);
  } catch {
    return undefined;
  }
}
