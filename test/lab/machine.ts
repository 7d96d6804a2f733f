// The machine of one node. The plain kind is a process with all that it has started; the kinds in machines/ add
// isolation. All are started, frozen and powered off through the same methods.

import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { findProcesses, signalProcess } from "../../runtime/os/processes/find.ts";
import type { ProcessIdentity } from "../../sdk/mod.ts";
import { eventually } from "../eventually.ts";
import { type Command, PID_NAMESPACE, WAIT_MS } from "./command.ts";
import type { Network } from "./network.ts";

/** The environment variable that identifies a machine's processes. Its value is the node's directory. */
export const POWER_MARKER = "SYSTOLE_POWER_DOMAIN";

/** A node's identity and files. */
export interface ClusterNode {
  readonly id: number;
  readonly name: string;
  readonly directory: string;
  readonly configPath: string;
  readonly socketPath: string;
  readonly logPath: string;
}

export type Environment = Readonly<Record<string, string>>;

/** Makes the machine of a node: the `machines` option of a cluster. */
export type Machines<Kind extends Machine = Machine> = (node: ClusterNode, network: Network | undefined) => Kind;

export class Machine {
  readonly node: ClusterNode;
  protected readonly network: Network | undefined;
  protected child: ChildProcess | undefined;

  constructor(node: ClusterNode, network: Network | undefined) {
    this.node = node;
    this.network = network;
  }

  /** Whether the process of the last start still exists. */
  get isRunning(): boolean {
    return this.child?.exitCode === null && this.child.signalCode === null;
  }

  /** Called once, before any other method. */
  async prepare(): Promise<void> {}

  /** The prefix that runs a command on this machine. */
  enter(): Command {
    return this.enterNetwork();
  }

  /** Powers the machine on, and runs its daemon. The output goes to the node's log. */
  start(daemon: Command, environment: Environment = {}): void {
    this.launch([...this.enter(), ...daemon], environment);
  }

  /** Signals only the daemon. Its children keep running. */
  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  /** Stops all processes, as on a hung machine. */
  async freeze(): Promise<void> {
    await this.signalAll("SIGSTOP");
  }

  async resume(): Promise<void> {
    await this.signalAll("SIGCONT");
  }

  /** Cuts the power. Resolves when no process is left. */
  async powerOff(): Promise<void> {
    await eventually(async () => (await this.signalAll("SIGKILL")) === 0, `${this.node.name} is off`);
  }

  /** Resolves with the exit code or signal of the process of the last start. */
  async ended(timeoutMs = WAIT_MS): Promise<number | string> {
    const { child, node } = this;
    if (child === undefined) throw new Error(`${node.name} was not started`);
    if (this.isRunning) {
      await once(child, "exit", { signal: AbortSignal.timeout(timeoutMs) }).catch(() => {
        throw new Error(`${node.name} did not end within ${timeoutMs} ms\n${this.log()}`);
      });
    }
    return child.exitCode ?? child.signalCode ?? "unknown";
  }

  processes(): Promise<ProcessIdentity[]> {
    return findProcesses({ marker: `${POWER_MARKER}=${this.node.directory}` });
  }

  /** The last lines of the log. */
  log(lines = 15): string {
    if (!existsSync(this.node.logPath)) return "(no log)";
    return readFileSync(this.node.logPath, "utf8").trimEnd().split("\n").slice(-lines).join("\n");
  }

  async dispose(): Promise<void> {
    await this.powerOff();
  }

  protected enterNetwork(): Command {
    return this.network?.enter(this.node.id) ?? [];
  }

  /** Resolves with the number of processes. */
  protected async signalAll(signal: NodeJS.Signals): Promise<number> {
    const processes = await this.processes();
    for (const identity of processes) signalProcess(identity, signal);
    return processes.length;
  }

  /** Spawns the first process. With a console, its input and output are pipes. */
  protected launch([program = "", ...words]: Command, environment: Environment, hasConsole = false): ChildProcess {
    const log = openSync(this.node.logPath, "a", 0o600);
    const stdio: StdioOptions = hasConsole ? ["pipe", "pipe", log] : ["ignore", log, log];
    const env = { ...process.env, [POWER_MARKER]: this.node.directory, ...environment };
    // The kernel shares CPU time between sessions, so each machine gets one.
    this.child = spawn(program, words, { stdio, env, detached: true }).on("error", () => {});
    closeSync(log);
    return this.child;
  }
}

/** Plain machines whose daemon runs behind a prefix, which is computed at each start. */
export function prefixedMachines(prefixOf: (node: ClusterNode) => Command): Machines {
  class PrefixedMachine extends Machine {
    override start(daemon: Command, environment?: Environment): void {
      super.start([...prefixOf(this.node), ...daemon], environment);
    }
  }
  return (node, network) => new PrefixedMachine(node, network);
}

/** All processes end with the daemon, as in a reset by a watchdog. */
export const resettingMachines = prefixedMachines(() => PID_NAMESPACE);
