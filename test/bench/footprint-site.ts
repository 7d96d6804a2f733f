// The workload of the footprint benchmark: a file system, a virtual IP, nginx and an IPMI fence device, with each
// manager's own agents and the same monitor intervals.

import assert from "node:assert/strict";
import { basename, dirname, join } from "node:path";
import { eventually } from "../eventually.ts";
import { LAB } from "../interop/fence-harness.ts";
import { pairs } from "../lab/cluster.ts";
import { type Manager, NODES, Testbed } from "../lab/testbed.ts";
import type { Scope } from "../scope.ts";
import type { Machine } from "./footprint-usage.ts";

export const ADDRESS = "10.77.0.80";
const DIRECTORY = "/run/site";
const NGINX_FILE = "/run/nginx.conf";
const BMC = { address: "127.0.0.1", port: "9623", login: { username: "admin", password: "secret" } };
/** A measurement takes whole minutes, so it sees each monitor equally often under both managers. */
const INTERVALS = { service: "10s", device: "60s" };
/** The default of `detectionTimeoutMs`, which the lab would raise. Corosync has its default in the lab. */
export const DEFAULT_DETECTION_MS = 1_000;
/** Processes of a machine that are not the manager's: the services, and the `sleep` of its init. */
export const FOREIGN_PROGRAMS = ["nginx", "ipmi_sim", "sleep"];

/** Each node has a private /run, and a BMC on its loopback interface. */
export const PREPARATION = `mkdir ${DIRECTORY}
echo 'pid /run/nginx.pid; error_log /run/nginx.log; events {} http { access_log off; server { listen 80; return 200 $hostname; } }' >${NGINX_FILE}
LAB_DIR=/run ${join(LAB, "bmc-sim")} start --addr ${BMC.address} --port ${BMC.port}`;

function primitive(id: string, agent: string, interval: string, values: Readonly<Record<string, string>>): string {
  const monitor = `<op id="${id}-monitor" name="monitor" interval="${interval}" timeout="60s"/>`;
  return `<primitive id="${id}" ${agent}><instance_attributes id="${id}-i">${pairs(id, values)}</instance_attributes><operations>${monitor}</operations></primitive>`;
}

function service(id: string, provider: string, type: string, values: Readonly<Record<string, string>>): string {
  return primitive(id, `class="ocf" provider="${provider}" type="${type}"`, INTERVALS.service, values);
}

function device(type: string, values: Readonly<Record<string, string>>): string {
  return primitive("bmc", `class="stonith" type="${type}"`, INTERVALS.device, { ...BMC.login, ...values });
}

/** Both monitors of nginx check only its process. */
const RESOURCES: Readonly<Record<Manager, string>> = {
  systole: `<group id="site">
${service("files", "systole", "filesystem", { device: "tmpfs", directory: DIRECTORY, type: "tmpfs" })}
${service("address", "systole", "ip-address", { address: `${ADDRESS}/24`, device: "eth0" })}
${service("web", "systole", "nginx", { configuration: NGINX_FILE })}</group>
${device("systole:ipmi", { addresses: BMC.address, port: BMC.port, cipherSuite: "3", pcmk_host_map: NODES.map((node) => `${node}:${BMC.address}`).join(";") })}`,
  pacemaker: `<group id="site">
${service("files", "heartbeat", "Filesystem", { device: "tmpfs", directory: DIRECTORY, fstype: "tmpfs" })}
${service("address", "heartbeat", "IPaddr2", { ip: ADDRESS, cidr_netmask: "24", nic: "eth0" })}
${service("web", "heartbeat", "nginx", { configfile: NGINX_FILE, httpd: "/usr/sbin/nginx", port: "80" })}</group>
${device("fence_ipmilan", { ip: BMC.address, ipport: BMC.port, lanplus: "1", cipher: "3", pcmk_host_list: NODES.join(" ") })}`,
};
export const RESOURCE_COUNT = 4;

/** The sections of the configuration that run everything on one node. */
export function workload(manager: Manager, node: string): string {
  const locations = ["site", "bmc"].map(
    (id) => `<rsc_location id="${id}-place" rsc="${id}" node="${node}" score="100"/>`,
  );
  return `<resources>${RESOURCES[manager]}</resources><constraints>${locations.join("")}</constraints>`;
}

function coordinatorIn(status: string): string | undefined {
  return NODES.find((node) => status.includes(`Current DC: ${node} `));
}

/** Systole always encrypts, so Corosync does too. */
function upOptions(manager: Manager, detectionMs: number | undefined): readonly string[] {
  if (manager === "systole") return ["--detection-timeout", `${detectionMs ?? DEFAULT_DETECTION_MS}ms`];
  return ["--crypto", ...(detectionMs === undefined ? [] : ["--token", `${detectionMs}`, "--token-coefficient", "0"])];
}

export function machineName(manager: Manager, node: string): string {
  return `${manager}, ${node}`;
}

/** A cluster of three nodes that runs the workload. */
export class Site {
  readonly manager: Manager;
  /** The coordinator, whichever node the manager has chosen. That role takes much memory under Pacemaker. */
  readonly activeNode: string;
  readonly #lab: Testbed;

  private constructor(lab: Testbed, activeNode: string) {
    this.activeNode = activeNode;
    this.manager = lab.manager;
    this.#lab = lab;
  }

  /** Without `detectionMs`, the manager has its default. */
  static async start(scope: Scope, manager: Manager, detectionMs: number | undefined): Promise<Site> {
    const lab = await Testbed.start(scope, manager, upOptions(manager, detectionMs));
    for (const node of NODES) await lab.sh(node, PREPARATION);
    const status = () => lab.sh("n1", "crm_mon --one-shot");
    const activeNode = await eventually(async () => coordinatorIn(await status()), `${manager} has a coordinator`);

    const all = `<configuration>${workload(manager, activeNode)}</configuration>`;
    await lab.sh(activeNode, `cibadmin --modify --xml-text '${all}'`);
    return new Site(lab, activeNode);
  }

  async served(): Promise<void> {
    await eventually(() => this.verify().then(() => true), `${this.manager} runs the site`);
  }

  /** Asserts that the cluster is healthy: the figures of one that is not mean nothing. */
  async verify(): Promise<void> {
    assert.equal(await this.#lab.sh("client", `curl -sS --max-time 10 http://${ADDRESS}/`), this.activeNode);
    const status = await this.#lab.sh(this.activeNode, "crm_mon --one-shot --inactive");
    assert.ok(status.includes(`Online: [ ${NODES.join(" ")} ]`), status);
    assert.equal(status.split(`Started ${this.activeNode}`).length - 1, RESOURCE_COUNT, status);
    assert.doesNotMatch(status, /Failed/);
    assert.equal(coordinatorIn(status), this.activeNode, status);
  }

  machines(): readonly Machine[] {
    return NODES.map((name) => {
      const root = this.#lab.root(name);
      assert.ok(root !== undefined, `${name} is off`);
      return {
        name: machineName(this.manager, name),
        initPid: Number(basename(dirname(root))),
        foreignPrograms: FOREIGN_PROGRAMS,
      };
    });
  }
}
