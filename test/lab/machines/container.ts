// A machine with its own process ids, host name and boot id, and an init process that outlives the daemon. The kernel
// decides which processes belong to it, so a power cut does not rely on the code under test. Needs "namespaces".

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { allPids, procText } from "../../../runtime/os/processes/proc.ts";
import { type Command, PID_NAMESPACE } from "../command.ts";
import { type Environment, Machine, type Machines } from "../machine.ts";

/** Starts the daemon once for each line of input, and reports its start and exit. */
const INIT = `mount --bind "$1" /proc/sys/kernel/random/boot_id && hostname "$2" && shift 2 || exit 1
echo up
while read -r word; do
  "$@" </dev/null >&2 &
  echo "started $!"
  wait "$!"
  echo "ended $?"
done`;

export const containers: Machines<Container> = (node, network) => new Container(node, network);

export class Container extends Machine {
  /** Called when the daemon has exited, or was killed (128 plus the signal), and the machine is still on. */
  onDaemonExit: (code: number) => void = () => {};
  /** Resolves when the init process of the last start runs. */
  booted: Promise<unknown> = Promise.resolve();
  /** As seen from outside. */
  #initPid: number | undefined;
  #daemonPid: number | undefined;

  /** As seen from outside; undefined while the daemon does not run. */
  get daemonPid(): number | undefined {
    return this.#daemonPid;
  }

  override enter(): Command {
    return ["nsenter", "--target", `${this.#initPid}`, "--mount", "--uts", "--net", "--pid"];
  }

  override start(daemon: Command, environment: Environment = {}): void {
    assert.ok(!this.isRunning, `${this.node.name} is on: use restartDaemon`);
    const bootId = join(this.node.directory, "boot-id");
    writeFileSync(bootId, `${randomUUID()}\n`);

    const init = ["bash", "--norc", "-c", INIT, "init", bootId, this.node.name, ...daemon];
    const child = this.launch([...this.enterNetwork(), ...PID_NAMESPACE, "--uts", ...init], environment, true);
    assert.ok(child.stdin && child.stdout);
    // A power cut breaks the pipe.
    child.stdin.on("error", () => {});
    child.once("exit", () => {
      this.#initPid = undefined;
      this.#daemonPid = undefined;
    });

    const lines = createInterface(child.stdout);
    lines.on("line", (line) => child === this.child && this.isRunning && this.#onReport(line));
    this.booted = Promise.race([once(lines, "line"), once(child, "exit")]);
  }

  /** Does nothing while the daemon runs, or the machine is off. */
  restartDaemon(): void {
    if (this.#initPid !== undefined && this.#daemonPid === undefined) this.child?.stdin?.write("start\n");
  }

  override signal(signal: NodeJS.Signals): void {
    kill(this.#daemonPid, signal);
  }

  override async powerOff(): Promise<void> {
    await this.booted;
    kill(this.#initPid, "SIGKILL");
    if (this.isRunning) await this.ended();
  }

  /** Those of the candidates that run on this machine, except init. */
  pids(candidates: readonly number[] = allPids()): number[] {
    const namespace = pidNamespace(this.#initPid);
    if (namespace === undefined) return [];
    return candidates.filter((pid) => pid !== this.#initPid && pidNamespace(pid) === namespace);
  }

  protected override async signalAll(signal: NodeJS.Signals): Promise<number> {
    const pids = this.pids();
    for (const pid of [this.#initPid, ...pids]) kill(pid, signal);
    return pids.length;
  }

  #onReport(line: string): void {
    const [word, number] = line.split(" ");
    if (word === "up") {
      this.#initPid = childrenOf(this.child?.pid)[0];
      this.restartDaemon();
    } else if (word === "started") {
      this.#daemonPid = childrenOf(this.#initPid).find((pid) => innerPid(pid) === number);
    } else if (word === "ended") {
      this.#daemonPid = undefined;
      this.onDaemonExit(Number(number));
    }
  }
}

function kill(pid: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(pid, signal);
  } catch {
    // It has just exited.
  }
}

function childrenOf(pid: number | undefined): number[] {
  return procText(`${pid}/task/${pid}/children`)?.match(/\d+/g)?.map(Number) ?? [];
}

function innerPid(pid: number): string | undefined {
  return /^NSpid:.*\s(\d+)$/m.exec(procText(`${pid}/status`) ?? "")?.[1];
}

function pidNamespace(pid: number | undefined): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/pid`);
  } catch {
    return undefined;
  }
}
