// Injects faults. They occur at random and overlap. Each is logged in the trace, and ends by itself or at the healing.
// At most a minority of disks is damaged at a time, which is what the product guarantees to survive.

import type { Random } from "../../runtime/sim/random.ts";
import type { Computer } from "./computer.ts";
import { primitiveNames } from "./configuration.ts";
import { bearableLossRate, type FaultKind, NO_FAULTS } from "./dials.ts";
import { GUEST } from "./remote/dials.ts";
import { RemoteFaults } from "./remote/faults.ts";
import type { World } from "./world.ts";

/** Attempts to find a fault that has a target. */
const MAX_TRIES = 6;
/** During the repair, fenced nodes are powered on at this interval until the cluster has converged. */
const REPAIR_ROUND_MS = 30_000;

/** Starts and ends the faults of one simulation. */
export class Faults {
  readonly #world: World;
  readonly #random: Random;
  readonly #open = new Set<() => void>();
  readonly counts = { ...NO_FAULTS };
  readonly remote: RemoteFaults | undefined;
  /** Nodes whose store was lost and has not been seen intact since. */
  readonly #damaged = new Set<Computer>();
  #active = false;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
    const { remotes } = world.dials;
    this.remote =
      remotes && new RemoteFaults(world, remotes, random.fork("remote"), (meanMs, end) => this.#lasting(meanMs, end));
  }

  begin(): void {
    this.#active = true;
    this.#later();
    this.#powerOnLater();
    this.remote?.begin();
  }

  /** Ends all faults permanently. */
  heal(): void {
    this.#active = false;
    for (const end of [...this.#open]) end();
    const { devices, nodes, network, rings, dials } = this.#world;
    devices.honest = true;
    if (rings !== undefined) rings.honest = true;
    network.repair(bearableLossRate(dials));
    for (const node of nodes) {
      node.programs.honest = true;
      node.agents.missingSecrets.clear();
      if (node.sinks !== undefined) node.sinks.honest = true;
      node.clock.setWallOffset(this.#random.between(-1_000, 1_000));
      if (node.life !== undefined) node.life.effectsUntilCrash = undefined;
    }
    this.remote?.heal();
    this.#repairRound();
  }

  /**
   * Operators find computers that are off, and switch them on: those that were fenced and those that lost their power.
   * They reboot those that were cut off.
   */
  #powerOnLater(): void {
    this.#world.queue.after(this.#random.exponential(this.#world.dials.powerOnMs), () => {
      if (!this.#active) return;
      const { storage } = this.#world;
      const down = this.#inUse().filter((node) => node.power === "off" || storage?.needsReboot(node) === true);
      if (down.length > 0) this.#bringUp(this.#random.pick(down), "by an operator");
      this.#powerOnLater();
    });
  }

  /**
   * With stonith-action "off", fenced nodes stay off until an operator acts. If most were fenced, powering them on one
   * at a time at random would exceed the convergence bound, which would measure the operators and not the cluster.
   */
  #repairRound(): void {
    for (const node of this.#inUse()) this.#bringUp(node, "by an operator, after the faults");
    this.remote?.powerOn("by an operator, after the faults");
    this.#world.queue.after(REPAIR_ROUND_MS, () => this.#repairRound());
  }

  #inUse(): Computer[] {
    return this.#world.nodes.filter(({ settings }) => settings.file !== undefined);
  }

  #bringUp(node: Computer, why: string): void {
    if (this.#world.storage?.needsReboot(node) === true) node.reboot(why);
    else node.switchPower("on", why);
  }

