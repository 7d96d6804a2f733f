// What Systole knows about agents that are not its plugins, and that their metadata does not state: OCF agents, system
// services, the fence agents of ClusterLabs (source: ClusterLabs/fence-agents, agents/*) and those of cluster-glue.

import type { KnownTraits } from "./schema.ts";

interface ForeignAgent extends KnownTraits {
  /** The agent switches PDU outlets, where a power supply can bridge a short outage. */
  readonly switchesOutlets?: true;
  /** The agent uses DLM, which takes its membership from Corosync. */
  readonly needsCorosync?: true;
  /** Why it cannot run without Pacemaker, as a clause, and what to use instead. */
  readonly needsPacemaker?: string;
  /** What to do if it is missing. */
  readonly replacement?: string;
  /** The cluster property in which a promotion names the primary, before any "|". ID stands for the resource. */
  readonly primaryProperty?: string;
  /** The attributes that a promotable instance writes for other nodes. ID stands for the resource. */
  readonly peerAttributes?: readonly string[];
}

/**
 * An agent matches a row if its name is `prefix` followed by one of `types`. Both are regular expressions, and spaces
 * separate the alternatives of `types`.
 */
type Row = readonly [prefix: string, types: string, facts: ForeignAgent];

const HEARTBEAT = "ocf:heartbeat:";
const PACEMAKER = "ocf:pacemaker:";
/** Vendors ship some agents under several providers. */
const ANY = ".*:";
const FENCE = "stonith:fence_";
const GLUE = "stonith:(external/)?";

const plugin = (name: string) => ({ replacement: `ocf:systole:${name} does the same.` });
const device = (name: string, more = "") => ({ replacement: `${deviceAdvice(name)} ${more}`.trimEnd() });

export function deviceAdvice(name: string): string {
  return `Use the fence device ${name}: "systole fence-device create ID ${name}".`;
}

const NEEDS_PACEMAKER = {
  dlm: "its fence requests would not reach this cluster. Use ocf:pacemaker:controld, with Corosync as the backend",
  o2cb: "it needs the daemons of Pacemaker. For a shared file system, use GFS2 and ocf:pacemaker:controld",
  "clvm clvmd cmirrord": "LVM has dropped its daemon. For shared volume groups, use ocf:heartbeat:lvmlockd",
  ClusterMon: 'it follows the daemons of Pacemaker. Use an alert: "systole alert"',
  pingd: "it is a daemon of Pacemaker. Use ocf:systole:ping",
  SystemHealth: "it needs daemons of Pacemaker. Use ocf:pacemaker:HealthSMART or another health agent",
  "azure-events azure-events-az":
    'it waits for pending operations in the CIB, where Systole records only results. Before planned maintenance, run "systole standby"',
};
const WITH_DISK =
  'Use the fence device watchdog with the same disk: "systole fence-device create watchdog watchdog --param disk=DISK".';
const BY_HAND = 'Delete it. To confirm by hand that a node is off, run "systole fence confirm NODE".';
const NO_PROOF = "It cannot prove that a node is off. Use a device that switches power, or watchdog.";
const OTHER_PDU = "For a model that it does not know, use fence_apc_snmp or fence_apc.";

