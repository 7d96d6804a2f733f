// Suggests replacements for Pacemaker and Heartbeat agents and fence devices that cannot run here.

import { referenceOf } from "../../model/plugin-kinds.ts";

/** By name: several names, separated by blanks, share one value. */
function table(rows: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  return new Map(Object.entries(rows).flatMap(([names, value]) => names.split(" ").map((name) => [name, value])));
}

/** Bundled agents that replace OCF agents. */
const OWN_AGENTS = table({
  "ocf:heartbeat:IPaddr2 ocf:heartbeat:IPaddr ocf:heartbeat:IPsrcaddr": "ip-address",
  "ocf:heartbeat:Filesystem": "filesystem",
  "ocf:heartbeat:nginx": "nginx",
  "ocf:heartbeat:redis": "redis",
  "ocf:heartbeat:pgsql": "postgresql",
  "ocf:heartbeat:podman": "container",
  "ocf:heartbeat:VirtualDomain": "virtual-machine",
  "ocf:pacemaker:ping": "ping",
  "ocf:heartbeat:Dummy ocf:pacemaker:Dummy": "dummy",
  "ocf:pacemaker:Stateful": "stateful",
  "ocf:heartbeat:anything": "process",
});

/** Agents that need Pacemaker itself. By type, because vendors ship them under several providers. */
const NEED_PACEMAKER = table({
  dlm: "its fence requests would not reach this cluster. Use ocf:pacemaker:controld, with Corosync as the backend",
  o2cb: "it needs the daemons of Pacemaker. For a shared file system, use GFS2 and ocf:pacemaker:controld",
  "clvm clvmd cmirrord": "LVM has dropped its daemon. For shared volume groups, use ocf:heartbeat:lvmlockd",
  ClusterMon: 'it follows the daemons of Pacemaker. Use an alert: "systole alert"',
  pingd: `it is a daemon of Pacemaker. Use ${referenceOf("resource-agent", "ping")}`,
  SystemHealth: "it needs daemons of Pacemaker. Use ocf:pacemaker:HealthSMART or another health agent",
  "azure-events azure-events-az":
    'it waits for pending operations in the CIB, where Systole records only results. Before planned maintenance, run "systole standby"',
});

/** The agents of DLM, which takes its membership from Corosync. */
const NEED_COROSYNC: ReadonlySet<string> = new Set(["controld", "lvmlockd"]);

const device = (name: string): string => `Use the fence device ${name}: "systole fence-device create ID ${name}".`;
const WITH_DISK =
  'Use the fence device watchdog with the same disk: "systole fence-device create watchdog watchdog --param disk=DISK".';

/** The plugins of cluster-glue, without `external/`. */
const FENCE_DEVICES = table({
  sbd: `${WITH_DISK} Disable the daemon sbd first.`,
  "ipmi ipmi-soft ipmilan": device("ipmi"),
  "riloe ribcl drac3 drac5 dracmc-telnet ibmrsa ibmrsa-telnet": `${device("redfish")} For an older BMC, use ipmi.`,
  "rackpdu apcmastersnmp apcmaster": `${device("pdu")} For a model that it does not know, use fence_apc_snmp or fence_apc.`,
  "libvirt xen0 xen0-ha": device("libvirt"),
  "vcenter vmware": device("vcenter"),
  "wti_nps wti_mpc": device("fence_wti"),
  "ibmhmc hmchttp": device("fence_lpar"),
  bladehpi: device("fence_bladecenter"),
  ec2: device("ec2"),
  gcpstonith: device("fence_gce"),
  meatware: 'Delete it. To confirm by hand that a node is off, run "systole fence confirm NODE".',
  suicide: device("watchdog"),
  "ssh null kdumpcheck stonith-helper":
    "It cannot prove that a node is off. Use a device that switches power, or watchdog.",
});

/** A message if the agent cannot run even where it is installed. `transport` is the backend, if it is known. */
export function needsPacemaker(
  { class: agentClass, provider, type = "" }: Readonly<Record<string, string | undefined>>,
  transport?: string,
): string | undefined {
  if (agentClass === "stonith" || provider === "systole") return undefined;
  const name = [agentClass, provider, type].filter((part) => part !== undefined).join(":");
  // Unlike the OCF agent, the service lvmlockd also works with sanlock.
  if (agentClass === "ocf" && NEED_COROSYNC.has(type) && transport !== "corosync")
    return `The agent ${name} runs only with Corosync as the backend, because DLM needs it (docs/shared-storage.md).`;
  const why = NEED_PACEMAKER.get(type.replace(/\.service$/, ""));
  return why === undefined ? undefined : `The agent ${name} cannot run here: ${why}.`;
}

/** A message that names the replacement of a missing agent or fence device, if one is known. */
export function replacementOf(agent: string): string | undefined {
  const own = OWN_AGENTS.get(agent);
  if (own !== undefined) return `${referenceOf("resource-agent", own)} does the same.`;
  const [, agentClass, type = ""] = /^([^:]*):(.*)$/s.exec(agent) ?? [];
  switch (agentClass) {
    case "stonith":
      return type.startsWith("rhcs/")
        ? device(`fence_${type.slice("rhcs/".length)}`)
        : FENCE_DEVICES.get(type.replace(/^external\//, ""));
    case "upstart":
      return `Use systemd:${type}.`;
    case "nagios":
      return `Use ${referenceOf("resource-agent", "http-check")}, or the monitor of the service's own agent.`;
    case "heartbeat":
      return type === "drbddisk"
        ? "Use a promotable clone of ocf:linbit:drbd."
        : `Use ocf:heartbeat:${type} if it exists, or an init script.`;
    default:
      return undefined;
  }
}
