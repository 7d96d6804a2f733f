// Machines for comparisons with Pacemaker and Corosync, which ../shared/lab/real-cluster boots. scripts/systole-cluster
// has the same commands, names and addresses, so that one test can drive either manager.

import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { eventually } from "../eventually.ts";
import type { Scope } from "../scope.ts";
import { PROGRAM } from "./cluster.ts";
import { attempt, type Command, type CommandResult, outputOf, runSync } from "./command.ts";
import { keepLogs } from "./logs.ts";
import { type Machines, prefixedMachines } from "./machine.ts";
import { type Requirement, sharedPath } from "./requires.ts";

export type Manager = "systole" | "pacemaker";

export const NODES = ["n1", "n2", "n3"] as const;
export const CLIENT_ADDRESS = "10.77.0.254";
export const COROSYNC: readonly Requirement[] = ["../shared/lab", "namespaces", { corosync: "corosync" }];

/** Only decides how long a command that hangs takes. */
const COMMAND_TIMEOUT_MS = 300_000;
const SCRIPTS = {
  systole: join(import.meta.dirname, "scripts/systole-cluster"),
  pacemaker: sharedPath("../shared/lab/real-cluster"),
};
/** As long as Systole's detection timeout there. */
const UP_OPTIONS = { systole: [], pacemaker: ["--token", "10000"] };
const LOGS = ["console", "etc/systole/node.log", "log/corosync/corosync.log", "log/pacemaker/pacemaker.log"];
/** The scripts refuse any directory outside /tmp. */
const PARENT = tmpdir().startsWith("/tmp/") ? tmpdir() : "/tmp";

export class Testbed {
  readonly manager: Manager;
  /** All machines see it at this path. Its `bin` is first in their PATH. */
  readonly directory: string;
  readonly #options;

