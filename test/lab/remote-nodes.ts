// Real remote nodes for a cluster: a machine, a directory and an address for each, on loopback or on the first link of
// its network. They join as a user's would, with an invitation.
//
//   const remotes = await RemoteNodes.create(cluster, { count: 2 });
//   await cluster.startAll();
//   await cluster.give(n1, configuration(cluster, { resources: remotes.connections() + dummy("app") }));
//   await remotes.joinAll(n1);
//
// The default fence device of `configuration` fences them like members. `remotes.machine(r1)` freezes them and cuts
// their power.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connectApi } from "../../runtime/client/connection.ts";
import { joinAsRemote } from "../../runtime/client/remote/join.ts";
import { inviteRemoteNode } from "../../runtime/client/remote/nodes.ts";
import { createSession } from "../../runtime/client/session.ts";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { type Cluster, PROGRAM } from "./cluster.ts";
import { attempt, outputOf, WAIT_MS } from "./command.ts";
import { pairs } from "./configuration.ts";
import { type ClusterNode, type Environment, Machine, type Machines } from "./machine.ts";
import { LINKS } from "./network.ts";

/** Above those of the members, so that a remote node is never taken for one. */
const FIRST_ID = 100;

export interface RemoteOptions<Kind extends Machine = Machine> {
  /** They are named r1, r2 and so on. Default: 1. */
  readonly count?: number;
  /** The kind of machine. Defaults to plain processes. */
  readonly machines?: Machines<Kind>;
  /** Additional keys for every daemon's configuration. */
  readonly config?: Readonly<Record<string, unknown>>;
}

export interface ConnectionOptions {
  readonly interval?: string;
  /** The silence after which a node is lost. The default is for a busy machine. */
  readonly timeout?: string;
  readonly parameters?: Readonly<Record<string, string>>;
}

export class RemoteNodes<Kind extends Machine = Machine> {
  readonly nodes: readonly ClusterNode[];
  readonly port: number;
  readonly machines: readonly Kind[];
  readonly #cluster: Cluster;

  private constructor(cluster: Cluster, port: number, machineOf: Machines<Kind>, { count = 1, config }: RemoteOptions) {
    this.#cluster = cluster;
    this.port = port;
    this.nodes = Array.from({ length: count }, (_, index) => describeRemote(cluster.directory, index + 1));
    for (const { id } of this.nodes) cluster.networks?.add(id);
    this.machines = this.nodes.map((node) => machineOf(node, cluster.networks));

    for (const node of this.nodes) {
      const listen = { address: this.address(node), port };
      const files = { keyFile: "remote.key", stateDirectory: "state", socket: node.socketPath };
      const text = JSON.stringify({ cluster: "lab", node: node.name, listen, ...files, ...config }, null, 2);
      writeFileSync(node.configPath, `${text}\n`, { mode: 0o600 });
      createKeyFile(join(node.directory, files.keyFile));
    }
  }

  /** Writes their files, and starts nothing. They are powered off when the test ends. */
  static create<Kind extends Machine = Machine>(
    cluster: Cluster,
    options?: RemoteOptions<Kind>,
  ): Promise<RemoteNodes<Kind>>;
  static async create(cluster: Cluster, options: RemoteOptions = {}): Promise<RemoteNodes> {
    const machineOf: Machines = options.machines ?? ((node, network) => new Machine(node, network));
    const remotes = new RemoteNodes(cluster, await freePort(), machineOf, options);
    cluster.others.push(...remotes.machines);
    await Promise.all(remotes.machines.map((machine) => machine.prepare()));
    return remotes;
  }

  machine({ name }: Pick<ClusterNode, "name">): Kind {
    const machine = this.machines.find(({ node }) => node.name === name);
    if (machine === undefined) throw new Error(`no remote node ${name}`);
    return machine;
  }

  address({ id }: ClusterNode): string {
    if (this.#cluster.networks !== undefined) return `${LINKS[0]}${id}`;

    const number = id - FIRST_ID;
    return `127.50.${Math.floor(number / 200)}.${(number % 200) + 1}`;
  }

  /** The elements of all connections, for <resources>. They are disabled until their nodes join. */
  connections({ interval = "2s", timeout = "30s", parameters }: ConnectionOptions = {}): string {
    const connection = (node: ClusterNode): string => {
      const { name } = node;
      const endpoint = pairs(name, { server: this.address(node), port: `${this.port}`, ...parameters });
      return `<primitive id="${name}" class="ocf" provider="pacemaker" type="remote">
<instance_attributes id="${name}-params">${endpoint}</instance_attributes>
<meta_attributes id="${name}-meta">${pairs(name, { "target-role": "Stopped" })}</meta_attributes>
<operations><op id="${name}-monitor" name="monitor" interval="${interval}" timeout="${timeout}"/></operations></primitive>`;
    };
    return this.nodes.map(connection).join("");
  }

  powerOn(node: ClusterNode, environment: Environment = {}, program = PROGRAM): void {
    const command = [process.execPath, program, "remote", "run", node.configPath];
    this.machine(node).start(command, { TMPDIR: this.#cluster.directory, ...environment });
  }

  /** Powers the machine on, and resolves when its daemon listens. */
  async start(node: ClusterNode, environment: Environment = {}, program = PROGRAM): Promise<void> {
    const machine = this.machine(node);
    const starts = () => machine.log(Number.MAX_SAFE_INTEGER).split('"code":"started"').length;
    const before = starts();
    this.powerOn(node, environment, program);

    await eventually(() => starts() > before || !machine.isRunning, `the daemon of ${node.name} listens`);
    if (!machine.isRunning) throw new Error(`the daemon of ${node.name} has ended\n${machine.log()}`);
  }

  /** Gives a running daemon a new key, which enables its connection. */
  async join(node: ClusterNode, member: ClusterNode): Promise<void> {
    const client = await connectApi(member.socketPath, { timeoutMs: WAIT_MS });
    const { token } = await inviteRemoteNode(createSession(client, "test"), node.name).finally(() => client.close());
    if (this.#cluster.networks === undefined) {
      await joinAsRemote(token, { directory: node.directory, start: false });
      return;
    }

    const command = [process.execPath, PROGRAM, "remote", "join", token, "--dir", node.directory, "--no-start"];
    outputOf(await attempt([...this.machine(node).enter(), ...command]), `${node.name} joins`);
  }

  /**
   * Starts and joins one node after the other, and waits until all are online. The configuration must have their
   * connections.
   */
  async joinAll(member: ClusterNode): Promise<void> {
    for (const node of this.nodes) {
      await this.start(node);
      await this.join(node, member);
    }
    await this.online(member, ...this.nodes);
  }

  /** Waits until `member` reports these nodes as online. */
  async online(member: ClusterNode, ...nodes: readonly ClusterNode[]): Promise<void> {
    await this.#cluster.until(`${nodes.map(({ name }) => name).join(", ")} online, says ${member.name}`, () => {
      const online = this.#cluster.status(member)?.nodes.filter(({ state }) => state === "online") ?? [];
      return nodes.every(({ name }) => online.some((one) => one.name === name)) || undefined;
    });
  }
}

function describeRemote(directory: string, number: number): ClusterNode {
  const name = `r${number}`;
  const home = join(directory, name);
  mkdirSync(home, { recursive: true, mode: 0o700 });
  return {
    id: FIRST_ID + number,
    name,
    directory: home,
    configPath: join(home, "remote.json"),
    socketPath: join(home, "control.sock"),
    logPath: join(home, "log"),
  };
}
