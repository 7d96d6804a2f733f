// Sets up Systole, Pacemaker and keepalived for the takeover benchmark. Each keeps the virtual IP on the victim while
// that has power.

import { connectApi } from "../../runtime/client/connection.ts";
import type { ClusterEvent } from "../../runtime/services/messages.ts";
import { eventually } from "../eventually.ts";
import { pairs, WAIT_MS } from "../lab/cluster.ts";
import { type Manager, NODES, Testbed } from "../lab/testbed.ts";
import type { Scope } from "../scope.ts";
import { BMC, type Bmc, PORT, startBmc, VICTIM, VIRTUAL_IP } from "./takeover-devices.ts";

/** `clone`: nginx runs on all machines, and only the address moves. `group`: nginx starts after the address. */
export type Layout = "clone" | "group";

export interface Contender {
  readonly lab: Testbed;
  /** Only for those that fence. */
  readonly bmc?: Bmc;
  /** Only for Systole. The list grows. */
  readonly events?: readonly ClusterEvent[];
  /** Powers the victim on again, and waits until the cluster is idle. */
  repair(): Promise<void>;
  /** Moves the service off the victim, as an operator would. */
  moveAway(): Promise<unknown>;
  moveBack(): Promise<unknown>;
}

/** Where the clients reach the service. */
export interface Site {
  readonly address: string;
  readonly device: string;
  /** Adds the interface to the machines. */
  connect?(lab: Testbed): Promise<void>;
  /** keepalived checks that nginx runs, with a script at its default interval. */
  readonly tracksNginx?: boolean;
}

const ON_CLUSTER_LINK: Site = { address: VIRTUAL_IP, device: "eth0" };

/** Corosync's own default, which it raises by 650 ms for a third node. */
const DEFAULT_TOKEN_MS = 3_000;
/** The backup that takes over has keepalived's default priority. */
const VRRP_PRIORITIES = { n1: 100, n2: 50, n3: 150 } as const;
/** A backup waits for three advertisements and its skew time (RFC 5798, 6.1). */
const VRRP_INTERVALS = 3 + (256 - VRRP_PRIORITIES.n1) / 256;
/** keepalived.conf(5) adds the number in this file to the priority. */
const PRIORITY_FILE = "/run/keepalived-priority";
/** Puts the victim below the first backup, which then takes over while the victim still serves. */
const MOVE_PRIORITY = VRRP_PRIORITIES.n1 - VRRP_PRIORITIES.n3 - 10;

const NGINX_SITE = `server { listen ${PORT}; access_log off; return 200 $hostname; }`;

async function startMachines(
  scope: Scope,
  manager: Manager,
  upOptions: readonly string[],
  site: Site,
): Promise<Testbed> {
  const lab = await Testbed.boot(scope, manager, upOptions);
  await site.connect?.(lab);
  for (const node of NODES)
    await lab.sh(node, `mkdir -p /var/log/nginx; echo '${NGINX_SITE}' >/etc/nginx/conf.d/takeover.conf`);
  return lab;
}

function primitive(
  id: string,
  agent: string,
  parameters: Readonly<Record<string, string>>,
  interval: string,
  meta = "",
): string {
  const monitor = `<op id="${id}-monitor" name="monitor" interval="${interval}"/>`;
  return `<primitive id="${id}" ${agent}>${meta}<instance_attributes id="${id}-i">${pairs(id, parameters)}</instance_attributes><operations>${monitor}</operations></primitive>`;
}

/** The XML of the primitives with these ids. */
interface Primitives {
  readonly bmc: string;
  readonly address: string;
  readonly web: string;
}

function arrange(layout: Layout, { address, web }: Primitives): { resources: string; constraints: string } {
  if (layout === "group") return { resources: `<group id="site">${address}${web}</group>`, constraints: "" };
  return {
    resources: `${address}<clone id="web-clone">${web}</clone>`,
    constraints: '<rsc_colocation id="address-with-web" rsc="address" with-rsc="web-clone" score="INFINITY"/>',
  };
}

/** Configures either manager through `cibadmin`. */
async function manage(scope: Scope, lab: Testbed, layout: Layout, primitives: Primitives): Promise<Contender> {
  const bmc = await startBmc(scope, lab);
  const { resources, constraints } = arrange(layout, primitives);
  const configuration = `<configuration><resources>${primitives.bmc}${resources}</resources><constraints>${constraints}
<rsc_location id="address-on-victim" rsc="address" node="${VICTIM}" score="INFINITY"/>
<rsc_location id="bmc-off-victim" rsc="bmc" node="${VICTIM}" score="-INFINITY"/></constraints></configuration>`;
  const idle = () => lab.sh("n1", "crm_resource --wait");
  const moved = `--resource ${layout === "group" ? "site" : "address"} --node ${VICTIM}`;
  await lab.rejoin();
  await lab.sh("n1", `cibadmin --modify --allow-create --scope configuration --xml-text '${configuration}'`);
  await idle();
  return {
    lab,
    bmc,
    async repair() {
      await lab.rejoin();
      await idle();
    },
    moveAway: () => lab.sh("n1", `crm_resource --ban ${moved}`),
    moveBack: () => lab.sh("n1", `crm_resource --clear ${moved}`).then(idle),
  };
}

