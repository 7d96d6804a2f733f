// Two Debian servers with fencing, which run each service behind a virtual IP of its own. All trials share them.

import assert from "node:assert/strict";
import { join } from "node:path";
import { eventually } from "../../eventually.ts";
import { Cluster, configuration, pairs } from "../../lab/cluster.ts";
import { type CommandResult, outputOf } from "../../lab/command.ts";
import { type SystemdMachine, systemdHosts } from "../../lab/machines/systemd.ts";
import { PowerSwitch } from "../../lab/power.ts";
import type { Scope } from "../../scope.ts";
import { memoryDirectory } from "../defects/site.ts";
import { Clients } from "./clients.ts";
import { Host } from "./host.ts";
import type { Copies, Sighting } from "./judge.ts";
import { filesWithDependencies } from "./packages.ts";
import type { Control, Trial } from "./plan.ts";
import { addressOf, type Service, unitsOf } from "./services.ts";

const FENCE_DEVICE = join(import.meta.dirname, "../../lab/machine-power.ts");
/** An installation can starve a node on a busy machine. */
const PATIENT = { detectionTimeoutMs: 15_000, mainSilenceMs: 60_000 };
/** A real-time node would preempt the other tests. */
const ORDINARY_PRIORITY = { realTimePriority: false, warnWithoutPriority: false };
/** That of `resource create`. */
const DEFAULT_MONITOR_SECONDS = 10;
/** After this, the repair reboots the machines. */
const REPAIR_TIMEOUT_MS = 45_000;

export interface SiteOptions {
  readonly services: readonly Service[];
  /** They decide which packages are installed, and how each service is first controlled. */
  readonly trials: readonly Trial[];
  readonly monitorSeconds?: number | undefined;
}

export class Site {
  readonly cluster: Cluster<SystemdMachine>;
  readonly hosts: readonly Host[];
  readonly services: readonly Service[];
  readonly power: PowerSwitch<SystemdMachine>;
  readonly clients: Clients;
  readonly monitorMs: number;
  readonly #monitorFlag: string;
  readonly #controls = new Map<Service, Control>();

  private constructor(scope: Scope, cluster: Cluster<SystemdMachine>, { services, monitorSeconds }: SiteOptions) {
    this.cluster = cluster;
    this.services = services;
    this.hosts = cluster.machines.map((machine) => new Host(cluster, machine));
    this.monitorMs = 1_000 * (monitorSeconds ?? DEFAULT_MONITOR_SECONDS);
    this.#monitorFlag = monitorSeconds === undefined ? "" : `--monitor ${monitorSeconds}s`;

    const start = ({ node }: SystemdMachine) => this.hosts.find(({ name }) => name === node.name)?.powerOn();
    this.power = new PowerSwitch({ directory: join(cluster.directory, "power"), machines: cluster.machines, start });
    scope.after(() => this.power.close());
    this.clients = new Clients(scope, cluster.enter("client"), this.hosts, services);
  }

  /** Resolves when all services run. */
  static async create(scope: Scope, options: SiteOptions): Promise<Site> {
    const { services, trials } = options;
    const directory = memoryDirectory(scope);
    const plugin = join(directory, "machine-power.mjs");
    const config = { ...PATIENT, ...ORDINARY_PRIORITY, quorum: { twoNode: true }, plugins: [plugin] };
    const cluster = await Cluster.create(scope, {
      nodes: 2,
      networks: true,
      machines: systemdHosts,
      directory,
      config,
    });
    const site = new Site(scope, cluster, options);

    const tools = trials.flatMap(({ step }) => step.packages ?? []);
    const files = filesWithDependencies([...services.map(({ debianPackage }) => debianPackage), ...tools]);
    await cluster.sh("client", `systole plugin bundle ${FENCE_DEVICE} ${plugin}`);
    await site.#boot((host) => host.install(services, files));

    const parameters = pairs("power", { folder: join(directory, "power") });
    const fencing = `<primitive id="power" class="stonith" type="systole:machine-power"><instance_attributes id="power-params">${parameters}</instance_attributes></primitive>`;
    const contents = { fencing, resources: "", options: { "stonith-action": "off" } };
    await cluster.give(cluster.node("n1"), configuration(cluster, contents));
    // As `cluster init` does.
    await site.systole("defaults set resource-stickiness 1");

    for (const service of services) {
      const { name } = service;
      await site.systole(
        `resource create ${name}-ip ip-address --param address=${addressOf(service)}/24 --group ${name}-group --no-wait`,
      );
      await site.control(service, trials.find((trial) => trial.service === service)?.control ?? "agent");
    }
    await site.#healthy();
    return site;
  }

