// Two machines with systemd that run one service. Each trial boots them from a copy of their disks, so that no defect
// outlasts it.

import assert from "node:assert/strict";
import { mkdtempSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { runsOn } from "../../../runtime/cli/demo/operator.ts";
import { eventually } from "../../eventually.ts";
import { Cluster, type ClusterNode, configuration, PROGRAM, pairs, WAIT_MS } from "../../lab/cluster.ts";
import { attempt, outputOf, runSync } from "../../lab/command.ts";
import { type SystemdMachine, systemdHosts, UNIT } from "../../lab/machines/systemd.ts";
import { PowerSwitch } from "../../lab/power.ts";
import type { Scope } from "../../scope.ts";
import { ADDRESS, CERTIFICATE, KEY, type Service } from "./services.ts";

const FENCE_DEVICE = join(import.meta.dirname, "../../lab/machine-power.ts");

const SHARED_FILES = `systole plugin bundle ${FENCE_DEVICE} ~/machine-power.mjs
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop \
  -addext subjectAltName=IP:${ADDRESS} -out ${CERTIFICATE} -keyout ${KEY}`;

/** The network namespace outlasts a power cut, and nothing applies Debian's tmpfiles.d. */
const BOOT = `ip address flush dev eth0 to ${ADDRESS}/32
nft flush ruleset
install -d -o postgres /run/postgresql
install -d -o redis /run/redis`;

/** The client gives up when the survivor has been idle for this long. A database decides at its next monitor. */
const IDLE_LIMIT_MS = 15_000;
const RETRY_INTERVAL_MS = 1_000;

export interface Failover {
  /** Absent if the client is served. */
  readonly clientError?: string;
  readonly breaksCheck: boolean;
}

export class Site {
  readonly cluster: Cluster<SystemdMachine>;
  readonly service: Service;
  readonly #power: PowerSwitch<SystemdMachine>;

  private constructor(cluster: Cluster<SystemdMachine>, service: Service) {
    this.cluster = cluster;
    this.service = service;
    const directory = join(cluster.directory, "power");
    this.#power = new PowerSwitch({ directory, machines: cluster.machines, start: ({ node }) => cluster.start(node) });
  }

  /** Resolves when the cluster runs, with only its fence device. */
  static async create(scope: Scope, service: Service, detectionTimeoutMs: number): Promise<Site> {
    const config = { detectionTimeoutMs, quorum: { twoNode: true } };
    const options = { nodes: 2, networks: true, machines: systemdHosts, directory: memoryDirectory(scope), config };
    const cluster = await Cluster.create(scope, options);
    const site = new Site(cluster, service);
    scope.after(() => site.#power.close());

    await cluster.sh("client", SHARED_FILES);
    for (const node of cluster.nodes) {
      cluster.configure(node, { plugins: [join(cluster.directory, "machine-power.mjs")] });
      const command = `ExecStart=${process.execPath} ${PROGRAM} node ${node.configPath}`;
      cluster.machine(node).unit("systole.service", UNIT.replace(/^ExecStart=.*$/m, command));
      // A real-time node would preempt the other clusters.
      cluster.machine(node).unit("systole.service.d/priority.conf", "[Service]\nCapabilityBoundingSet=~CAP_SYS_NICE\n");
    }
    await site.#boot("systemctl enable --now systole");

    const parameters = pairs("power", { folder: join(cluster.directory, "power") });
    const fencing = `<primitive id="power" class="stonith" type="systole:machine-power"><instance_attributes id="power-params">${parameters}</instance_attributes></primitive>`;
    const contents = { fencing, resources: "", options: { "stonith-action": "off" } };
    await cluster.give(cluster.node("n1"), configuration(cluster, contents));
    await cluster.runs(cluster.node("n1"), "power");
    return site;
  }

  /** The node with the virtual IP. */
  get active(): ClusterNode {
    const { cluster, service } = this;
    return cluster.node(runsOn(cluster.status(cluster.node("n1"))?.resources ?? [], `${service.resource}-ip`) ?? "");
  }

  get standby(): ClusterNode {
    return this.cluster.node(this.active.name === "n1" ? "n2" : "n1");
  }

  /** Stops the service, and copies the disks. */
  async save(): Promise<void> {
    await this.#control("stop");
    await this.powerOff();
    for (const { directory } of this.cluster.nodes) await replaceDirectory(`${directory}.saved`, directory);
  }

  /** Boots the saved disks. The service is still stopped. */
  async restore(): Promise<void> {
    await this.powerOff();
    for (const { directory } of this.cluster.nodes) await replaceDirectory(directory, `${directory}.saved`);
    await this.#boot();
  }

  async startService(): Promise<void> {
    await this.#control("start");
    await eventually(() => this.cluster.sh("client", this.service.client), "the client is served");
  }

  async powerOff(): Promise<void> {
    // Unlike a power cut, this waits until the kernel has released the disks.
    await Promise.all(this.cluster.machines.map((machine) => machine.dispose()));
  }

  /** Cuts the power of the active node, and runs the client until it is served or the survivor does no more. */
  async failOver(): Promise<Failover> {
    const { cluster, service, active, standby } = this;
    // The switch unplugs the links first, and the node could still react to that.
    cluster.signal(active, "SIGKILL");
    await this.#power.cut(cluster.machine(active));

    const cutMs = performance.now();
    for (let busyMs = cutMs; ; await sleep(RETRY_INTERVAL_MS)) {
      const status = cluster.status(standby);
      const isFenced = status?.nodes.find(({ name }) => name === active.name)?.state === "offline";
      if (!isFenced || status?.transition !== undefined) busyMs = performance.now();
      const isLast = performance.now() > Math.min(busyMs + IDLE_LIMIT_MS, cutMs + WAIT_MS);
      if (!isFenced && !isLast) continue;

      const { code, err } = await cluster.attempt("client", service.client);
      if (code === 0) return { breaksCheck: false };
      if (!isLast) continue;

      assert.ok(isFenced, `${active.name} was not fenced\n${cluster.log(standby)}`);
      const check = await cluster.attempt("client", service.check);
      return { clientError: err.split("\n")[0] || `exit code ${code}`, breaksCheck: check.code !== 0 };
    }
  }

  async #control(verb: "start" | "stop"): Promise<void> {
    const { cluster, service } = this;
    const resources = `${service.resource} ${service.resource}-ip`;
    await cluster.sh(cluster.node("n1"), `systole resource ${verb} ${resources} --yes --wait`);
  }

  async #boot(script = ""): Promise<void> {
    const { cluster } = this;
    const boots = cluster.machines.map(async (machine) => {
      await this.#power.boot(machine);
      // The machine cannot be entered until its systemd has made a cgroup.
      const hasBooted = () => cluster.sh(machine.node, "test -S /run/systemd/private").catch(() => false);
      await eventually(hasBooted, `${machine.node.name} boots`);
      await cluster.sh(machine.node, `${BOOT}\n${script}`);
    });

    await Promise.all(boots);
    await cluster.together(...cluster.nodes);
  }
}

/** Each power cut unmounts overlays, which would sync the host's disk. */
export function memoryDirectory(scope: Scope): string {
  const directory = mkdtempSync(join(tmpdir(), "lab-"));
  runSync(["mount", "-t", "tmpfs", "-o", "mode=755", "disks", directory]);
  scope.after(() => {
    runSync(["umount", "--lazy", directory]);
    rmdirSync(directory);
  });
  return directory;
}

async function replaceDirectory(target: string, source: string): Promise<void> {
  outputOf(await attempt(["sh", "-ec", 'rm -rf "$1"; cp -a "$0" "$1"', source, target]), `copy ${source}`);
}
