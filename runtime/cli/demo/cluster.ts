// Launches the nodes of the demo and of `systole dev` as local processes in one temporary directory. The launcher only
// starts and signals them, so they detect every fault themselves.

import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { ProcessIdentity } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { createKeyFile } from "../../node/config/key.ts";
import { SystoleError } from "../../os/errors.ts";
import { findProcesses, signalProcess } from "../../os/processes/find.ts";
import { untilEvent, type WaitTimeout } from "./idle-timeout.ts";
import type { LinkAddresses } from "./relay.ts";

/**
 * An environment variable that marks every process of a node, with the value `DIRECTORY/NODE`. The demo's fence device
 * "powers off" a node by killing the processes that have it.
 */
export const POWER_MARKER = "SYSTOLE_POWER_DOMAIN";

/** All of 127.0.0.0/8 is local, so each link can have its own network. */
const LINK_NETWORKS = ["127.10", "127.20"] as const;
const WEB_ADDRESS = "127.0.0.80";
const NODE_COUNT = 3;
/** The addresses of the nodes: by link, then by node. */
export const LINKS: readonly (readonly LinkAddresses[])[] = LINK_NETWORKS.map((network) =>
  Array.from({ length: NODE_COUNT }, (_, index) => ({
    own: `${network}.0.${index + 1}`,
    relayed: `${network}.1.${index + 1}`,
  })),
);
/** Ports are tried at random in this range until one is free on every address. */
const FIRST_PORT = 20_000;
const PORT_RANGE = 20_000;
const PORT_ATTEMPTS = 50;
/** Killed processes exit within milliseconds; this allows for a machine that swaps or is overloaded. */
const KILL_TIMEOUT_MS = 60_000;

export interface DemoNode {
  readonly id: number;
  readonly name: string;
  readonly directory: string;
  readonly configPath: string;
  readonly socketPath: string;
  readonly logPath: string;
}

export interface DemoOptions {
  /** The built program, dist/systole.mjs; by default the running one. */
  readonly program?: string;
  /** The name of the cluster. Default: `demo`. */
  readonly name?: string;
  /** At most three, which is the default. */
  readonly nodeCount?: number;
  readonly detectionTimeoutMs?: number;
  /** The nodes reach each other only through a `Relay` on `port`, which the caller starts. */
  readonly relayed?: boolean;
}

export class DemoCluster {
  readonly directory: string;
  readonly nodes: readonly DemoNode[];
  /** The UDP port of all nodes. */
  readonly port: number;
  readonly webAddress = WEB_ADDRESS;
  readonly webPort: number;
  readonly webProgram: string;
  readonly #program: string;
  readonly #children = new Map<string, ChildProcess>();

