// Faults that pass by themselves. Each resolves when it is over.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { attempt } from "../../lab/command.ts";
import { OUTSIDE, type Shop } from "./shop.ts";

/** Long enough for a failed start on each node. */
const FAULT_MS = 40_000;
/** Machines do not boot equally fast. */
const BOOT_SPREAD_MS = 5_000;

const CRASH_BALANCER = "pkill -KILL -x haproxy";
const CRASH_APP = "systemctl kill --signal=KILL app";

/** `victim` is the machine of the primary. */
export type Fault = (shop: Shop, victim: string) => Promise<void>;

/** Loses the packets to some outside ports, and meanwhile crashes the services that need them at their start. */
function outage(table: string, ports: readonly number[], ...crashes: readonly string[]): Fault {
  return async (shop) => {
    const rule = `meta l4proto { tcp, udp } th dport { ${ports.join(", ")} } drop`;
    await shop.site.sh(
      "client",
      `nft 'table ip ${table} { chain input { type filter hook input priority 0; ${rule}; }; }'`,
    );
    for (const crash of crashes) await shop.where(crash);
    await sleep(FAULT_MS);
    await shop.site.sh("client", `nft delete table ip ${table}`);
  };
}

async function unplugCables({ site: { cluster } }: Shop, names: readonly string[]): Promise<void> {
  const plug = (isPlugged: boolean) => {
    for (const node of names.map((name) => cluster.node(name)))
      if (cluster.machine(node).isRunning) cluster.networks?.cable(node.id, "service", isPlugged);
  };
  plug(false);
  await sleep(FAULT_MS);
  plug(true);
}

async function cutPower(shop: Shop, names: readonly string[], offMs: number): Promise<void> {
  await shop.unplug(names);
  await sleep(offMs);
  for (const name of names) {
    shop.site.unplugged.delete(name);
    await sleep(BOOT_SPREAD_MS);
  }
}

/** These do not break the database, so they must neither move its primary nor get a node fenced. */
export const HARMLESS: ReadonlySet<string> = new Set(["dns", "outside-service", "uplink", "task-limit"]);

export const FAULTS: Readonly<Record<string, Fault>> = {
  dns: outage("dns", [OUTSIDE.dnsPort], CRASH_BALANCER),
  "outside-service": outage("service", [OUTSIDE.servicePort], CRASH_APP),
  uplink: outage("uplink", [OUTSIDE.dnsPort, OUTSIDE.servicePort], CRASH_BALANCER, CRASH_APP),
  cable: (shop, victim) => unplugCables(shop, [victim]),
  switch: (shop) => unplugCables(shop, shop.names),
  "power-of-one": (shop, victim) => cutPower(shop, [victim], FAULT_MS),
  "power-of-all": (shop) => cutPower(shop, shop.names, BOOT_SPREAD_MS),

  async "full-disk"(shop, victim) {
    const file = join(shop.varOf(victim), "filler");
    // It ends with an error when the disk is full.
    await attempt(["dd", "if=/dev/zero", `of=${file}`, "bs=1M"]);
    await sleep(FAULT_MS);
    rmSync(file);
  },

  async "task-limit"({ site: { cluster } }, victim) {
    const lift = cluster.machine(cluster.node(victim)).forbidNewTasks();
    await sleep(FAULT_MS);
    lift();
  },

  async "late-mount"(shop) {
    await shop.unplug(shop.names);
    shop.showDisk(false);
    await cutPower(shop, shop.names, 0);
    await sleep(FAULT_MS);
    shop.showDisk(true);
  },
};
