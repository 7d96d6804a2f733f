// A cluster of real nodes: the built program, a machine and a directory for each node, and the command line. Nodes
// communicate over two links, on loopback or on a network that the test can partition. Most tests import only this
// file.

import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { statusOfReport } from "../../runtime/advice/status/status-of-report.ts";
import { change, runsOn } from "../../runtime/cli/demo/operator.ts";
import { ClusterWatch, type NodeReport } from "../../runtime/cli/demo/watch.ts";
import type { Connection } from "../../runtime/client/connection.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import type { ClusterStatus } from "../../runtime/model/status/schema.ts";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import { procText } from "../../runtime/os/processes/proc.ts";
import type { ClusterEvent } from "../../runtime/services/messages.ts";
import { type EventPattern, hasFields } from "../events.ts";
import { freePort } from "../free-port.ts";
import type { Scope } from "../scope.ts";
import { attempt, type Command, type CommandResult, outputOf, WAIT_MS } from "./command.ts";
import { keepLogs } from "./logs.ts";
import { type ClusterNode, type Environment, Machine, type Machines } from "./machine.ts";
import { LINKS, Network } from "./network.ts";

export { allowed, type CommandResult, WAIT_MS } from "./command.ts";
export { configuration, dummy, pairs } from "./configuration.ts";
export type { ClusterNode } from "./machine.ts";

/** The program under test. SYSTOLE_TEST_PROGRAM selects another build. */
export const PROGRAM =
  process.env["SYSTOLE_TEST_PROGRAM"] ?? fileURLToPath(new URL("../../dist/systole.mjs", import.meta.url));

/**
 * Failure detection timeouts. On a starved machine a healthy node may be silent for a second or two. Tests that lose
 * nodes on purpose set `losesNodes` to avoid the long wait.
 */
const DETECTION_MS = { usual: 6_000, short: 1_200 } as const;
/** The same in every cluster, so that all form equally quickly. */
const HEARTBEAT_MS = 160;

/** Tests share one disk: while another one fills an image or installs a package, a sync can take many seconds. */
const PERSIST_TIMEOUT_MS = 60_000;

/** Where a command runs. The client is on the hub of the network. */
export type Place = ClusterNode | "client";

export interface ClusterOptions<Kind extends Machine = Machine> {
  readonly nodes?: number;
  /** The votes of each node, instead of `nodes` with one each. */
  readonly votes?: readonly number[];
  /** Prefix of the node names, before the id. Defaults to "n". */
  readonly prefix?: string;
  /** Use the short detection timeout, for tests that kill, freeze or partition nodes. */
  readonly losesNodes?: boolean;
  /** Use the product's default timeouts instead of those for a busy machine. */
  readonly defaultTimeouts?: boolean;
  /** Put the machines on a `Network` instead of loopback. */
  readonly networks?: boolean;
  /** The kind of machine. Defaults to plain processes. */
  readonly machines?: Machines<Kind>;
  /** A directory that outlives the cluster, instead of a temporary one. */
  readonly directory?: string;
  /** Additional keys for every node's configuration. */
  readonly config?: Readonly<Record<string, unknown>>;
}

/** The files, processes and networks of a test cluster. */
export class Cluster<Kind extends Machine = Machine> {
  readonly directory: string;
  readonly nodes: readonly ClusterNode[];
  /** Empty if the test has set none. */
  readonly votes: readonly number[];
  readonly watch: ClusterWatch;
  readonly networks: Network | undefined;
  readonly machines: readonly Kind[];
  /** The incarnation before the last start, if the watch still had its report then. */
  readonly #earlier = new Map<number, number>();
  readonly #config: Readonly<Record<string, unknown>>;
  readonly port: number;
  /** Further machines, such as those of remote nodes. They are disposed of with the cluster. */
  readonly others: Machine[] = [];

  private constructor(directory: string, port: number, machineOf: Machines<Kind>, options: ClusterOptions) {
    this.directory = directory;
    this.port = port;
    this.votes = options.votes ?? [];
    const count = options.votes?.length ?? options.nodes ?? 3;
    this.networks = options.networks === true ? new Network(count) : undefined;
    this.nodes = Array.from({ length: count }, (_, index) => describeNode(directory, options.prefix ?? "n", index + 1));
    this.machines = this.nodes.map((node) => machineOf(node, this.networks));

    this.#config = { cluster: "lab", ...timesOf(options), ...options.config };
    createKeyFile(join(directory, "cluster.key"));
    for (const node of this.nodes) this.configure(node);
    this.watch = new ClusterWatch(this.nodes);
  }

  /** Creates directories, key, configurations and networks, which are removed when the test ends. Starts no node. */
  static create<Kind extends Machine = Machine>(scope: Scope, options?: ClusterOptions<Kind>): Promise<Cluster<Kind>>;
  static async create(scope: Scope, options: ClusterOptions = {}): Promise<Cluster> {
    // Short, so that the path of a socket fits even with the longest node name.
    const directory = options.directory ?? mkdtempSync(join(tmpdir(), "lab-"));
    const machineOf: Machines = options.machines ?? ((node, network) => new Machine(node, network));
    const cluster = new Cluster(directory, await freePort(), machineOf, options);
    scope.after(async () => {
      await cluster.#dispose();
      if (options.directory === undefined) rmSync(directory, { recursive: true, force: true });
    });

    await Promise.all(cluster.machines.map((machine) => machine.prepare()));
    return cluster;
  }