  private constructor(directory: string, port: number, webPort: number, options: DemoOptions) {
    // Under `npx` the path is a symlink, and demo-web.mjs is next to its target.
    const program = realpathSync(options.program ?? process.argv[1] ?? "");
    this.directory = directory;
    this.port = port;
    this.webPort = webPort;
    this.#program = program;
    this.webProgram = join(dirname(program), "demo-web.mjs");
    this.nodes = Array.from({ length: options.nodeCount ?? NODE_COUNT }, (_, index) => this.#describeNode(index + 1));
    createKeyFile(join(directory, "cluster.key"));
    for (const node of this.nodes) this.#writeConfig(node, options);
  }

  /** Creates the directory, the key and the configuration files, and starts nothing. */
  static async create(options: DemoOptions = {}): Promise<DemoCluster> {
    const port = await freeUdpPort();
    const webPort = await freeTcpPort(WEB_ADDRESS);
    return new DemoCluster(mkdtempSync(join(tmpdir(), `systole-${options.name ?? "demo"}-`)), port, webPort, options);
  }

  start(node: DemoNode, onExit = (): void => {}): void {
    const log = openSync(node.logPath, "a", 0o600);
    const child = spawn(process.execPath, [this.#program, "node", node.configPath], {
      stdio: ["ignore", log, log],
      detached: true,
      env: { ...process.env, [POWER_MARKER]: this.#domain(node), TMPDIR: this.directory },
    });
    closeSync(log);
    this.#children.set(node.name, child);
    child.on("error", () => {});
    child.once("exit", onExit);
  }

  /** A process that is frozen by SIGSTOP counts as running. */
  isRunning(node: DemoNode): boolean {
    const child = this.#children.get(node.name);
    return child?.pid !== undefined && child.exitCode === null && child.signalCode === null;
  }

  /** Undefined while the process runs, and if a signal terminated it. */
  exitStatus(node: DemoNode): number | undefined {
    return this.#children.get(node.name)?.exitCode ?? undefined;
  }

  /** Signals only the node's own process. Its children survive, as after a crash. */
  signal(node: DemoNode, signal: "SIGKILL" | "SIGSTOP" | "SIGCONT" | "SIGTERM"): void {
    this.#children.get(node.name)?.kill(signal);
  }

  /** Resolves to true when the node's process has exited, and to false on timeout. */
  async exited(node: DemoNode, timeout: WaitTimeout): Promise<boolean> {
    const child = this.#children.get(node.name);
    if (child !== undefined) await untilEvent(child, "exit", () => !this.isRunning(node) || undefined, timeout);
    return !this.isRunning(node);
  }

  /** A progress counter: the total size of the logs, which grows while the cluster is active. */
  readonly progress = (): number =>
    this.nodes.reduce((sum, { logPath }) => sum + (statSync(logPath, { throwIfNoEntry: false })?.size ?? 0), 0);

  /** The tail of a node's log, for an error message. */
  lastLog(node: DemoNode, lines = 5): string {
    try {
      return readFileSync(node.logPath, "utf8").trimEnd().split("\n").slice(-lines).join("\n");
    } catch {
      return "(no log)";
    }
  }

  /** The processes that still carry a node's marker. */
  async leftovers(): Promise<readonly ProcessIdentity[]> {
    const found = this.nodes.map((node) => findProcesses({ marker: `${POWER_MARKER}=${this.#domain(node)}` }));
    return (await Promise.all(found)).flat();
  }

  /** Kills every process of the cluster and removes its directory. Idempotent. */
  async dispose(): Promise<void> {
    const deadline = performance.now() + KILL_TIMEOUT_MS;
    while (performance.now() < deadline) {
      const left = await this.leftovers();
      if (left.length === 0) break;
      for (const identity of left) signalProcess(identity, "SIGKILL");
    }
    rmSync(this.directory, { recursive: true, force: true });
  }

  #domain(node: DemoNode): string {
    return `${this.directory}/${node.name}`;
  }

  #describeNode(id: number): DemoNode {
    const name = `n${id}`;
    const directory = join(this.directory, name);
    mkdirSync(directory, { mode: 0o700 });
    return {
      id,
      name,
      directory,
      configPath: join(directory, "node.json"),
      socketPath: join(directory, "control.sock"),
      logPath: join(directory, "log"),
    };
  }

  #writeConfig(node: DemoNode, options: DemoOptions): void {
    const config = {
      cluster: options.name ?? "demo",
      node: node.name,
      nodes: this.nodes.map(({ id, name }, index) => ({
        id,
        name,
        links: LINKS.map((link) => ({
          address: link[index]?.[options.relayed && id !== node.id ? "relayed" : "own"],
          port: this.port,
        })),
      })),
      keyFile: join(this.directory, "cluster.key"),
      stateDirectory: join(node.directory, "state"),
      socket: node.socketPath,
      // The demo runs without root, so it should not warn that it cannot raise its priority.
      warnWithoutPriority: false,
      ...given({ detectionTimeoutMs: options.detectionTimeoutMs }),
    };
    writeFileSync(node.configPath, `${JSON.stringify(config, null, 2)}\n`, { mode: 0o600 });
  }
}

/** A UDP port that is free on every address the nodes will use. */
async function freeUdpPort(): Promise<number> {
  const addresses = LINKS.flat().flatMap(({ own, relayed }) => [own, relayed]);
  for (let tries = 0; tries < PORT_ATTEMPTS; tries += 1) {
    const port = FIRST_PORT + (randomBytes(2).readUInt16BE() % PORT_RANGE);
    const free = await Promise.all(addresses.map((address) => udpPortIsFree(address, port)));
    if (free.every(Boolean)) return port;
  }
  throw new SystoleError(
    "port-used",
    `No UDP port is free on ${addresses[0]} and its neighbours after ${PORT_ATTEMPTS} tries, so the nodes cannot communicate. Stop the programs that listen there, and try again.`,
  );
}

function udpPortIsFree(address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket("udp4");
    socket.once("error", () => resolve(false));
    socket.bind({ address, port, exclusive: true }, () => socket.close(() => resolve(true)));
  });
}

function freeTcpPort(address: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once("error", reject);
    server.listen(0, address, () => {
      const bound = server.address();
      server.close(() => resolve(typeof bound === "object" && bound !== null ? bound.port : 0));
    });
  });
}