export async function startSystole(
  scope: Scope,
  layout: Layout,
  detectionMs: number,
  site = ON_CLUSTER_LINK,
): Promise<Contender> {
  const lab = await startMachines(scope, "systole", ["--detection-timeout", `${detectionMs}ms`], site);
  const { address, ...login } = BMC;
  const bmc = { addresses: address, ...login, cipherSuite: "3", pcmk_host_map: `${VICTIM}:${address}` };
  const agent = (type: string) => `class="ocf" provider="systole" type="${type}"`;
  // As `resource create` sets it.
  const meta = `<meta_attributes id="address-m">${pairs("address-m", { "follow-carrier": "true" })}</meta_attributes>`;
  const contender = await manage(scope, lab, layout, {
    bmc: primitive("bmc", 'class="stonith" type="systole:ipmi"', bmc, "60s"),
    address: primitive(
      "address",
      agent("ip-address"),
      { address: `${site.address}/24`, device: site.device },
      "10s",
      meta,
    ),
    web: primitive("web", agent("nginx"), { url: `http://127.0.0.1:${PORT}/` }, "10s"),
  });
  const events: ClusterEvent[] = [];
  const client = await connectApi(`${lab.root("n1")}/run/systole/control.sock`, { timeoutMs: WAIT_MS });
  scope.after(() => client.close());
  await client.subscribe(0, (push) => {
    if (push.push === "event") events.push(push.event);
  });
  return { ...contender, events };
}

/**
 * With a detection time, the fence agent also loses its pause of 2 s after each switch, which a simulated BMC does not
 * need.
 */
export async function startPacemaker(scope: Scope, detectionMs?: number, site = ON_CLUSTER_LINK): Promise<Contender> {
  const isTuned = detectionMs !== undefined;
  const token = ["--token", `${detectionMs ?? DEFAULT_TOKEN_MS}`, ...(isTuned ? ["--token-coefficient", "0"] : [])];
  const lab = await startMachines(scope, "pacemaker", token, site);
  const { address, ...login } = BMC;
  const bmc = { ip: address, ...login, lanplus: "1", cipher: "3", pcmk_host_list: VICTIM };
  const agent = (type: string) => `class="ocf" provider="heartbeat" type="${type}"`;
  return await manage(scope, lab, "group", {
    bmc: primitive("bmc", 'class="stonith" type="fence_ipmilan"', isTuned ? { ...bmc, power_wait: "0" } : bmc, "60s"),
    address: primitive("address", agent("IPaddr2"), { ip: site.address, cidr_netmask: "24", nic: site.device }, "10s"),
    web: primitive("web", agent("nginx"), {}, "10s"),
  });
}

/**
 * As is usual with keepalived, nginx runs on all machines all the time. Intervals below a second need VRRP 3, which
 * counts hundredths.
 */
export async function startKeepalived(scope: Scope, detectionMs?: number, site = ON_CLUSTER_LINK): Promise<Contender> {
  const lab = await startMachines(scope, "pacemaker", ["--no-pacemaker"], site);
  const script = site.tracksNginx ? 'vrrp_script web {\nscript "/usr/bin/pgrep -x nginx"\n}\n' : "";
  const timing =
    detectionMs === undefined ? "" : `version 3\nadvert_int ${(detectionMs / VRRP_INTERVALS / 1_000).toFixed(2)}`;
  const launch = async (node: (typeof NODES)[number]): Promise<void> => {
    const configuration = `${script}track_file operator {
file ${PRIORITY_FILE}
init_file 0
}
vrrp_instance site {
interface ${site.device}
virtual_router_id 1
priority ${VRRP_PRIORITIES[node]}
${timing}
${script && "track_script {\nweb\n}"}
track_file {
operator
}
virtual_ipaddress {
${site.address}/24
}
}`;
    // The lab's machines boot with Corosync.
    await eventually(() => lab.sh(node, "corosync-cfgtool -H --force"), `Corosync ends on ${node}`);
    await lab.sh(node, `echo '${configuration}' >/etc/keepalived/keepalived.conf; nginx; keepalived`);
  };
  for (const node of NODES) await launch(node);
  return {
    lab,
    async repair() {
      await lab.control("start", VICTIM);
      await launch(VICTIM);
    },
    moveAway: () => lab.sh(VICTIM, `echo ${MOVE_PRIORITY} >${PRIORITY_FILE}`),
    moveBack: () => lab.sh(VICTIM, `echo 0 >${PRIORITY_FILE}`),
  };
}