  /** Runs `systole` on a node that is on. */
  attempt(words: string): Promise<CommandResult> {
    return this.cluster.attempt(this.#liveNode, `systole ${words}`);
  }

  async systole(words: string): Promise<string> {
    return outputOf(await this.attempt(words), `systole ${words}`);
  }

  /** Creates the resource again, unless it is controlled that way already. */
  async control(service: Service, control: Control): Promise<void> {
    if (this.#controls.get(service) === control) return;
    const { name, unit, instance } = service;
    if (this.#resource(name) !== undefined) {
      await this.systole(`resource delete ${name} --yes`);
      await this.#stopByHand(service, this.hosts);
    }

    const agent = {
      agent: `systemd-unit --param unit=${unit}`,
      class: `systemd:${unit.replace(/\.service$/, "")}`,
      instance: `systemd-unit --param unit=${instance}`,
    }[control];
    this.#controls.delete(service);
    await this.systole(`resource create ${name} ${agent} --group ${name}-group ${this.#monitorFlag}`);
    this.#controls.set(service, control);
  }

  /** Whether the coordinator has nothing to do. */
  get isIdle(): boolean {
    const { coordinator } = this.cluster.status(this.#liveNode) ?? {};
    const status = coordinator === undefined ? undefined : this.cluster.status(this.cluster.node(coordinator));
    return status !== undefined && status.transition === undefined;
  }

  /** The nodes on which the status shows a resource. */
  shownOn(id: string): string[] {
    const activities = this.#resource(id)?.activities ?? [];
    return activities.filter(({ role }) => role !== "Stopped").map(({ node }) => node);
  }

  async copiesOf(service: Service): Promise<Copies> {
    const copies = await Promise.all(this.hosts.map(async (host) => [host.name, await host.copyOf(service)]));
    return Object.fromEntries(copies.filter(([, copy]) => copy !== undefined));
  }

  /** Has `doctor` repeat the checks, and then looks at a service from all sides. */
  async sight(service: Service): Promise<Sighting> {
    await this.attempt("doctor");
    const { code, out } = await this.attempt("status --check");
    const isServed = await this.clients.isServed(service);
    return {
      copies: await this.copiesOf(service),
      shownOn: this.shownOn(service.name),
      isShownFailed: this.#resource(service.name)?.failed === true,
      isServed,
      check: { code, text: out.trim() },
    };
  }

  /** Undoes what a trial has left. If that is not enough, or a node is off, it reboots both machines. */
  async repair(service: Service): Promise<void> {
    if (this.hosts.every(({ machine }) => machine.isRunning)) {
      const repair = this.#restore(service, REPAIR_TIMEOUT_MS).then(() => this.#healthy(REPAIR_TIMEOUT_MS));
      // The reboot handles whatever has failed here.
      const failure = await repair.then(() => undefined, String);
      if (failure === undefined) return;
      console.log(`Rebooting, because the repair has failed: ${failure}`);
    }

    await Promise.all(this.hosts.map(({ machine }) => this.power.cut(machine).then(() => machine.dispose())));
    await this.#boot((host) => host.sh("dpkg --configure --pending"));
    await this.#restore(service);
    await this.#healthy();
  }

  async #restore(service: Service, timeoutMs?: number): Promise<void> {
    const { name } = service;
    await Promise.all(this.hosts.map((host) => host.sh(`rm -f /run/${name}-*.{armed,held}`)));
    const state = async () => (await this.attempt("status")).out;
    await eventually(() => this.isIdle, "the cluster is idle", { state, ...(timeoutMs && { timeoutMs }) });
    const isDead = async (host: Host) => this.shownOn(name).includes(host.name) && !(await host.copyOf(service));
    if ((await Promise.all(this.hosts.map(isDead))).includes(true))
      await this.systole(`resource stop ${name} --yes --wait`);

    const others = this.hosts.filter((host) => !this.shownOn(name).includes(host.name));
    await this.#stopByHand(service, others);

    const status = this.cluster.status(this.#liveNode);
    if (status?.failures.length || status?.failedOperations.length) await this.systole("resource cleanup");
    if (this.#resource(name)?.disabled) await this.systole(`resource start ${name} --yes --wait`);
  }

  async #stopByHand(service: Service, hosts: readonly Host[]): Promise<void> {
    await Promise.all(hosts.map((host) => host.sh(`systemctl stop ${unitsOf(service)}; systemctl reset-failed`)));
  }

  async #healthy(timeoutMs?: number): Promise<void> {
    const check = async (service: Service) => {
      const shownOn = this.shownOn(service.name);
      assert.deepEqual(Object.keys(await this.copiesOf(service)), shownOn, `the copies of ${service.name}`);
      assert.ok(shownOn.length === 1 && (await this.clients.isServed(service)), `${service.name} serves`);
    };
    const isHealthy = () => Promise.all(this.services.map(check)).then(() => this.isIdle);
    const state = async () => (await this.attempt("status")).out;
    await eventually(isHealthy, "all services run", { state, ...(timeoutMs && { timeoutMs }) });
  }

  async #boot(setUp: (host: Host) => Promise<unknown>): Promise<void> {
    const boots = this.hosts.map(async (host) => {
      await this.power.boot(host.machine);
      await host.isolate();
      await setUp(host);
    });
    await Promise.all(boots);

    await Promise.all(this.hosts.map((host) => host.startUp()));
    await this.cluster.together(...this.cluster.nodes);
  }

  get #liveNode() {
    return this.hosts.find(({ machine }) => machine.isRunning)?.machine.node ?? this.cluster.node("n1");
  }

  #resource(id: string) {
    const groups = this.cluster.status(this.#liveNode)?.resources ?? [];
    return groups.flatMap(({ members }) => members).find((member) => member.id === id);
  }
}
