// The part of the "overload" benchmark that runs inside private namespaces. Both clusters get the same machines,
// services, monitors, changes and CPU load, at the same time.

import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../runtime/cli/demo/operator.ts";
import { connectApi } from "../../runtime/client/connection.ts";
import { SystoleError } from "../../runtime/os/errors.ts";
import { procText } from "../../runtime/os/processes/proc.ts";
import type { Cluster } from "../lab/cluster.ts";
import type { Container } from "../lab/machines/container.ts";
import { onStopRequest } from "../lab/namespaces.ts";
import { PowerSwitch } from "../lab/power.ts";
import { requires } from "../lab/requires.ts";
import { busyLoops } from "../soak/chaos/faults.ts";
import { createRig } from "../soak/chaos/rig.ts";
import { configuration, Services } from "../soak/chaos/services.ts";
import { epochMs } from "../soak/chaos/story.ts";
import type { OverloadOptions } from "./overload.ts";
import { AGENTS, INIT, PROGRAMS, pacemakerLosses, preparePacemaker } from "./overload-pacemaker.ts";

const NODES = 3;
const BEGIN_MS = 120_000;
const FAILOVER_MS = 120_000;
const CHANGE_PAUSE_MS = 500;
const POLL_MS = 50;
const MOVED = "web";

/** Spurious failures caused by load alone. */
interface Losses {
  readonly membersLost: number;
  readonly monitorsFailed: number;
  readonly nodesEnded: number;
  readonly fences: number;
}

/** Three machines with networks, power and services. Subclasses supply the cluster manager. */
abstract class Contender {
  abstract readonly name: string;
  readonly cluster: Cluster<Container>;
  readonly machines: readonly Container[];
  readonly services: Services;
  readonly power: PowerSwitch;
  protected readonly switchFolder: string;
  protected ended = 0;

  constructor(cluster: Cluster<Container>, start: (machine: Container) => void) {
    this.cluster = cluster;
    this.machines = cluster.machines;
    for (const machine of this.machines) {
      machine.onDaemonExit = () => {
        this.ended += 1;
        machine.restartDaemon();
      };
    }

    this.services = new Services(join(cluster.directory, "services"), this.machines);
    this.switchFolder = join(cluster.directory, "power");
    this.power = new PowerSwitch({ directory: this.switchFolder, machines: this.machines, start });
  }

  /** Starts the cluster and configures its services. */
  abstract begin(): Promise<void>;
  /** Changes the configuration; it may fail. */
  abstract change(number: number): Promise<void>;
  abstract losses(): Losses;

  /** Waits until every service runs as it should. */
  async settled(): Promise<void> {
    const endMs = epochMs() + BEGIN_MS;
    let wrong = this.services.wrong();
    for (; wrong !== undefined && epochMs() < endMs; wrong = this.services.wrong()) await wait(POLL_MS);
    if (wrong !== undefined) throw new Error(`${this.name} does not get well: ${wrong}`);
  }

  /** Powers off the machine of a service. Returns the milliseconds until the service starts elsewhere. */
  async failover(): Promise<number> {
    const on = this.services.running().find(({ name }) => name === MOVED)?.machine;
    const machine = this.machines.find(({ node }) => node.name === on);
    this.services.news();
    if (machine === undefined) return Number.POSITIVE_INFINITY;
    const beganMs = epochMs();
    await this.power.cut(machine);
    while (epochMs() < beganMs + FAILOVER_MS) {
      const started = this.services.news().find(({ text }) => text.startsWith(`${MOVED} starts`));
      if (started !== undefined) return started.epochMs - beganMs;
      await wait(POLL_MS);
    }
    return Number.POSITIVE_INFINITY;
  }
}

class SystoleCluster extends Contender {
  readonly name = "Systole";

  constructor(cluster: Cluster<Container>, program: string) {
    super(cluster, ({ node }) => cluster.start(node, {}, program));
  }

  async begin(): Promise<void> {
    const { cluster } = this;
    await Promise.all(this.machines.map((machine) => this.power.boot(machine)));
    await cluster.together(...cluster.nodes);
    await cluster.give(cluster.node("n1"), configuration(cluster.nodes, this.services, this.switchFolder));
    cluster.watch.close();
  }

  async change(number: number): Promise<void> {
    const path = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];
    const attributes = { name: "bench", value: `${number}` };
    const client = await connectApi(this.machines[number % NODES]?.node.socketPath ?? "");
    const edits = [{ edit: "set" as const, path: [...path, { name: "nvpair", id: "options-bench" }], attributes }];
    await change(client, edits, "bench").finally(() => client.close());
  }

  losses(): Losses {
    const count = (pattern: RegExp): number[] =>
      this.cluster.nodes.map(({ logPath }) => readFileSync(logPath, "utf8").match(pattern)?.length ?? 0);
    return {
      membersLost: Math.max(...count(/"code":"departed"/g)),
      monitorsFailed: count(/"code":"monitor-failed"/g).reduce((sum, one) => sum + one, 0),
      nodesEnded: this.ended,
      fences: this.power.fenced.length,
    };
  }
}

