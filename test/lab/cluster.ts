// End-to-end test cluster: the built program, one process and directory per node, and the command line. Nodes communicate over two links, on loopback or, where
// permitted, in network namespaces that the test can partition. Everything is cleaned up when the test ends.

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { fileURLToPath } from "node:url";
import { change, runsOn } from "../../runtime/cli/demo/operator.ts";
import { ClusterWatch, type NodeReport } from "../../runtime/cli/demo/watch.ts";
import type { Connection } from "../../runtime/client/connection.ts";
import { statusOfReport } from "../../runtime/client/status-of-report.ts";
import { parseXml } from "../../runtime/compat/xml.ts";
import type { ClusterStatus } from "../../runtime/model/status/schema.ts";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import { findProcesses, signalProcess } from "../../runtime/os/processes/find.ts";
import type { ClusterEvent } from "../../runtime/services/messages.ts";
import { type EventPattern, hasFields } from "../events.ts";
import { freePort } from "../free-port.ts";
import { LINKS, makeNetworks, type Networks } from "./network.ts";

/** The program under test. SYSTOLE_TEST_PROGRAM selects another build. */
export const PROGRAM =
  process.env["SYSTOLE_TEST_PROGRAM"] ?? fileURLToPath(new URL("../../dist/systole.mjs", import.meta.url));

/** Generous: only a very busy machine comes near it. */
export const WAIT_MS = 180_000;

/**
 * Failure detection timeouts. On a starved machine a healthy node may be silent for a second or two. Tests that lose nodes on purpose set `losesNodes` to
 * avoid the long wait.
 */
const DETECTION_MS = { usual: 6_000, short: 1_200 } as const;
/** The same in every cluster, so that all form equally quickly. */
const HEARTBEAT_MS = 160;

/** Tests share one disk: while another one fills an image or installs a package, a sync can take many seconds. */
const PERSIST_TIMEOUT_MS = 60_000;

/** Environment variable on every process of a node, as in the demo. It identifies the processes that a power cut kills. */
const POWER_MARKER = "SYSTOLE_POWER_DOMAIN";

/** One node: its files and, while it runs, its process. */
export interface ClusterNode {
  readonly id: number;
  readonly name: string;
  readonly directory: string;
  readonly configPath: string;
  readonly socketPath: string;
  readonly logPath: string;
}

/** Output and exit code of a command. */
export interface CommandResult {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Returns the command that starts a node's machine; `command` runs the node itself. */
export type Machines = (node: ClusterNode, command: readonly string[]) => readonly string[];

const OWN_PROCESSES: Machines = (_, command) => [
  ...["unshare", "--pid", "--fork", "--kill-child=SIGKILL", "--mount-proc"],
  ...command,
];

export interface ClusterOptions {
  readonly nodes?: number;
  /** Prefix of the node names, before the id. Defaults to "n". */
  readonly prefix?: string;
  /** Use the short detection timeout, for tests that kill, freeze or partition nodes. */
  readonly losesNodes?: boolean;
  /** Give each node a network namespace of its own; see networks.ts. */
  readonly networks?: boolean;
  /**
   * Give each node a PID namespace, whose processes all die together as in a machine reset. A function supplies the command that starts such a machine with
   * the node in it.
   */
  readonly machines?: boolean | Machines;
  /** Additional keys for every node's configuration. */
  readonly config?: Readonly<Record<string, unknown>>;
}

/** The files, processes and networks of a test cluster. */
export class Cluster {
  readonly directory: string;
  readonly nodes: readonly ClusterNode[];
  readonly watch: ClusterWatch;
  readonly networks: Networks | undefined;
  readonly #children = new Map<string, ChildProcess>();
  /** The incarnation before the last start, if the watch still had its report then. */
  readonly #earlier = new Map<number, number>();
  readonly #config: Readonly<Record<string, unknown>>;
  readonly port: number;
  readonly #machines: Machines;

  private constructor(directory: string, port: number, options: ClusterOptions) {
    this.directory = directory;
    this.port = port;
    const { machines = false } = options;
    this.#machines = machines === true ? OWN_PROCESSES : machines || ((_, command) => command);
    const count = options.nodes ?? 3;
    this.networks = options.networks === true ? makeNetworks(count) : undefined;
    this.nodes = Array.from({ length: count }, (_, index) => describeNode(directory, options.prefix ?? "n", index + 1));
    this.#config = { cluster: "field", persistTimeoutMs: PERSIST_TIMEOUT_MS, ...timesOf(options), ...options.config };
    createKeyFile(join(directory, "cluster.key"));
    for (const node of this.nodes) this.configure(node);
    this.watch = new ClusterWatch(this.nodes);
  }

