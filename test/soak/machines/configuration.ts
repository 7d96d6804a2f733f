// The cluster's resources: a file system, a virtual IP, the ledger as a systemd unit, and a process that the node
// starts itself.

import { pairs } from "../../lab/cluster.ts";

const VIRTUAL_IP = "192.0.2.100";
export const SERVICE_ADDRESS = `${VIRTUAL_IP}:7000`;
export const DATA_DIRECTORY = "/srv/data";
export const LEDGER_FILE = `${DATA_DIRECTORY}/records`;
export const NFS_EXPORT = "/srv/export";

/** Limits for guests that get a fraction of one emulated core. */
export const OPERATION_TIMEOUT = "240s";
export const WATCHDOG_TIMEOUT = "90s";
export const NODE_LIMITS = { detectionTimeoutMs: 15_000, mainSilenceMs: 60_000, persistTimeoutMs: 60_000 };

/** The parameters of the file system. With `_netdev`, systemd treats the disk as it does one on iSCSI. */
export const STORAGE = {
  disk: { device: "/dev/disk/by-id/virtio-shared", type: "ext4", options: "_netdev" },
  nfs: { device: `192.0.2.3:${NFS_EXPORT}`, type: "nfs", options: "vers=4.2" },
  drbd: { device: "/dev/drbd0", type: "ext4" },
} as const;

export type Storage = keyof typeof STORAGE;

export interface Primitive {
  readonly id: string;
  readonly agent: string;
  readonly parameters: Readonly<Record<string, string>>;
}

export const WATCHDOG_DISK = "/dev/disk/by-id/virtio-sbd";

/** The members of the group `site`, in their order. */
export function members(storage: Storage): readonly Primitive[] {
  return [
    { id: "data", agent: "ocf:systole:filesystem", parameters: { ...STORAGE[storage], directory: DATA_DIRECTORY } },
    { id: "address", agent: "ocf:systole:ip-address", parameters: { address: `${VIRTUAL_IP}/24`, device: "cluster0" } },
    { id: "ledger", agent: "systemd:ledger", parameters: {} },
    { id: "sleeper", agent: "ocf:systole:process", parameters: { program: "/bin/sleep", arguments: "infinity" } },
  ];
}

const set = (element: string, id: string, values: Readonly<Record<string, string>>): string =>
  `<${element} id="${id}">${pairs(id, values)}</${element}>`;

function primitive(
  { id, agent, parameters }: Primitive,
  monitors = `<op id="${id}-monitor" name="monitor" interval="30s"/>`,
) {
  const [agentClass, ...rest] = agent.split(":");
  const provider = rest.length > 1 ? ` provider="${rest[0]}"` : "";
  const content = `${set("instance_attributes", `${id}-parameters`, parameters)}<operations>${monitors}</operations>`;
  return `<primitive id="${id}" class="${agentClass}"${provider} type="${rest.at(-1)}">${content}</primitive>`;
}

const MIRROR = `<clone id="mirror">${set("meta_attributes", "mirror-meta", { promotable: "true", notify: "true", "clone-max": "2" })}${primitive(
  { id: "drbd", agent: "ocf:linbit:drbd", parameters: { drbd_resource: "data" } },
  `<op id="drbd-promoted" name="monitor" interval="29s" role="Promoted"/><op id="drbd-unpromoted" name="monitor" interval="31s" role="Unpromoted"/>`,
)}</clone>`;

const ON_MIRROR = `<rsc_colocation id="with-mirror" rsc="site" with-rsc="mirror" with-rsc-role="Promoted" score="INFINITY"/>
<rsc_order id="after-mirror" first="mirror" first-action="promote" then="site" then-action="start"/>`;

const FENCING = `<primitive id="watchdog" class="stonith" type="systole:watchdog">${set("instance_attributes", "watchdog-parameters", { disk: WATCHDOG_DISK })}</primitive>`;

/** A two-node cluster must have a fence device. This one covers neither node. */
const IDLE_FENCING = `<primitive id="idle" class="stonith" type="systole:dummy">${set("instance_attributes", "idle-parameters", { directory: "/run", pcmk_host_list: "n3" })}</primitive>`;

/** `unfenced`: in maintenance and without a watchdog, so that a node can crash under its services. */
export function configuration(storage: Storage, mode: "fenced" | "unfenced" = "fenced"): string {
  const options = mode === "fenced" ? { "stonith-watchdog-timeout": WATCHDOG_TIMEOUT } : { "maintenance-mode": "true" };
  const group = members(storage).map((member) => primitive(member));
  return `<configuration><crm_config>${set("cluster_property_set", "options", options)}</crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources>${mode === "fenced" ? FENCING : IDLE_FENCING}${storage === "drbd" ? MIRROR : ""}<group id="site">${group.join("")}</group></resources>
<constraints>${storage === "drbd" ? ON_MIRROR : ""}</constraints>
<rsc_defaults>${set("meta_attributes", "resource-defaults", { "resource-stickiness": "100" })}</rsc_defaults>
<op_defaults>${set("meta_attributes", "operation-defaults", { timeout: OPERATION_TIMEOUT })}</op_defaults></configuration>`;
}
