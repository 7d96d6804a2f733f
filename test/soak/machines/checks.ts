// Invariants of every scenario, and the statistics of a run.

import type { Client } from "../../lab/client.ts";
import type { Cluster, Placement } from "./cluster.ts";
import { DATA_DIRECTORY, LEDGER_FILE } from "./configuration.ts";
import { type Guest, note, until } from "./lab.ts";
import { sendRecords } from "./records.ts";

const UNIT_GROUP = "/sys/fs/cgroup/system.slice/systole.service";
/** Enough to show that the service works, and to have something to lose. */
const RECORDS_PER_STEP = 20;

export interface Scene {
  readonly cluster: Cluster;
  readonly checks: Checks;
}

export class Checks {
  readonly faults: string[] = [];
  readonly figures = { checks: 0, acknowledged: 0, lost: 0, onRoot: 0 };
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Records the result, and continues. */
  expect(what: string, holds: boolean, evidence: unknown = ""): void {
    this.figures.checks += 1;
    const text = holds || evidence === "" ? what : `${what}: ${JSON.stringify(evidence)}`;
    note(`${holds ? "holds" : "FAULT"}: ${text}`);
    if (!holds) this.faults.push(text);
  }

  /** Runs `work` while a client writes, then verifies every acknowledged record. */
  async whileWriting(work: (placement: Placement, client: Client) => Promise<void>): Promise<void> {
    const placement = await this.#cluster.settled();
    const startedEpochMs = Date.now();
    const client = sendRecords(this.#cluster.lab);
    try {
      await served(client, placement.active);
      await work(placement, client);
      await served(client, (await this.#cluster.settled()).active);
    } finally {
      await client.stop();
    }
    await this.#audit(client, startedEpochMs);
  }

  async #audit(client: Client, startedEpochMs: number): Promise<void> {
    const { acknowledged } = client;
    const { active } = await this.#cluster.settled();
    const stored = new Set((await active.run(`cat ${LEDGER_FILE}`)).split("\n"));
    const lost = acknowledged.map(({ answer }) => answer.split(" ")[0] ?? "").filter((record) => !stored.has(record));
    const gap = `longest gap ${Math.round(client.longestGapMs() / 1000)} s`;
    this.expect(`all ${acknowledged.length} acknowledged records are stored (${gap})`, lost.length === 0, lost);
    // A bind mount of the root shows what the file system of the cluster hides.
    const hidden = `unshare --mount sh -c 'mount --bind / /mnt && if [ -e /mnt${LEDGER_FILE} ]; then cat /mnt${LEDGER_FILE}; fi'`;
    const onRoot = (await this.#cluster.onBoth((node) => node.run(hidden))).flatMap(lines);
    this.expect(`no record is below ${DATA_DIRECTORY} on a root file system`, onRoot.length === 0, onRoot);
    const { failedOperations } = await this.#cluster.status(active);
    const failed = failedOperations.filter(({ epochSeconds = Infinity }) => epochSeconds * 1000 >= startedEpochMs);
    this.expect("no operation has failed", failed.length === 0, failed);
    const misread = `journalctl --quiet --boot --unit=systole --output=cat | grep 'lost its slot' || true`;
    const misreads = (await this.#cluster.onBoth((node) => node.run(misread))).flatMap(lines);
    this.expect("no node has misread the watchdog's disk", misreads.length === 0, misreads);
    this.figures.acknowledged += acknowledged.length;
    this.figures.lost += lost.length;
    this.figures.onRoot += onRoot.length;
  }

  /** Each sandbox of the running node has a limited group below the unit's, and there is no other. */
  async controlGroups(node: Guest): Promise<void> {
    const own = `${UNIT_GROUP}/systole-${await mainPid(node, "systole")}-`;
    const groups = await sandboxGroups(node);
    const areOwn = groups.length > 0 && groups.every((group) => group.startsWith(own));
    this.expect(`${node.name} has only the control groups of its running node, below the unit's`, areOwn, groups);
    if (!areOwn) return;
    const limits = lines(await node.run(`cat ${own}*/memory.max`));
    this.expect("the kernel limits their memory", !limits.includes("max"), limits);
  }
}

export function lines(text: string): string[] {
  return text.split("\n").filter((line) => line !== "");
}

export async function sandboxGroups(node: Guest): Promise<string[]> {
  return lines(await node.run("find /sys/fs/cgroup -type d -name 'systole-[0-9]*'"));
}

export function mainPid(node: Guest, unit: string): Promise<string> {
  return node.run(`systemctl show --value --property=MainPID ${unit}`);
}

/** Waits until this node has acknowledged further records. */
export async function served({ acknowledged }: Client, { name }: Guest): Promise<void> {
  const before = acknowledged.length;
  const count = () => acknowledged.slice(before).filter(({ answer }) => answer.split(" ")[1] === name).length;
  await until(`${name} acknowledges records`, async () => count() >= RECORDS_PER_STEP);
}
