// The life cycle of a database host under overlapping faults: it reboots after a power loss or a fence.

import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster, ClusterNode } from "../../lab/cluster.ts";
import { VIRTUAL_IP } from "./database.ts";

const DISK_SIZE = "3g";
const BOOT_MS = 4_000;
const FOREVER_MS = 2 ** 31 - 1;

/**
 * Resets what a reboot resets, and creates what Debian's tmpfiles.d creates. The boot id is kept, because the fence
 * device finds processes by it.
 */
const BOOT = `ip address del ${VIRTUAL_IP}/24 dev eth0 || true
find /run -mindepth 1 -maxdepth 1 ! -name systole-nodes -exec rm -rf {} +
for user in postgres:postgresql redis:redis; do install -d -o "\${user%:*}" "/run/\${user#*:}" || true; done
rm -rf /dev/shm/*`;

export interface HostEvents {
  note(text: string): void;
  /** The machine stops working without warning. */
  crashed(machine: Host): void;
  /** Its node has exited unexpectedly. */
  failed(text: string): void;
}

export class Host {
  readonly node: ClusterNode;
  /** `stopped`: the machine is on, and its node was asked to stop. */
  state: "on" | "stopped" | "frozen" | "off" = "on";
  readonly #cluster: Cluster;
  readonly #events: HostEvents;
  readonly #disk: string;
  /** Serializes state changes. */
  #queue: Promise<unknown> = Promise.resolve();
  #starts = 0;
  /** How many faults keep it off. */
  #holds = 0;
  #isRetired = false;

  constructor(cluster: Cluster, node: ClusterNode, disk: string, events: HostEvents) {
    this.#cluster = cluster;
    this.node = node;
    this.#disk = disk;
    this.#events = events;
    this.#watch();
  }

  /** Its own address on the service network. */
  get address(): string {
    return `192.0.2.${this.node.id}`;
  }

  /** Call it before the recipe. The disk is in memory: a power cut does not lose what was written but not synced. */
  async addDisk(): Promise<void> {
    await this.#sh(`mount -t tmpfs shm /dev/shm
      cd ${this.#disk}; mount --no-canonicalize -t tmpfs -o size=${DISK_SIZE} disk ${this.#disk}; cp -a . ${this.#disk}`);
  }

  /** Shrinks the disk to what is in use, which can grow between the two commands. */
  async fillDisk(): Promise<void> {
    const usedKib = `$(df --output=used -k ${this.#disk} | tail -1 | tr -d ' ')`;
    await this.#sh(`until mount -o remount,size=$((${usedKib} + 4))k ${this.#disk}; do sleep 0.1; done`);
  }

  async freeDisk(): Promise<void> {
    await this.#sh(`mount -o remount,size=${DISK_SIZE} ${this.#disk}`);
  }

  /** Cuts the power, and restores it after `meanwhile`. */
  async whileOff(meanwhile: () => Promise<unknown>): Promise<void> {
    await this.switchOff();
    await meanwhile();
    await this.switchOn();
  }

  async switchOff(): Promise<void> {
    this.#holds += 1;
    await this.#serially(() => this.#powerOff());
  }

  /** The machine boots when each `switchOff` has had its `switchOn`. */
  async switchOn(): Promise<void> {
    this.#holds -= 1;
    await this.#serially(() => this.#boot());
  }

  /** Freezes the machine, and resumes it afterwards unless it was fenced. */
  async freeze(durationMs: number): Promise<void> {
    const hasFrozen = await this.#serially(async () => {
      if (this.state !== "on") return false;
      this.state = "frozen";
      this.#events.crashed(this);
      this.#cluster.networks?.cable(this.node.id, "service", false);
      await this.#cluster.freeze(this.node);
      return true;
    });
    await sleep(durationMs);
    await this.#serially(async () => {
      if (this.state !== "frozen" || !hasFrozen) return;
      await this.#cluster.machine(this.node).resume();
      this.#cluster.networks?.cable(this.node.id, "service", true);
      this.state = "on";
    });
  }

  /** Stops the node with a command, which it may refuse, and restarts it after a pause. */
  async restartNode(command: string, pauseMs: number): Promise<void> {
    if (this.state !== "on") return;
    const starts = this.#starts;
    this.state = "stopped";
    const { code, out, err } = await this.#cluster.attempt(this.node, command);
    this.#events.note(`${this.node.name}: ${command}: exit ${code} ${code === 0 ? "" : out + err}`);
    await sleep(pauseMs);
    const end = await this.#cluster.ended(this.node, 1).catch(() => undefined);
    await this.#serially(async () => {
      if (this.state !== "stopped" || starts !== this.#starts) return;
      if (end === undefined) this.state = "on";
      else this.#start();
    });
  }

  /** Prevents further boots. */
  async retire(): Promise<void> {
    this.#isRetired = true;
    await this.#queue;
  }

  #watch(): void {
    const starts = this.#starts;
    void this.#cluster.ended(this.node, FOREVER_MS).then(async (end) => {
      const isExpected = this.state === "off" || (this.state === "stopped" && end === 0);
      if (isExpected || this.#isRetired || starts !== this.#starts) return;
      if (end === "SIGKILL") this.#events.note(`${this.node.name} was fenced`);
      else if (end !== 0) this.#events.failed(`the node on ${this.node.name} ended with ${end}`);
      await this.whileOff(() => sleep(BOOT_MS));
    });
  }

  async #powerOff(): Promise<void> {
    if (this.state === "off" || this.#isRetired) return;
    this.state = "off";
    this.#events.crashed(this);
    await this.#cluster.powerOff(this.node);
    await this.#cluster.ended(this.node);
  }

  async #boot(): Promise<void> {
    if (this.state !== "off" || this.#holds > 0 || this.#isRetired) return;
    await this.#sh(BOOT);
    this.#events.note(`${this.node.name} boots`);
    this.#start();
  }

  #start(): void {
    this.#starts += 1;
    this.state = "on";
    this.#cluster.start(this.node);
    this.#watch();
  }

  #sh(script: string): Promise<string> {
    return this.#cluster.sh(this.node, script);
  }

  #serially<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(change);
    this.#queue = result.catch(() => {});
    return result;
  }
}