class PacemakerCluster extends Contender {
  readonly name = "Pacemaker";

  constructor(cluster: Cluster<Container>) {
    super(cluster, (machine) => machine.start(["bash", "-c", INIT, machine.node.directory]));
    cluster.watch.close();
  }

  async begin(): Promise<void> {
    preparePacemaker(this.cluster.directory, this.switchFolder, this.cluster.nodes);
    await Promise.all(this.machines.map((machine) => this.power.boot(machine)));
    const file = join(this.cluster.directory, "configuration.xml");
    writeFileSync(file, configuration(this.cluster.nodes, this.services, this.switchFolder, { agents: AGENTS }));
    const online = `until crm_mon -1 2>/dev/null | grep -q "Online: .* n1 n2 n3 "; do sleep 0.5; done`;
    await this.#run("bash", "-c", `${online}; cibadmin --replace --scope configuration --xml-file "$0"`, file);
  }

  async change(number: number): Promise<void> {
    await this.#run("crm_attribute", "--type", "crm_config", "--name", "bench", "--update", `${number}`);
  }

  losses(): Losses {
    const each = this.cluster.nodes.map(({ directory }) => pacemakerLosses(directory));
    const alive = (machine: Container): boolean => {
      const names = machine.pids().map((pid) => procText(`${pid}/comm`)?.trim());
      return names.includes("corosync") && names.includes("pacemakerd");
    };
    return {
      membersLost: Math.max(...each.map(({ membersLost }) => membersLost)),
      monitorsFailed: each.reduce((sum, { monitorsFailed }) => sum + monitorsFailed, 0),
      nodesEnded: this.machines.filter((machine) => machine.isRunning && !alive(machine)).length,
      fences: this.power.fenced.length,
    };
  }

  #run(...words: readonly string[]): Promise<void> {
    const [first = "", ...more] = [...(this.machines[0]?.enter() ?? []), ...words];
    return new Promise((resolve, reject) => {
      execFile(first, more, { timeout: BEGIN_MS }, (error) => (error === null ? resolve() : reject(error)));
    });
  }
}

/** Runs the services with monitors and changes for `seconds`, then powers off one machine. */
async function measure(cluster: Contender, seconds: number): Promise<string> {
  const before = cluster.losses();
  const endMs = epochMs() + seconds * 1_000;
  let [made, failed] = [0, 0];
  while (epochMs() < endMs) {
    made += 1;
    await cluster.change(made).catch((error: unknown) => {
      if (!(error instanceof SystoleError) && !(error instanceof Error && "cmd" in error)) throw error;
      failed += 1;
    });
    await wait(CHANGE_PAUSE_MS);
  }
  const after = cluster.losses();
  const more = (key: keyof Losses): number => after[key] - before[key];
  const failoverMs = await cluster.failover();
  const lost = `${more("membersLost")} members given up, ${more("fences")} fenced, ${more("nodesEnded")} nodes ended`;
  const took = Number.isFinite(failoverMs) ? `${(failoverMs / 1_000).toFixed(1)} s` : `not in ${FAILOVER_MS / 1_000} s`;
  return `${cluster.name.padEnd(9)} ${lost}, ${more("monitorsFailed")} monitors and ${failed} of ${made} changes failed; failover ${took}`;
}

async function run({ folder: directory, program, loops, seconds }: OverloadOptions): Promise<void> {
  const missing = requires(PROGRAMS);
  const clusters: Contender[] = [
    new SystoleCluster(await createRig(join(directory, "systole"), program, NODES), program),
  ];
  if (!missing) clusters.push(new PacemakerCluster(await createRig(join(directory, "pacemaker"), program, NODES)));
  else process.stdout.write(`Pacemaker beside it: skipped, ${missing}\n`);
  const processors = availableParallelism();
  for (const each of loops) {
    // Each measurement starts with healthy clusters on an idle machine.
    await Promise.all(clusters.map((cluster) => (each === loops[0] ? cluster.begin() : undefined)));
    await Promise.all(clusters.map((cluster) => cluster.settled()));
    const busy = busyLoops(each * processors);
    const lines = await Promise.all(clusters.map((cluster) => measure(cluster, seconds)));
    for (const loop of busy) loop.kill("SIGKILL");
    for (const line of lines) process.stdout.write(`${`${each}`.padStart(3)} busy loops a processor: ${line}\n`);
    await Promise.all(clusters.flatMap(({ machines, power }) => machines.map((machine) => power.boot(machine))));
  }
}

onStopRequest(() => process.exit(130));
await run(JSON.parse(process.argv[2] ?? "{}"));
process.exit(0);