  /** Creates directories, key, configurations and networks, which are removed when the test ends. Starts no node. */
  static async create(t: { after(end: () => unknown): void }, options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(mkdtempSync(join(tmpdir(), "systole-field-")), await freePort(), options);
    t.after(() => cluster.#dispose());
    return cluster;
  }

  /** The node of that name. */
  node(name: string): ClusterNode {
    const node = this.nodes.find((one) => one.name === name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  /** Writes a node's configuration file, with overrides. */
  configure(node: ClusterNode, changes: Readonly<Record<string, unknown>> = {}): void {
    const config = {
      node: node.name,
      nodes: this.nodes.map(({ id, name }) => ({ id, name, links: this.#links(id) })),
      keyFile: join(this.directory, "cluster.key"),
      stateDirectory: join(node.directory, "state"),
      socket: node.socketPath,
      ...this.#config,
      ...changes,
    };
    writeFileSync(node.configPath, `${JSON.stringify(config, null, 2)}\n`, { mode: 0o600 });
  }

  /** Starts the node's process with additional `environment` variables. `program` may be another build, also at a restart. */
  start(node: ClusterNode, environment: Readonly<Record<string, string>> = {}, program = PROGRAM): void {
    const last = this.watch.reports().find((one) => one.node.id === node.id);
    const before = this.#children.get(node.name);
    const hasEnded = before !== undefined && (before.exitCode ?? before.signalCode) !== null;
    if (hasEnded && last !== undefined) this.#earlier.set(node.id, last.report.node.incarnation);
    const log = openSync(node.logPath, "a", 0o600);
    const enter = this.networks?.enter(node.id) ?? [];
    const machine = this.#machines(node, [process.execPath, program, "node", node.configPath]);
    const [command = "", ...words] = [...enter, ...machine];
    const child = spawn(command, words, {
      stdio: ["ignore", log, log],
      detached: true,
      env: { ...process.env, [POWER_MARKER]: `${this.directory}/${node.name}`, TMPDIR: this.directory, ...environment },
    });
    closeSync(log);
    this.#children.set(node.name, child);
    child.on("error", () => {});
  }

  /** Signals only the node's own process. Its children keep running. */
  signal(node: ClusterNode, signal: "SIGKILL" | "SIGSTOP" | "SIGCONT" | "SIGTERM" | "SIGINT"): void {
    this.#children.get(node.name)?.kill(signal);
  }

  /** Stops all processes of the node, as on a hung machine. */
  async freeze(node: ClusterNode): Promise<void> {
    for (const identity of await this.#fed(node)) signalProcess(identity, "SIGSTOP");
  }

  /** Simulates a power cut: kills the node and everything that it started. */
  async powerOff(node: ClusterNode): Promise<void> {
    for (let left = await this.#fed(node); left.length > 0; left = await this.#fed(node)) {
      for (const identity of left) signalProcess(identity, "SIGKILL");
    }
  }

  /** Resolves with the exit code or signal of the node's process. */
  async ended(node: ClusterNode, timeoutMs = WAIT_MS): Promise<number | string> {
    const child = this.#children.get(node.name);
    if (child === undefined) throw new Error(`${node.name} was not started`);
    if (child.exitCode === null && child.signalCode === null) {
      await once(child, "exit", { signal: AbortSignal.timeout(timeoutMs) }).catch(() => {
        throw new Error(`${node.name} did not end within ${timeoutMs} ms\n${this.log(node)}`);
      });
    }
    return child.exitCode ?? child.signalCode ?? "unknown";
  }

  /** Runs `systole` as an operator logged in on this node. */
  async systole(node: ClusterNode | undefined, ...words: readonly string[]): Promise<CommandResult> {
    const enter = (node && this.networks?.enter(node.id)) ?? [];
    const [command = "", ...rest] = [...enter, process.execPath, PROGRAM, ...words];
    const child = spawn(command, rest, {
      cwd: this.directory,
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, NO_COLOR: "1", ...(node === undefined ? {} : { SYSTOLE_SOCKET: node.socketPath }) },
    });
    let out = "";
    let err = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      out += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      err += text;
    });
    const timer = setTimeout(() => child.kill("SIGKILL"), WAIT_MS);
    const [code] = await once(child, "close");
    clearTimeout(timer);
    return { code: typeof code === "number" ? code : null, out, err };
  }

  /** The connection to a responsive node. */
  client(node: ClusterNode): Connection {
    const client = this.watch.client(node.name);
    if (client === undefined) throw new Error(`${node.name} does not answer\n${this.log(node)}`);
    return client;
  }

  /** The node's latest status; undefined while it does not respond. */
  status(node: ClusterNode): ClusterStatus | undefined {
    const report = this.watch.reports().find((one) => one.node.name === node.name)?.report;
    return report === undefined ? undefined : statusOfReport(report);
  }

  /** Applies a configuration through a node. */
  async give(node: ClusterNode, configuration: string): Promise<void> {
    await change(this.client(node), [{ edit: "replace-configuration", element: parseXml(configuration) }], "test");
  }

  /** Resolves with what `wanted` finds in the nodes' reports. On timeout, fails with the tail of every log. */
  async until<T>(
    what: string,
    wanted: (reports: readonly NodeReport[]) => T | undefined,
    timeoutMs = WAIT_MS,
  ): Promise<T> {
    const found = await this.watch.waitFor(wanted, timeoutMs);
    if (found === undefined) throw new Error(`not within ${timeoutMs} ms: ${what}\n${this.#lastWords()}`);
    return found;
  }

  /** Resolves with the first matching event from index `since` on. */
  async event(
    what: string,
    since: number,
    wanted: EventPattern | ((event: ClusterEvent) => boolean),
  ): Promise<ClusterEvent> {
    const isWanted = typeof wanted === "function" ? wanted : (event: ClusterEvent) => hasFields(event, wanted);
    return await this.until(what, () => this.watch.events.slice(since).find(isWanted));
  }

  /** Waits until exactly these nodes all report one established primary view. */
  async together(...nodes: readonly ClusterNode[]): Promise<void> {
    const wanted = nodes.map((node) => node.id).join();
    await this.until(`one view of ${nodes.map((node) => node.name).join(", ")}`, (reports) => {
      const matching = reports.filter(
        ({ node, report }) =>
          nodes.some((one) => one.id === node.id) && report.node.incarnation !== this.#earlier.get(node.id),
      );
      const agreed = matching.filter(
        ({ report: { standing } }) =>
          standing?.established === true &&
          standing.primary &&
          standing.view.members.map((member) => member.id).join() === wanted,
      );
      return agreed.length === nodes.length &&
        new Set(agreed.map((one) => one.report.standing?.view.members.length)).size === 1
        ? true
        : undefined;
    });
  }

  /** Waits until `node` reports the resource on a matching node and the cluster is idle. Resolves with its location. */
  async runs(node: ClusterNode, resource: string, wanted: (on: string) => boolean = () => true): Promise<string> {
    return await this.until(`${resource} runs, says ${node.name}`, (reports) => {
      const status = this.status(node);
      const on = status === undefined ? undefined : runsOn(status.resources, resource);
      // Only the coordinator knows its plan.
      const leads = reports.find((one) => one.node.name === status?.coordinator);
      const isAtWork = (leads?.report.transition ?? status?.transition) !== undefined;
      return on !== undefined && wanted(on) && !isAtWork ? on : undefined;
    });
  }

  /** The last lines of a node's log. */
  log(node: ClusterNode, lines = 15): string {
    if (!existsSync(node.logPath)) return "(no log)";
    return readFileSync(node.logPath, "utf8").trimEnd().split("\n").slice(-lines).join("\n");
  }

  #lastWords(): string {
    return this.nodes
      .map((node) => `--- ${node.name}: ${JSON.stringify(this.status(node))}\n${this.log(node)}`)
      .join("\n");
  }

  #links(id: number): readonly { readonly address: string; readonly port: number }[] {
    const networks = this.networks === undefined ? ["127.30.0.", "127.40.0."] : LINKS;
    return networks.map((network) => ({ address: `${network}${id}`, port: this.port }));
  }

  #fed(node: ClusterNode): ReturnType<typeof findProcesses> {
    return findProcesses({ marker: `${POWER_MARKER}=${this.directory}/${node.name}` });
  }

  async #dispose(): Promise<void> {
    this.watch.close();
    const deadline = performance.now() + WAIT_MS;
    for (const node of this.nodes) {
      if (performance.now() < deadline) await this.powerOff(node);
    }
    this.networks?.remove();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** A test that sets the detection timeout itself gets the product's defaults for the other timeouts. */
function timesOf({ config, losesNodes = false }: ClusterOptions): Readonly<Record<string, number>> {
  if (config?.["detectionTimeoutMs"] !== undefined) return {};
  return {
    detectionTimeoutMs: losesNodes ? DETECTION_MS.short : DETECTION_MS.usual,
    heartbeatIntervalMs: HEARTBEAT_MS,
  };
}

function describeNode(directory: string, prefix: string, id: number): ClusterNode {
  const name = `${prefix}${id}`;
  const own = join(directory, name);
  mkdirSync(own, { mode: 0o700 });
  return {
    id,
    name,
    directory: own,
    configPath: join(own, "node.json"),
    socketPath: join(own, "control.sock"),
    logPath: join(own, "log"),
  };
}

/** Contents of a test configuration. Every member has a default. */
export interface ConfigurationOptions {
  readonly options?: Readonly<Record<string, string>>;
  /** Elements for <resources> besides the fence device. */
  readonly resources?: string;
  readonly constraints?: string;
  /** Additional parameters of the fence device. */
  readonly power?: Readonly<Record<string, string>>;
  /** The fence device's element, or "" for none. */
  readonly fencing?: string;
  /** Permanent attributes of each node. */
  readonly attributes?: (node: ClusterNode) => Readonly<Record<string, string>>;
}

/** <nvpair> elements with ids that begin with `owner`. */
export function pairs(owner: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .map(([name, value]) => `<nvpair id="${owner}-${name}" name="${name}" value="${value}"/>`)
    .join("");
}

/** A sleeping process as a resource, monitored every `interval`. */
export function dummy(id: string, interval = "1s", inner = ""): string {
  return `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${inner}<operations><op id="${id}-monitor" name="monitor" interval="${interval}" timeout="10s"/></operations></primitive>`;
}

/** A <configuration> for this cluster. By default it has a fence device that really kills, and one dummy `app`. */
export function configuration(cluster: Cluster, wanted: ConfigurationOptions = {}): string {
  const power = pairs("power", { marker: POWER_MARKER, value: `${cluster.directory}/{node}`, ...wanted.power });
  const fencing =
    wanted.fencing ??
    `<primitive id="power" class="stonith" type="systole:process-power"><instance_attributes id="power-params">${power}</instance_attributes></primitive>`;
  const options = { "stonith-enabled": "true", "no-quorum-policy": "stop", ...wanted.options };
  return `<configuration><crm_config><cluster_property_set id="options">${pairs("options", options)}</cluster_property_set></crm_config>
<nodes>${cluster.nodes.map((node) => nodeElement(node, wanted.attributes?.(node))).join("")}</nodes>
<resources>${fencing}${wanted.resources ?? dummy("app")}</resources>
<constraints>${wanted.constraints ?? ""}</constraints></configuration>`;
}

function nodeElement({ id, name }: ClusterNode, attributes?: Readonly<Record<string, string>>): string {
  const own = `node-${name}`;
  const set = attributes && `<instance_attributes id="${own}">${pairs(own, attributes)}</instance_attributes>`;
  return `<node id="${id}" uname="${name}">${set ?? ""}</node>`;
}

/** The processes that carry this node's mark and whose command line contains the given text. */
export async function processesOf(cluster: Cluster, node: ClusterNode, words: string): Promise<number[]> {
  const found = await findProcesses({ marker: `${POWER_MARKER}=${cluster.directory}/${node.name}` });
  return found.map(({ pid }) => pid).filter((pid) => commandLine(pid).includes(words));
}

function commandLine(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ");
  } catch {
    return "";
  }
}

/** Tries a command once, to find out whether this machine permits it. */
export function allowed(program: string, ...words: readonly string[]): boolean {
  return spawnSync(program, words, { stdio: "ignore" }).status === 0;
}
