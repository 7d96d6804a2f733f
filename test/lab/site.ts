// The site of the manual's walkthroughs: blank machines with a real systemd, the shipped units and the default paths.
// Machine N has 192.0.2.N and 198.51.100.N, and gets its power from a mock of a Shelly plug at 192.0.2.4N.
// The services' programs are installed already, so `apt-get` does nothing.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { connect, Server } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { serveHttp } from "systole/testing";
import { FakeShelly } from "../devices/shelly.ts";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import type { Scope } from "../scope.ts";
import { Cluster, type ClusterNode, PROGRAM } from "./cluster.ts";
import { attempt, type CommandResult, outputOf } from "./command.ts";
import { SYSTEMD, type SystemdMachine, systemdHosts, UNIT } from "./machines/systemd.ts";
import type { Requirement } from "./requires.ts";
import type { Shell } from "./walkthrough.ts";

export const SITE: readonly Requirement[] = [
  ...SYSTEMD,
  "overlays",
  { pg_ctlcluster: "postgresql", nginx: "nginx-light", nft: "nftables", curl: "curl" },
];

/** The last node to be patched waits for two reboots. */
const SCRIPT_TIMEOUT_MS = 600_000;
/** Far below the settle time of a plug. */
const POWER_INTERVAL_MS = 100;

const AT_BOOT = "[Install]\nWantedBy=multi-user.target\n";
const AT_SHUTDOWN = "[Unit]\nDefaultDependencies=no\nRequires=shutdown.target\nAfter=shutdown.target\n";
const STOCK_UNIT = `[Service]\nExecStart=true\n${AT_BOOT}`;

/** Hands a socket that listens in another network namespace to the parent process. */
const LISTEN = `const server = net.createServer().listen(80, process.argv[1], () => process.send("", server, () => server.close()))`;

export class Site {
  readonly cluster: Cluster<SystemdMachine>;
  /** The machines whose power cord is pulled. Their plugs still answer. */
  readonly unplugged = new Set<string>();
  /** The machine of each plug that was switched off, in order. */
  readonly fenced: string[] = [];
  readonly #stop = new AbortController();
  readonly #supplies: Promise<void>[] = [];

  private constructor(cluster: Cluster<SystemdMachine>) {
    this.cluster = cluster;
  }

  static async create(t: Scope, nodes: number): Promise<Site> {
    let site: Site | undefined;
    // No machine may boot while the cluster is removed. A test cleans up in this order, and a soak in the reverse.
    const close = () => (site === undefined ? undefined : site.#close());
    t.after(close);
    const cluster = await Cluster.create(t, { nodes, networks: true, machines: systemdHosts });
    site = new Site(cluster);
    t.after(close);

    chmodSync(cluster.directory, 0o755);
    mkdirSync(join(cluster.directory, "offsite"));
    cluster.addProgram("apt-get", "");
    for (const node of cluster.nodes) {
      const plug = await servePlug(t, cluster, `192.0.2.${40 + node.id}`);
      site.#supplies.push(site.#supplyPower(node, plug));
    }

    await site.#installAll();
    return site;
  }

  /** Runs a script as root would, on a machine or on "client". */
  async attempt(machine: string, script: string): Promise<CommandResult> {
    const { cluster } = this;
    const enter = cluster.enter(machine === "client" ? machine : cluster.node(machine));
    const PATH = `${cluster.directory}/bin:${process.env["PATH"]}`;
    const env = { PATH, HOME: cluster.directory, NO_COLOR: "1", SYSTEMCTL_SKIP_SYSV: "1" };
    const command = [...enter, "bash", "-euo", "pipefail", "-c", `cd /var/tmp\n${script}`];
    return await attempt(command, { env, timeout: SCRIPT_TIMEOUT_MS });
  }

  readonly sh: Shell = async (machine, script) => outputOf(await this.attempt(machine, script), script);

  /** Destroys all machines with their disks, and boots blank ones. Only /mnt/offsite is kept. */
  async replaceMachines(): Promise<void> {
    const { machines } = this.cluster;
    for (const { node } of machines) this.unplugged.add(node.name);
    for (const machine of machines) {
      await machine.ended();
      await machine.erase();
    }

    this.unplugged.clear();
    await this.#installAll();
  }

  async #installAll(): Promise<void> {
    const installations = this.cluster.machines.map(async (machine) => {
      await eventually(() => machine.isBooted, `${machine.node.name} boots`);
      await this.sh(
        machine.node.name,
        `printf '#!/bin/sh\\nexec ${process.execPath} ${PROGRAM} "$@"\\n' > /usr/bin/systole
        chmod +x /usr/bin/systole
        echo ${machine.node.name} > /etc/hostname
        hostname -F /etc/hostname
        systemctl enable --now boot`,
      );
    });
    await Promise.all(installations);
  }