  machine({ name }: ClusterNode): Kind {
    const machine = this.machines.find(({ node }) => node.name === name);
    if (machine === undefined) throw new Error(`no node ${name}`);
    return machine;
  }

  /** The node of that name. */
  node(name: string): ClusterNode {
    const node = this.nodes.find((entry) => entry.name === name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  /** Writes a node's configuration file, with overrides. */
  configure(node: ClusterNode, changes: Readonly<Record<string, unknown>> = {}): void {
    const config = {
      node: node.name,
      nodes: this.nodes.map(({ id, name }) => ({ id, name, links: this.#links(id), votes: this.votes[id - 1] })),
      keyFile: join(this.directory, "cluster.key"),
      stateDirectory: join(node.directory, "state"),
      socket: node.socketPath,
      ...this.#config,
      ...changes,
    };
    writeFileSync(node.configPath, `${JSON.stringify(config, null, 2)}\n`, { mode: 0o600 });
  }

  /** Starts the node with additional environment variables. `program` may be another build, also at a restart. */
  start(node: ClusterNode, environment: Environment = {}, program = PROGRAM): void {
    const machine = this.machine(node);
    const last = this.watch.reports().find((entry) => entry.node.id === node.id);
    if (!machine.isRunning && last !== undefined) this.#earlier.set(node.id, last.report.node.incarnation);
    machine.start([process.execPath, program, "node", node.configPath], { TMPDIR: this.directory, ...environment });
  }

  /** Starts all nodes, and waits until they are in one view. */
  async startAll(program = PROGRAM): Promise<void> {
    for (const node of this.nodes) this.start(node, {}, program);
    await this.together(...this.nodes);
  }

  signal(node: ClusterNode, signal: NodeJS.Signals): void {
    this.machine(node).signal(signal);
  }

  freeze(node: ClusterNode): Promise<void> {
    return this.machine(node).freeze();
  }

  powerOff(node: ClusterNode): Promise<void> {
    return this.machine(node).powerOff();
  }

  ended(node: ClusterNode, timeoutMs?: number): Promise<number | string> {
    return this.machine(node).ended(timeoutMs);
  }

  log(node: ClusterNode, lines?: number): string {
    return this.machine(node).log(lines);
  }

  /** Runs `systole` with this node's network and control socket. */
  systole(node: ClusterNode | undefined, ...words: Command): Promise<CommandResult> {
    const prefix = (node && this.networks?.enter(node.id)) ?? [];
    const env = { ...process.env, NO_COLOR: "1", ...(node && { SYSTOLE_SOCKET: node.socketPath }) };
    return attempt([...prefix, process.execPath, PROGRAM, ...words], { cwd: this.directory, env });
  }

  /** The prefix that runs a command there. */
  enter(place: Place): Command {
    if (place === "client") return this.networks?.enter("hub") ?? [];
    return (this.others.find(({ node }) => node === place) ?? this.machine(place)).enter();
  }

  /** Runs a shell script there, which can call `systole`. */
  attempt(place: Place, script: string): Promise<CommandResult> {
    const programs = join(this.directory, "bin");
    if (!existsSync(join(programs, "systole")))
      this.addProgram("systole", `exec "${process.execPath}" "${PROGRAM}" "$@"`);

    const socket = place === "client" ? {} : { SYSTOLE_SOCKET: place.socketPath };
    const env = { PATH: `${programs}:${process.env["PATH"]}`, HOME: this.directory, NO_COLOR: "1", ...socket };
    return attempt([...this.enter(place), "bash", "-euo", "pipefail", "-c", script], { env });
  }

  /** The same, but it must succeed. Resolves with its output. */
  async sh(place: Place, script: string): Promise<string> {
    return outputOf(await this.attempt(place, script), script);
  }

  /** Adds or replaces a program for `attempt` and `sh`. */
  addProgram(name: string, script: string): void {
    mkdirSync(join(this.directory, "bin"), { recursive: true });
    writeFileSync(join(this.directory, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  /** The connection to a responsive node. */
  client(node: ClusterNode): Connection {
    const client = this.watch.client(node.name);
    if (client === undefined) throw new Error(`${node.name} does not answer\n${this.log(node)}`);
    return client;
  }

  /** The node's latest status; undefined while it does not respond. */
  status(node: ClusterNode): ClusterStatus | undefined {
    const report = this.watch.reports().find((entry) => entry.node.name === node.name)?.report;
    return report === undefined ? undefined : statusOfReport(report);
  }

  /** Applies a configuration through a node. */
  async give(node: ClusterNode, configuration: string): Promise<void> {
    await change(this.client(node), [{ edit: "replace-configuration", element: parseXml(configuration) }], "test");
  }

  /** Resolves with what `condition` finds in the nodes' reports. On timeout, fails with the tail of every log. */
  async until<T>(
    what: string,
    condition: (reports: readonly NodeReport[]) => T | undefined,
    timeoutMs = WAIT_MS,
  ): Promise<T> {
    const found = await this.watch.waitFor(condition, timeoutMs);
    if (found === undefined) throw new Error(`not within ${timeoutMs} ms: ${what}\n${this.#describeNodes()}`);
    return found;
  }

  /** Resolves with the first matching event from index `since` on. */
  async event(
    what: string,
    since: number,
    condition: EventPattern | ((event: ClusterEvent) => boolean),
  ): Promise<ClusterEvent> {
    const matches = typeof condition === "function" ? condition : (event: ClusterEvent) => hasFields(event, condition);
    return await this.until(what, () => this.watch.events.slice(since).find(matches));
  }

  /** Waits until exactly these nodes all report one established primary view. */
  async together(...nodes: readonly ClusterNode[]): Promise<void> {
    // After synchronous commands, the watch may still have the report of a process that has exited since.
    await Promise.allSettled(nodes.map(({ name }) => this.watch.client(name)?.call("status", {})));
    await setImmediate();

    const ids = nodes.map((node) => node.id).join();
    await this.until(`one view of ${nodes.map((node) => node.name).join(", ")}`, (reports) => {
      const matching = reports.filter(
        ({ node, report }) =>
          nodes.some((entry) => entry.id === node.id) && report.node.incarnation !== this.#earlier.get(node.id),
      );
      const agreed = matching.filter(
        ({ report: { standing } }) =>
          standing?.established === true &&
          standing.primary &&
          standing.view.members.map((member) => member.id).join() === ids,
      );
      return agreed.length === nodes.length &&
        new Set(agreed.map((entry) => entry.report.standing?.view.members.length)).size === 1
        ? true
        : undefined;
    });
  }

  /** Waits until `node` reports the resource on a matching node and the cluster is idle. Resolves with its location. */
  async runs(node: ClusterNode, resource: string, condition: (on: string) => boolean = () => true): Promise<string> {
    return await this.until(`${resource} runs, says ${node.name}`, (reports) => {
      const status = this.status(node);
      const on = status === undefined ? undefined : runsOn(status.resources, resource);
      // Only the coordinator knows its plan.
      const leads = reports.find((entry) => entry.node.name === status?.coordinator);
      const isAtWork = (leads?.report.transition ?? status?.transition) !== undefined;
      return on !== undefined && condition(on) && !isAtWork ? on : undefined;
    });
  }

  #describeNodes(): string {
    return [
      ...this.nodes.map((node) => `--- ${node.name}: ${JSON.stringify(this.status(node))}\n${this.log(node)}`),
      ...this.others.map((machine) => `--- ${machine.node.name}\n${machine.log()}`),
    ].join("\n");
  }

  #links(id: number): readonly { readonly address: string; readonly port: number }[] {
    const networks = this.networks === undefined ? ["127.30.0.", "127.40.0."] : LINKS;
    return networks.map((network) => ({ address: `${network}${id}`, port: this.port }));
  }

  async #dispose(): Promise<void> {
    this.watch.close();
    for (const machine of [...this.machines, ...this.others]) await machine.dispose();
    this.networks?.remove();
    const logs = [...this.machines, ...this.others].map(({ node }) => node.logPath);
    keepLogs(this.directory, logs);
  }
}

/** A test that sets the detection timeout itself gets the product's heartbeat interval. */
function timesOf({ config, losesNodes, defaultTimeouts }: ClusterOptions): Readonly<Record<string, number>> {
  if (defaultTimeouts) return {};
  if (config?.["detectionTimeoutMs"] !== undefined) return { persistTimeoutMs: PERSIST_TIMEOUT_MS };
  return {
    persistTimeoutMs: PERSIST_TIMEOUT_MS,
    detectionTimeoutMs: losesNodes ? DETECTION_MS.short : DETECTION_MS.usual,
    heartbeatIntervalMs: HEARTBEAT_MS,
  };
}

function describeNode(directory: string, prefix: string, id: number): ClusterNode {
  const name = `${prefix}${id}`;
  const home = join(directory, name);
  mkdirSync(home, { recursive: true, mode: 0o700 });
  return {
    id,
    name,
    directory: home,
    configPath: join(home, "node.json"),
    socketPath: join(home, "control.sock"),
    logPath: join(home, "log"),
  };
}

/** The processes that carry this node's mark and whose command line contains the given text. */
export async function processesOf(cluster: Cluster, node: ClusterNode, words: string): Promise<number[]> {
  const processes = await cluster.machine(node).processes();
  const commandLine = (pid: number) => procText(`${pid}/cmdline`)?.replaceAll("\0", " ") ?? "";
  return processes.map(({ pid }) => pid).filter((pid) => commandLine(pid).includes(words));
}