/** An agent has the facts of all rows that match it. */
const ROWS: readonly Row[] = [
  [HEARTBEAT, "Dummy IPaddr IPaddr2 IPsrcaddr IPv6addr MailTo Route SendArp ethmonitor nginx", { stateless: true }],
  [PACEMAKER, "Dummy ping", { stateless: true }],
  ["(lsb|service|systemd):", "haproxy nginx", { stateless: true }],
  [ANY, "ping pingd ethmonitor ifspeed SysInfo ClusterMon MailTo attribute Dummy Stateful", { passive: true }],
  [ANY, "HealthCPU HealthIOWait HealthSMART", { passive: true }],

  [HEARTBEAT, "Filesystem", { supplies: "mount" }],
  [HEARTBEAT, "IPaddr IPaddr2 IPv6addr IPsrcaddr", { supplies: "address" }],
  [HEARTBEAT, "LVM LVM-activate Raid1 crypt iscsi mdraid", { supplies: "device" }],
  ["ocf:linbit:", "drbd", { supplies: "device" }],
  [HEARTBEAT, "Dummy apache mysql nginx pgsql redis", { supplies: "service" }],
  [PACEMAKER, "Dummy Stateful ping", { supplies: "service" }],

  [ANY, "IPaddr IPaddr2", { addressParameter: "ip", interfaceParameter: "nic" }],
  [HEARTBEAT, "IPv6addr", { addressParameter: "ipv6addr", interfaceParameter: "nic" }],
  [ANY, "File[Ss]ystem", { diskParameter: "device", mountParameter: "directory" }],
  [ANY, "ping pingd", { pingParameter: "name", defaults: { name: "pingd" } }],

  // For resource-agents 4.12.
  [HEARTBEAT, "redis mysql mariadb", { primaryProperty: "ID_REPL_INFO" }],
  [HEARTBEAT, "mariadb", { peerAttributes: ["master-ID", "ID-gtid"] }],
  [HEARTBEAT, "galera", { peerAttributes: ["master-ID", "ID-bootstrap"] }],
  [HEARTBEAT, "pgsql", { peerAttributes: ["master-ID", "ID-status", "ID-data-status"] }],

  [FENCE, "ipmilan\\w* idrac drac5? ilo\\w* imm redfish amt\\w*", { failsWith: "power" }],
  // They use the same APIs as the bundled drivers.
  [FENCE, "virsh virt xvm", { failsWith: "host" }],
  [FENCE, "vmware_rest vmware_soap", { switchTime: "10s", failsWith: "host" }],
  [FENCE, "pve", { switchTime: "30s", failsWith: "host" }],
  [FENCE, "aws", { switchTime: "60s", failsWith: "zone" }],

  [FENCE, "apc apc_snmp cdu cyberpower_ssh eaton_snmp eaton_ssh emerson eps epsr2 ipdu", { switchesOutlets: true }],
  [FENCE, "lindypdu netio powerman raritan raritan_px3 shelly_gen2 tripplite_snmp wti", { switchesOutlets: true }],

  // Unlike the OCF agent, the service lvmlockd also works with sanlock.
  ["ocf:(.*:)?", "controld lvmlockd", { needsCorosync: true }],
  ...Object.entries(NEEDS_PACEMAKER).map(([types, needsPacemaker]): Row => [ANY, types, { needsPacemaker }]),

  [HEARTBEAT, "IPaddr2 IPaddr IPsrcaddr", plugin("ip-address")],
  [HEARTBEAT, "Filesystem", plugin("filesystem")],
  [HEARTBEAT, "nginx", plugin("nginx")],
  [HEARTBEAT, "redis", plugin("redis")],
  [HEARTBEAT, "pgsql", plugin("postgresql")],
  [HEARTBEAT, "podman", plugin("container")],
  [HEARTBEAT, "VirtualDomain", plugin("virtual-machine")],
  [HEARTBEAT, "anything", plugin("process")],
  ["ocf:(heartbeat|pacemaker):", "Dummy", plugin("dummy")],
  [PACEMAKER, "ping", plugin("ping")],
  [PACEMAKER, "Stateful", plugin("stateful")],
  ["nagios:", ".*", { replacement: "Use ocf:systole:http-check, or the monitor of the service's own agent." }],
  ["heartbeat:", "drbddisk", { replacement: "Use a promotable clone of ocf:linbit:drbd." }],

  [GLUE, "sbd", { replacement: `${WITH_DISK} Disable the daemon sbd first.` }],
  [GLUE, "ipmi ipmi-soft ipmilan", device("ipmi")],
  [GLUE, "riloe ribcl drac[35] dracmc-telnet ibmrsa ibmrsa-telnet", device("redfish", "For an older BMC, use ipmi.")],
  [GLUE, "rackpdu apcmastersnmp apcmaster", device("pdu", OTHER_PDU)],
  [GLUE, "libvirt xen0 xen0-ha", device("libvirt")],
  [GLUE, "vcenter vmware", device("vcenter")],
  [GLUE, "wti_nps wti_mpc", device("fence_wti")],
  [GLUE, "ibmhmc hmchttp", device("fence_lpar")],
  [GLUE, "bladehpi", device("fence_bladecenter")],
  [GLUE, "ec2", device("ec2")],
  [GLUE, "gcpstonith", device("fence_gce")],
  [GLUE, "meatware", { replacement: BY_HAND }],
  [GLUE, "suicide", device("watchdog")],
  [GLUE, "ssh null kdumpcheck stonith-helper", { replacement: NO_PROOF }],
];

const MATCHERS = ROWS.map(([prefix, types, facts]) => ({
  pattern: new RegExp(`^${prefix}(${types.replaceAll(" ", "|")})$`),
  facts,
}));

/** `agent` is CLASS:PROVIDER:TYPE, or CLASS:TYPE. Empty if nothing is known. */
export function foreignAgent(agent: string): ForeignAgent {
  return Object.assign({}, ...MATCHERS.filter(({ pattern }) => pattern.test(agent)).map(({ facts }) => facts));
}
