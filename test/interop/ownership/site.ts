// The cluster of the ownership test: two machines with systemd, the workers' files, and a view of their processes.

import { chmodSync, existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../eventually.ts";
import { Cluster, type ClusterNode, configuration, PROGRAM, pairs } from "../../lab/cluster.ts";
import { type SystemdMachine, systemdMachines, UNIT } from "../../lab/machines/systemd.ts";
import type { Scope } from "../../scope.ts";
import { DAEMON_AGENT, LAUNCHES, type Launch, type Mode, SCRIPT_AGENT, WORKER } from "./cases.ts";

const EARLY = "[Unit]\nDefaultDependencies=no\n";
const ONESHOT = `${EARLY}[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n`;

/** What pam_systemd needs to open a session. */
const LOGIN_UNITS = {
  "dbus.socket": `${EARLY}[Socket]\nListenStream=/run/dbus/system_bus_socket\n`,
  "dbus.service": `${EARLY}Requires=dbus.socket\n[Service]\nExecStart=/usr/bin/dbus-daemon --system --address=systemd: --nofork --nopidfile --systemd-activation\n`,
  "systemd-logind.service": `${EARLY}Requires=dbus.service\nAfter=dbus.service\n[Service]\nBusName=org.freedesktop.login1\nExecStart=/lib/systemd/systemd-logind\n`,
  "user@.service": ONESHOT,
  "user-runtime-dir@.service": ONESHOT,
};

const operations = (id: string) =>
  `<operations><op id="${id}-start" name="start" interval="0" timeout="600s"/><op id="${id}-stop" name="stop" interval="0" timeout="120s"/><op id="${id}-probe" name="monitor" interval="0" timeout="120s"/></operations>`;

export interface Placement {
  /** Without one, the resources stop. */
  readonly on?: "n1" | "n2";
  readonly hasFencing?: boolean;
}

export class Site {
  readonly cluster: Cluster<SystemdMachine>;
  readonly mode: Mode;
  readonly directory: string;
  /** By id. */
  readonly #resources = new Map<string, string>();

  private constructor(cluster: Cluster<SystemdMachine>, mode: Mode) {
    this.mode = mode;
    this.cluster = cluster;
    this.directory = join(cluster.directory, "workers");
  }

  static async start(scope: Scope, mode: Mode, { nodes = 2, program = PROGRAM } = {}): Promise<Site> {
    const machines = systemdMachines(() => (mode === "fallback" ? UNIT.replace(/^Delegate=.*$/m, "") : UNIT));
    const config = { plugins: ["../workers/worker.ts"], agentFolders: ["../workers/ocf"] };
    const site = new Site(await Cluster.create(scope, { nodes, networks: true, machines, config }), mode);
    const { cluster } = site;
    site.#writeFiles(program === PROGRAM);

    for (const machine of mode === "pam" ? cluster.machines : [])
      for (const [name, text] of Object.entries(LOGIN_UNITS)) machine.unit(name, text);
    await cluster.startAll(program);

    for (const machine of mode === "pam" ? cluster.machines : []) {
      machine.run("systemctl", "start", "systemd-logind");
      const isMoved = () => machine.run("su", "-", "root", "-c", "cat /proc/self/cgroup").includes("/session-");
      await eventually(isMoved, "PAM moves su into a session");
    }
    return site;
  }

  programOf({ name, script }: Launch): string {
    return join(this.directory, script === undefined ? "worker" : `launch-${name}`);
  }

  addDaemon(id: string, launch: Launch, port: number): void {
    this.#add(id, 'provider="systole" type="worker"', { program: this.programOf(launch), name: id, port: `${port}` });
  }

  addScript(id: string, launch: Launch, first: "lives" | "ends" | "finishes"): void {
    this.#add(id, 'provider="lab" type="script"', { program: this.programOf(launch), first });
  }

  /** Lets workers listen, and scripts finish. */
  openGate(): void {
    writeFileSync(join(this.directory, "gate"), "");
  }

  async place({ on, hasFencing = true }: Placement): Promise<void> {
    const { cluster } = this;
    const constraints = [...this.#resources.keys()].flatMap((id) =>
      on === undefined ? [] : `<rsc_location id="${id}-on" rsc="${id}" node="${on}" score="1"/>`,
    );
    const fencing = `<primitive id="power" class="stonith" type="systole:dummy"><instance_attributes id="power-p">${pairs("power", { directory: cluster.directory })}</instance_attributes></primitive>`;
    const options = {
      "symmetric-cluster": "false",
      "stonith-enabled": `${hasFencing}`,
      "no-quorum-policy": "freeze",
    };

    const resources = [...this.#resources.values()].join("");
    const power = '<rsc_location id="power-on" rsc="power" node="n1" score="1"/>';
    const contents = { resources, fencing, options, constraints: constraints.join("") + power };
    await cluster.give(cluster.node("n1"), configuration(cluster, contents));
  }

  /** The pids of the workers and strangers on a machine, by their name and port. */
  workers(node: ClusterNode): { readonly pid: number; readonly name: string; readonly port: number }[] {
    const lines = this.cluster.machine(node).run("ps", "-e", "-ww", "-o", "pid=,args=");
    const found = lines.matchAll(/^ *(\d+) \/usr\/bin\/perl \S+ (\S+) (\d+)$/gm);
    return [...found].map(([, pid, name = "", port]) => ({ pid: Number(pid), name, port: Number(port) }));
  }

  /** The control groups of daemons and operations. */
  groups(node: ClusterNode): string[] {
    const parent = this.cluster.machine(node).pathOf("/sys/fs/cgroup/system.slice/systole.service/services");
    const names = existsSync(parent) ? readdirSync(parent) : [];
    return names.filter((name) => /^(daemon|operation)-/.test(name));
  }

  /** Restarts the node's process, with its services kept. */
  async restart(node: ClusterNode, beforeStart: (machine: SystemdMachine) => void = () => {}): Promise<void> {
    const machine = this.cluster.machine(node);
    await this.cluster.sh(node, "systole stop --keep-services");
    await eventually(() => this.mainPid(node) === "0", "the node has exited");

    beforeStart(machine);
    machine.run("systemctl", "start", "systole");
    await this.cluster.together(...this.cluster.nodes);
  }

  mainPid(node: ClusterNode): string {
    return this.cluster.machine(node).run("systemctl", "show", "--value", "--property=MainPID", "systole");
  }

  #add(id: string, agent: string, parameters: Readonly<Record<string, string>>): void {
    const attributes = `<instance_attributes id="${id}-p">${pairs(`${id}-p`, parameters)}</instance_attributes>`;
    this.#resources.set(id, `<primitive id="${id}" class="ocf" ${agent}>${attributes}${operations(id)}</primitive>`);
  }

  /** `hasAddress`: release 0.3.0 would wait in vain for a worker behind `su` to listen. */
  #writeFiles(hasAddress: boolean): void {
    const write = (name: string, text: string) => writeFileSync(join(this.directory, name), text, { mode: 0o755 });
    // Workers also run as another user.
    chmodSync(this.cluster.directory, 0o755);
    mkdirSync(join(this.directory, "ocf/lab"), { recursive: true, mode: 0o755 });

    for (const name of ["worker", "image", "stranger"]) write(name, `${WORKER}# ${name}\n`);
    for (const { name, script } of LAUNCHES)
      if (script !== undefined) write(`launch-${name}`, `#!/bin/sh\nset -- ${this.directory}/worker "$@"\n${script}\n`);
    write("package.json", JSON.stringify({ scripts: { start: "$WORKER" } }));
    write("worker.ts", hasAddress ? DAEMON_AGENT : DAEMON_AGENT.replace(/^ *address:.*\n/m, ""));
    write("ocf/lab/script", SCRIPT_AGENT);
  }
}
