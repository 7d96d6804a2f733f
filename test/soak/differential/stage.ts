// The stage on which a sequence is played: a testbed with the recording agents and either cluster manager.

import { type ChildProcess, spawn } from "node:child_process";
import {
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { eventually } from "../../eventually.ts";
import { attempt, type CommandResult } from "../../lab/command.ts";
import { Testbed } from "../../lab/testbed.ts";
import { NODES } from "./configuration.ts";
import { DETECTION_MS, type Manager } from "./managers.ts";

const SWITCH_POLL_MS = 100;
const PATH = "/usr/sbin:/usr/bin:/sbin:/bin";

export class Stage {
  /** /run/lab on each node. */
  readonly directory: string;
  readonly #manager: Manager;
  readonly #testbed: Testbed;
  readonly #powered = new Set<string>();
  readonly #daemons = new Map<string, ChildProcess>();
  readonly #takenInputs = new Set<string>();
  #switch: NodeJS.Timeout | undefined;

  constructor(directory: string, manager: Manager) {
    this.directory = directory;
    this.#manager = manager;
    this.#testbed = new Testbed("pacemaker", directory);
  }

  /** The nodes whose manager was started, and was neither stopped nor powered off. */
  get members(): string[] {
    return NODES.filter((node) => this.#daemons.has(node));
  }

  async up(): Promise<void> {
    const { directory } = this;
    cpSync(join(import.meta.dirname, "recorder.sh"), join(directory, "agents/lab/recorder"));
    cpSync(join(import.meta.dirname, "fence-recorder.sh"), join(directory, "fence_recorder"));
    writeFileSync(join(directory, "journal"), "");
    this.#manager.prepare(directory);
    // udpu takes much less CPU time than knet.
    const corosync = ["--transport", "udpu", "--token", `${DETECTION_MS}`, "--token-coefficient", "0"];
    await this.#testbed.control("up", "3", "--no-pacemaker", ...corosync);
    for (const node of NODES) await this.#install(node);
    for (const node of NODES) this.#startManager(node);
    this.#switch = setInterval(() => void this.#serveFences(), SWITCH_POLL_MS);
  }

  /** Leaves the files. */
  async down(): Promise<void> {
    clearInterval(this.#switch);
    for (const node of NODES) await this.powerOff(node);
    const hub = this.#testbed.pid("hub");
    if (hub) process.kill(Number(hub), "SIGKILL");
  }

  on(node: string, ...command: readonly string[]): Promise<CommandResult> {
    return attempt([...this.#testbed.login(node), ...command], { env: { PATH, LC_ALL: "C.UTF-8" }, detached: true });
  }

  async powerOff(node: string): Promise<void> {
    this.#daemons.delete(node);
    if (this.#powered.delete(node)) await this.#testbed.control("kill", node);
    rmSync(join(this.directory, node), { recursive: true, force: true });
  }

  isFenced(node: string): boolean {
    return existsSync(join(this.directory, `${node}.off`));
  }

  async stopManager(node: string): Promise<void> {
    const daemon = this.#daemons.get(node);
    await this.on(node, "sh", "-c", "kill $(cat /run/manager.pid)");
    await eventually(() => daemon?.exitCode !== null || daemon.signalCode !== null, `the manager of ${node} exits`);
    this.#daemons.delete(node);
  }

  async startAll(): Promise<void> {
    for (const node of NODES) {
      if (!this.#powered.has(node)) {
        rmSync(join(this.directory, `${node}.off`), { force: true });
        await this.#testbed.control("start", node);
        await this.#install(node);
      }
      if (!this.#daemons.has(node)) this.#startManager(node);
    }
  }

  /** Those that Pacemaker has saved since the last call. */
  takeSchedulerInputs(): string[] {
    const files = NODES.flatMap((node) => {
      const directory = this.#testbed.path(node, "pacemaker/pengine");
      return readdirSync(directory).map((name) => join(directory, name));
    });
    const fresh = files.filter((file) => file.endsWith(".bz2") && !this.#takenInputs.has(file));
    for (const file of fresh) this.#takenInputs.add(file);
    return fresh.sort((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs).map((file) => readFileSync(file, "base64"));
  }

  async #install(node: string): Promise<void> {
    this.#powered.add(node);
    mkdirSync(join(this.directory, node));
    const commands = [
      `ln -s '${this.directory}' /run/lab`,
      "mount --bind /run/lab/agents /usr/lib/ocf/resource.d",
      "cp /run/lab/fence_recorder /usr/sbin",
      this.#manager.install,
    ];
    await this.#testbed.sh(node, commands.join("\n"));
  }

  #startManager(node: string): void {
    const log = openSync(join(this.directory, `${node}.log`), "a");
    const command = ["sh", "-c", `echo $$ >/run/manager.pid; exec ${this.#manager.daemon}`];
    const [program = "", ...words] = [...this.#testbed.login(node), ...command];
    const daemon = spawn(program, words, { env: { PATH }, detached: true, stdio: ["ignore", log, log] });
    closeSync(log);
    this.#daemons.set(node, daemon);
  }

  async #serveFences(): Promise<void> {
    for (const node of NODES) {
      const request = join(this.directory, `${node}.cut`);
      if (!existsSync(request)) continue;
      rmSync(request);
      await this.powerOff(node);
      writeFileSync(join(this.directory, `${node}.off`), "");
    }
  }
}
