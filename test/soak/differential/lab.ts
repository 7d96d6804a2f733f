// Three machines in namespaces (../shared/lab/real-cluster), with the recording agents, a power switch, and either cluster manager.

import { type ChildProcess, execFile, spawn } from "node:child_process";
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
import { LAB } from "../../interop/fence-harness.ts";
import { NODES } from "./configuration.ts";
import { DETECTION_MS, type Manager } from "./managers.ts";

const COMMAND_TIMEOUT_MS = 180_000;
const SWITCH_POLL_MS = 100;
const PATH = "/usr/sbin:/usr/bin:/sbin:/bin";

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function run(program: string, args: readonly string[], env: Readonly<Record<string, string>>): Promise<Outcome> {
  // In a session of its own, as on a real machine. The kernel shares CPU time by session, so labs would otherwise wait for each other.
  return new Promise((resolve) => {
    execFile(
      "setsid",
      [program, ...args],
      { env, timeout: COMMAND_TIMEOUT_MS, maxBuffer: 1 << 24 },
      (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : typeof error.code === "number" ? error.code : -1, stdout, stderr }),
    );
  });
}

export class Lab {
  /** /run/lab on each node. */
  readonly directory: string;
  readonly #manager: Manager;
  /** The process id of the init of each node that has power. */
  readonly #powered = new Map<string, string>();
  readonly #daemons = new Map<string, ChildProcess>();
  readonly #takenInputs = new Set<string>();
  #switch: NodeJS.Timeout | undefined;

  constructor(directory: string, manager: Manager) {
    this.directory = directory;
    this.#manager = manager;
  }

  /** The nodes whose manager was started, and was neither stopped nor powered off. */
  get members(): string[] {
    return NODES.filter((node) => this.#daemons.has(node));
  }

  async up(): Promise<void> {
    const { directory } = this;
    mkdirSync(directory, { recursive: true });
    cpSync(join(import.meta.dirname, "recorder.sh"), join(directory, "agents/lab/recorder"));
    cpSync(join(import.meta.dirname, "fence-recorder.sh"), join(directory, "fence_recorder"));
    writeFileSync(join(directory, "journal"), "");
    this.#manager.prepare(directory);
    // udpu takes much less CPU time than knet.
    const corosync = ["--transport", "udpu", "--token", `${DETECTION_MS}`, "--token-coefficient", "0"];
    await this.#machines("up", "3", "--no-pacemaker", ...corosync);
    for (const node of NODES) await this.#install(node);
    for (const node of NODES) this.#startManager(node);
    this.#switch = setInterval(() => void this.#serveFences(), SWITCH_POLL_MS);
  }

  /** Leaves the files. */
  async down(): Promise<void> {
    clearInterval(this.#switch);
    for (const node of NODES) await this.powerOff(node);
    const hub = join(this.directory, "machines/hub/pid");
    if (existsSync(hub)) process.kill(Number(readFileSync(hub, "utf8")), "SIGKILL");
  }

  on(node: string, ...command: readonly string[]): Promise<Outcome> {
    return run("nsenter", [...this.#enter(node), ...command], { PATH, LC_ALL: "C.UTF-8" });
  }

  async powerOff(node: string): Promise<void> {
    this.#daemons.delete(node);
    if (this.#powered.delete(node)) await this.#machines("kill", node);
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
        await this.#machines("start", node);
        await this.#install(node);
      }
      if (!this.#daemons.has(node)) this.#startManager(node);
    }
  }

  /** Those that Pacemaker has saved since the last call. */
  takeSchedulerInputs(): string[] {
    const files = NODES.flatMap((node) => {
      const directory = join(this.directory, "machines", node, "pacemaker/pengine");
      return readdirSync(directory).map((name) => join(directory, name));
    });
    const fresh = files.filter((file) => file.endsWith(".bz2") && !this.#takenInputs.has(file));
    for (const file of fresh) this.#takenInputs.add(file);
    return fresh.sort((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs).map((file) => readFileSync(file, "base64"));
  }

  #enter(node: string): string[] {
    return ["--target", this.#powered.get(node) ?? "off", "-m", "-u", "-i", "-n", "-p", "--wd=/", "--"];
  }

  async #machines(...args: readonly string[]): Promise<void> {
    const env = { PATH: `${this.directory}/bin:${PATH}`, LAB_DIR: join(this.directory, "machines") };
    const { code, stderr } = await run(join(LAB, "real-cluster"), args, env);
    if (code !== 0) throw new Error(`real-cluster ${args.join(" ")}: ${stderr}`);
  }

  async #install(node: string): Promise<void> {
    this.#powered.set(node, readFileSync(join(this.directory, "machines", node, "pid"), "utf8").trim());
    mkdirSync(join(this.directory, node));
    const commands = [
      `ln -s '${this.directory}' /run/lab`,
      "mount --bind /run/lab/agents /usr/lib/ocf/resource.d",
      "cp /run/lab/fence_recorder /usr/sbin",
      this.#manager.install,
    ];
    const { code, stderr } = await this.on(node, "sh", "-ec", commands.join("\n"));
    if (code !== 0) throw new Error(`The installation on ${node} failed: ${stderr}`);
  }

  #startManager(node: string): void {
    const log = openSync(join(this.directory, `${node}.log`), "a");
    const command = ["sh", "-c", `echo $$ >/run/manager.pid; exec ${this.#manager.daemon}`];
    const daemon = spawn("nsenter", [...this.#enter(node), ...command], {
      env: { PATH },
      detached: true,
      stdio: ["ignore", log, log],
    });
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