  constructor(manager: Manager, directory = mkdtempSync(join(PARENT, "systole-testbed-"))) {
    this.manager = manager;
    this.directory = directory;
    chmodSync(directory, 0o755);

    const PATH = `${directory}/bin:${process.env["PATH"]}`;
    const env = { PATH, HOME: directory, LAB_DIR: this.path(), LAB_BUILD: dirname(PROGRAM), LC_ALL: "C.UTF-8" };
    const { NODE_COMPILE_CACHE, SYSTOLE_FAVOUR_SPEED } = process.env;
    // The kernel shares CPU time between sessions, so testbeds in one session would wait for each other.
    this.#options = {
      env: { ...env, NODE_COMPILE_CACHE, SYSTOLE_FAVOUR_SPEED },
      timeout: COMMAND_TIMEOUT_MS,
      detached: true,
    };
  }

  /** Three machines and a client, which are removed when the scope ends. */
  static async boot(scope: Scope, manager: Manager, upOptions: Command): Promise<Testbed> {
    const testbed = new Testbed(manager);
    scope.after(() => testbed.remove());
    await testbed.control("up", `${NODES.length}`, ...upOptions);
    // Without a MAC address of its own, a bridge changes it when a machine is plugged in.
    await testbed.sh("client", `ip link set br0 address 02:00:00:00:00:fe; ip addr add ${CLIENT_ADDRESS}/24 dev br0`);
    return testbed;
  }

  /** The same, once all nodes are online. */
  static async start(scope: Scope, manager: Manager, upOptions: Command = UP_OPTIONS[manager]): Promise<Testbed> {
    const testbed = await Testbed.boot(scope, manager, upOptions);
    await testbed.rejoin();
    return testbed;
  }

  /** Powers on each node that is off, reboots these, and waits until all have joined. */
  async rejoin(...rebooted: readonly string[]): Promise<void> {
    const joined = async () =>
      (await this.attempt("n1", "cibadmin -Q")).out.match(/ crmd="online"[^>]* join="member"/g)?.length;

    for (const node of rebooted) await this.control("kill", node);
    const off = NODES.filter((node) => this.pid(node) === undefined);
    if (off.length > 0)
      await eventually(async () => (await joined()) === NODES.length - off.length, `${off} is offline`);

    for (const node of off) await this.control("start", node);
    await eventually(async () => (await joined()) === NODES.length, "all nodes have joined");
  }

  /** A path in the script's state, which has a directory for each machine. */
  path(...names: readonly string[]): string {
    return join(this.directory, "machines", ...names);
  }

  /** The init process of a machine, or undefined while it is off. */
  pid(machine: string): string | undefined {
    const file = this.path(machine, "pid");
    return existsSync(file) ? readFileSync(file, "utf8").trim() : undefined;
  }

  /** A machine's root directory as seen from outside, or undefined while it is off. */
  root(machine: string): string | undefined {
    const pid = this.pid(machine);
    return pid && `/proc/${pid}/root`;
  }

  /** Runs a command of the script, such as `kill n2` (a power cut), `start n2` or `cut n2` (its link). */
  async control(...words: Command): Promise<void> {
    outputOf(await attempt([SCRIPTS[this.manager], ...words], this.#options), words.join(" "));
  }

  /** The same, synchronously. Returns the output. */
  run(...words: Command): string {
    return runSync([SCRIPTS[this.manager], ...words], this.#options);
  }

  /** The prefix that runs a command on a machine, or on the "client". */
  login(place: string): Command {
    if (place === "client") return ["nsenter", "--target", `${this.pid("hub")}`, "--net", "--"];
    return ["nsenter", "--target", this.pid(place) ?? "off", "-n", "-m", "-u", "-i", "-p", "--wd=/", "--"];
  }

  /** Runs a shell script there as root. */
  attempt(place: string, script: string): Promise<CommandResult> {
    return attempt([...this.login(place), "bash", "-eo", "pipefail", "-c", script], this.#options);
  }

  /** The same, but it must succeed. Resolves with its output. */
  async sh(place: string, script: string): Promise<string> {
    return outputOf(await this.attempt(place, script), script);
  }

  remove(): void {
    const machines = existsSync(this.path()) ? readdirSync(this.path()) : [];
    const logs = machines.flatMap((machine) => LOGS.map((log) => this.path(machine, log)));
    keepLogs(this.directory, logs);

    this.run("down");
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Machines n1, n2, ... whose Corosync daemons form one ring. */
export class CorosyncRing extends Testbed {
  constructor(nodes: number, ...upOptions: Command) {
    super("pacemaker");
    this.run("up", `${nodes}`, ...upOptions);
    for (let id = 1; id <= nodes; id += 1) this.#waitForDaemon(`n${id}`);
  }

  enter(node: string): Command {
    return besideDaemon(this.path(node, "pid"));
  }

  /** Returns once the daemon is gone. Until then it holds its lock, and a new one would exit. */
  killDaemon(node: string): void {
    this.run("exec", node, "sh", "-c", "while pkill -KILL --exact corosync; do sleep 0.05; done");
  }

  signalDaemon(node: string, signal: "STOP" | "CONT"): void {
    this.run("exec", node, "sh", "-c", `kill -${signal} $(pidof corosync)`);
  }

  startDaemon(node: string): void {
    this.run("exec", node, "sh", "-c", "setsid corosync -f >/dev/null 2>&1 </dev/null &");
    this.#waitForDaemon(node);
  }

  /** Restarts a killed machine. */
  start(node: string): void {
    this.run("start", node);
    this.#waitForDaemon(node);
  }

  #waitForDaemon(node: string): void {
    this.run(
      "exec",
      node,
      "sh",
      "-c",
      "for i in $(seq 1800); do corosync-cmapctl -g totem.version && exit; sleep 0.1; done; exit 1",
    );
  }
}

/** Runs each node of a `Cluster` beside the foreign daemon of the same name. */
export function machinesOf(host: { enter(name: string): Command }): Machines {
  return prefixedMachines(({ name }) => host.enter(name));
}

/**
 * The prefix that joins the network and shared memory of the machine whose init process is in `pidFile`. The command
 * stays visible to the other nodes' fence devices, which kill the processes that they can see.
 */
export function besideDaemon(pidFile: string): Command {
  const pid = readFileSync(pidFile, "utf8").trim();
  const inside = ["nsenter", "--target", pid, "--mount", "--net", "--ipc", "--wd=/", "--"];
  return [...inside, "unshare", "--mount", "sh", "-c", 'mount -t proc proc /proc && exec "$0" "$@"'];
}