  #later(): void {
    const { faultIntervalMs, faultWeights } = this.#world.dials;
    this.#world.queue.after(this.#random.between(0.1, 1.9) * faultIntervalMs, () => {
      if (!this.#active) return;
      // Not every fault has a target at this moment.
      for (let tries = 0; tries < MAX_TRIES; tries += 1) {
        const kind = this.#random.weighted(faultWeights);
        if (kind === undefined || this.#bring(kind)) break;
      }
      this.#later();
    });
  }

  #bring(kind: FaultKind): boolean {
    const text = this.#do(kind, this.#random.pick(this.#world.members));
    if (text === undefined) return false;
    this.counts[kind] += 1;
    this.#world.note("", `fault ${kind}: ${text}`);
    return true;
  }

  /** Ends it after a while, or at the healing. */
  #lasting(meanMs: number, end: () => void): void {
    const once = () => {
      if (this.#open.delete(once)) end();
    };
    this.#open.add(once);
    this.#world.queue.after(this.#random.exponential(meanMs) * this.#world.dials.faultLength, once);
  }

  #do(kind: FaultKind, node: Computer): string | undefined {
    switch (kind) {
      case "partition":
      case "isolation":
      case "one-way-cut":
      case "link-down":
      case "bad-weather":
      case "slow-path":
        return this.#injectNetworkFault(kind, node);
      case "crash":
      case "crash-at-effect":
      case "power-loss":
      case "pause":
      case "main-hang":
      case "graceful-restart":
        return this.#injectProcessFault(kind, node);
      case "freeze":
        return this.#freeze();
      case "crash-all":
        return this.#crashAll();
      case "disk-path":
        return this.#cutDiskPath(node);
      case "rack-loss":
      case "blackout":
        return this.#cutPower(kind);
      case "clock-jump":
        return this.#setClock(node);
      case "disk-full":
      case "disk-fails":
      case "disk-slow":
      case "store-lost":
      case "bit-rot":
        return this.#injectDiskFault(kind, node);
      case "resource-dies":
      case "agents-fail":
      case "agent-missing":
      case "device-fails":
        return this.#injectWorkerFault(kind, node);
    }
  }

  #injectNetworkFault(
    kind: "partition" | "isolation" | "one-way-cut" | "link-down" | "bad-weather" | "slow-path",
    node: Computer,
  ): string | undefined {
    const { network, nodes, remotes, dials } = this.#world;
    const ids = [...nodes, ...remotes].map((each) => each.id);
    const link = this.#random.integer(0, dials.network.links - 1);
    switch (kind) {
      case "partition": {
        const groups: number[][] = [[], []];
        if (this.#random.chance(0.2)) groups.push([]);
        for (const id of ids) this.#random.pick(groups).push(id);
        this.#lasting(8_000, network.partition(groups));
        return groups.map((group) => group.join(" ")).join(" | ");
      }
      case "isolation":
        this.#lasting(6_000, network.partition([[node.id], ids.filter((id) => id !== node.id)]));
        return node.name;
      case "one-way-cut": {
        const other = this.#random.pick(nodes.filter((each) => each !== node));
        this.#lasting(6_000, network.cut(node.id, other.id, this.#random.chance(0.3) ? link : undefined));
        return `${other.name} does not hear ${node.name}`;
      }
      case "link-down": {
        const linkRepairs = ids.flatMap((from) =>
          ids.filter((to) => to !== from).map((to) => network.cut(from, to, link)),
        );
        this.#lasting(6_000, () => {
          for (const undo of linkRepairs) undo();
        });
        return `link ${link}`;
      }
      case "slow-path": {
        const other = this.#random.pick(nodes.filter((each) => each !== node));
        const extraMs = this.#random.between(20, 900);
        this.#lasting(6_000, network.slow(node.id, other.id, extraMs));
        return `${node.name} to ${other.name}: ${extraMs.toFixed(0)} ms more`;
      }
      case "bad-weather": {
        const weather = { lossRate: this.#random.between(0, 0.5), extraDelayMs: this.#random.between(0, 300) };
        this.#lasting(6_000, network.disturb(link, weather));
        return `link ${link}: loss ${weather.lossRate.toFixed(2)}, delay ${weather.extraDelayMs.toFixed(0)} ms`;
      }
    }
  }

  #injectProcessFault(
    kind: "crash" | "crash-at-effect" | "power-loss" | "pause" | "main-hang" | "graceful-restart",
    node: Computer,
  ): string | undefined {
    if (node.power === "off") return undefined;
    if (kind === "power-loss") {
      node.switchPower("off", "as a fault");
      return node.name;
    }
    const { life } = node;
    if (life === undefined) return undefined;
    switch (kind) {
      case "crash":
        return this.#crash(node);
      case "crash-at-effect":
        life.effectsUntilCrash = this.#random.integer(0, 200);
        return `${node.name} in ${life.effectsUntilCrash} effects`;
      case "pause":
      case "main-hang":
        this.#lasting(this.#random.pick([300, 1_500, 6_000]), life.stop(kind === "pause" ? "all" : "main"));
        return node.name;
      case "graceful-restart":
        life.input({ type: "shutdown" });
        return node.name;
    }
  }

  /** Mostly the unit sends its notice and restarts the process. But the notice may be lost, or promise too much. */
  #crash(node: Computer): string {
    const { queue, nowMs } = this.#world;
    const random = this.#random.fork(`crash-${nowMs}`);
    const sequel = random.pick(["restart", "restart", "restart", "lost notice", "power-loss", "isolation"] as const);
    node.crash("killed", sequel === "lost notice");

    if (sequel === "power-loss" || sequel === "isolation")
      queue.after(random.exponential(1_000), () => {
        const text = this.#active ? this.#do(sequel, node) : undefined;
        if (text !== undefined) this.#world.note("", `fault ${sequel}: ${text}`);
      });
    return `${node.name}, then ${sequel}`;
  }

  /** The services keep running. The status is lost, because it is in memory. */
  #crashAll(): string | undefined {
    const running = this.#world.nodes.filter(({ life }) => life !== undefined);
    for (const node of running) node.crash("killed with all others");
    return running.length === 0 ? undefined : running.map(({ name }) => name).join(" ");
  }

  /** A node loses its path to the shared disk; often its network, too, because both go through one switch. */
  #cutDiskPath(node: Computer): string | undefined {
    const { slots, network, nodes } = this.#world;
    if (slots === undefined) return undefined;
    const others = nodes.filter((other) => other !== node).map(({ id }) => id);
    const repairs = [slots.cutPath(node.name)];
    if (this.#random.chance(0.7)) repairs.push(network.partition([[node.id], others]));
    this.#lasting(20_000, () => {
      for (const repair of repairs) repair();
    });
    return `${node.name}${repairs.length > 1 ? ", and its network" : ""}`;
  }

  /** All machines freeze for some seconds, as under overload or live migration. */
  #freeze(): string | undefined {
    const ends = [...this.#world.nodes, ...this.#world.remotes].flatMap(({ life }) => life?.stop("all") ?? []);
    if (ends.length === 0) return undefined;
    const meanMs = this.#random.pick([500, 2_000, 8_000]);
    this.#lasting(meanMs, () => {
      for (const end of ends) this.#world.queue.after(this.#random.exponential(meanMs / 10), end);
    });
    return `${ends.length} nodes, some ${meanMs} ms`;
  }

  /** Several machines lose power at once, a few sometimes with their disks. Power returns to one after the other. */
  #cutPower(kind: "rack-loss" | "blackout"): string | undefined {
    const { nodes, queue } = this.#world;
    const on = nodes.filter((node) => node.power === "on");
    const hit = kind === "blackout" ? on : on.filter(() => this.#random.chance(0.5));
    if (hit.length === 0) return undefined;
    for (const node of hit) node.switchPower("off", `in a ${kind}`);
    const lost = this.#random.chance(0.3)
      ? hit.filter((node) => this.#random.chance(0.4) && this.#mayDamage(node))
      : [];
    for (const node of lost) this.#loseStore(node);
    const remotes = this.#world.remotes.filter(({ name }) => name !== GUEST && this.#random.chance(0.5));
    for (const node of remotes) node.switchPower("off", `in a ${kind}`);
    const together = this.#random.chance(0.5);
    for (const node of [...hit, ...remotes]) {
      const after = together ? 5_000 : this.#random.exponential(20_000);
      queue.after(after, () => node.switchPower("on", "again"));
    }
    return `${hit.map((node) => node.name).join(" ")}${lost.length > 0 ? `; stores lost: ${lost.map((node) => node.name).join(" ")}` : ""}`;
  }

  #setClock(node: Computer): string {
    const offsetMs = this.#random.pick([2_000, 60_000, 3_600_000, 86_400_000, 1e11]) * this.#random.between(-1, 1);
    node.clock.setWallOffset(offsetMs);
    return `${node.name} is ${(offsetMs / 1000).toFixed(0)} s off`;
  }

  #injectDiskFault(
    kind: "disk-full" | "disk-fails" | "disk-slow" | "store-lost" | "bit-rot",
    node: Computer,
  ): string | undefined {
    const { disk } = node;
    switch (kind) {
      case "disk-full":
      case "disk-fails":
        disk.faults.failure = kind === "disk-full" ? "ENOSPC" : this.#random.pick(["EIO", "EROFS"]);
        this.#lasting(5_000, () => {
          disk.faults.failure = undefined;
        });
        return `${node.name}: ${disk.faults.failure}`;
      case "disk-slow":
        disk.faults.slowness = this.#random.between(5, 300);
        this.#lasting(5_000, () => {
          disk.faults.slowness = 1;
        });
        return `${node.name}: ${disk.faults.slowness.toFixed(0)} times`;
      case "store-lost":
        if (!this.#mayDamage(node)) return undefined;
        node.switchPower("off", "with its disk");
        this.#loseStore(node);
        return node.name;
      case "bit-rot":
        return this.#rot(node);
    }
  }

  /** At most a minority of stores is damaged between two recoveries; only one if votes are unequal. */
  #mayDamage(node: Computer): boolean {
    for (const each of this.#damaged) {
      const { standing } = each.life ?? {};
      if (standing?.primary && standing.established) this.#damaged.delete(each);
    }
    const damagedCount = this.#damaged.size + (this.#damaged.has(node) ? 0 : 1);
    const { members, dials, fewestVoters } = this.#world;
    // The store of a retired or removed member is as good as lost while its vote counts, and so is that of a new node
    // which an engine expects, or a restored one.
    if (this.#world.hasRemovedVoter) return false;
    if (members.some(({ isRetired }) => isRetired) || this.#inUse().some(({ isNew }) => isNew)) return false;
    // A member may be removed before it has caught up.
    const size = Math.min(fewestVoters, dials.nodes > 3 && this.#world.hasServices ? dials.nodes - 1 : dials.nodes);
    if (damagedCount * 2 >= size || (damagedCount > 1 && dials.votesIntervalMs !== undefined)) return false;
    this.#damaged.add(node);
    return true;
  }

  #loseStore(node: Computer): void {
    node.disk.lose();
    this.#world.observe({ seen: "store-lost", node });
  }

  /**
   * Flips bits in old data, which shows at the next read. Recent data is spared: losing both the last write and the
   * evidence of it would be a double fault.
   */
  #rot(node: Computer): string | undefined {
    if (node.power === "off" || node.life === undefined || !this.#mayDamage(node)) return undefined;
    node.processEnds(false, "killed, with a rotten disk");
    const where = node.disk.corrupt();
    if (where === undefined) return undefined;
    this.#world.observe({ seen: "store-lost", node });
    if (this.#random.chance(0.5)) node.reboot("after its disk has rotten");
    return `${node.name}: ${where}`;
  }

  #injectWorkerFault(
    kind: "resource-dies" | "agents-fail" | "agent-missing" | "device-fails",
    node: Computer,
  ): string | undefined {
    switch (kind) {
      case "resource-dies": {
        const active = node.active();
        if (active.length === 0) return undefined;
        const resource = this.#random.pick(active);
        node.services.fail(resource, this.#random.chance(0.3) ? "failed" : "stopped");
        return `${resource} on ${node.name}`;
      }
      case "agents-fail":
        node.programs.failing = true;
        this.#lasting(5_000, () => {
          node.programs.failing = false;
        });
        return node.name;
      case "agent-missing": {
        const service = this.#random.pick(primitiveNames(this.#world.dials));
        node.agents.missingAgents.add(service);
        this.#lasting(8_000, () => node.agents.missingAgents.delete(service));
        return `${service} on ${node.name}`;
      }
      case "device-fails":
        return this.#failDevice(node);
    }
  }

  /** The device fails for all nodes, or is unreachable from one. */
  #failDevice(node: Computer): string {
    const { devices, nowMs } = this.#world;
    const random = this.#random.fork(`device-${nowMs}`);
    if (random.chance(0.5)) {
      devices.unreachableFrom.set(node, random.chance(0.3) ? "timeout" : "error");
      this.#lasting(30_000, () => devices.unreachableFrom.delete(node));
      return `unreachable from ${node.name}`;
    }

    devices.failing = true;
    this.#lasting(8_000, () => {
      devices.failing = false;
    });
    return "";
  }
}