  /** Keeps a machine running exactly while it has power, and completes its reboots. */
  async #supplyPower(node: ClusterNode, { outlets }: FakeShelly): Promise<void> {
    const machine = this.cluster.machine(node);
    const down = join(node.directory, "down");
    let wasOn = true;

    while (!this.#stop.signal.aborted) {
      const isOn = outlets.actualPower("0") === "on";
      if (wasOn && !isOn) this.fenced.push(node.name);
      wasOn = isOn;

      const shouldRun = isOn && !this.unplugged.has(node.name) && !existsSync(down);
      if (shouldRun && !machine.isRunning) await this.#boot(machine);
      if (!shouldRun && machine.isRunning) {
        await machine.powerOff();
        rmSync(down, { force: true });
      }
      await sleep(POWER_INTERVAL_MS);
    }
  }

  async #boot(machine: SystemdMachine): Promise<void> {
    const { node } = machine;
    for (const [name, text] of Object.entries(unitsOf(this.cluster, node))) machine.unit(name, text);
    this.cluster.networks?.reset(node.id);
    this.cluster.start(node);
    await eventually(() => machine.isBooted, `${node.name} boots`);

    // The lab watches the node through this link.
    rmSync(node.socketPath, { force: true });
    symlinkSync(machine.pathOf("/run/systole/control.sock"), node.socketPath);
  }

  async #close(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#supplies);
  }
}

/** A machine may not call reboot(2). It shuts down, and then leaves the file `down`. */
function unitsOf({ directory }: Cluster, node: ClusterNode): Record<string, string> {
  const boot = [
    "install -d -o postgres /run/postgresql",
    `ip address replace 198.51.100.${node.id}/24 dev link0`,
    "mount -t tmpfs tmpfs /mnt",
    `mount --mkdir --bind ${directory}/offsite /mnt/offsite`,
  ];
  return {
    "systole.service": UNIT,
    "systole-patch.service": readFileSync(join(ROOT, "runtime/packaging/systole-patch.service"), "utf8"),
    "systole-patch.service.d/test.conf": `[Service]\nStandardOutput=append:${node.logPath}\n`,
    "nginx.service": STOCK_UNIT,
    "postgresql.service": STOCK_UNIT,
    "boot.service": `[Unit]\nBefore=systole.service\n[Service]\nType=oneshot\nExecStart=${boot.join(" ; ")}\n${AT_BOOT}`,
    "reboot.target": `${AT_SHUTDOWN}Wants=down.service\n`,
    "down.service": `${AT_SHUTDOWN}[Service]\nExecStart=touch ${node.directory}/down\n`,
  };
}

/** The mock runs in this process, and is reached at that address of the clients' network. */
async function servePlug(t: Scope, cluster: Cluster, address: string): Promise<FakeShelly> {
  const plug = new FakeShelly({ password: "my-plug-password" });
  const served = await serveHttp(plug);
  t.after(() => served.close());

  await cluster.sh("client", `ip address add ${address}/24 dev lan`);
  const [program = "", ...words] = [...cluster.enter("client"), process.execPath, "-e", LISTEN, address];
  const [, server] = await once(spawn(program, words, { stdio: ["ignore", "ignore", "inherit", "ipc"] }), "message");
  assert.ok(server instanceof Server);
  t.after(() => void server.close());

  // A connection breaks when its machine loses power.
  server.on("connection", (socket) => pipeline(socket.unref(), connect(served.port, served.address), socket, () => {}));
  return plug;
}
