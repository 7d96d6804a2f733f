// Injects the faults of remote machines, of their daemons and of their links, beside those of the members.

import type { Random } from "../../../runtime/sim/random.ts";
import { membersMissing } from "../checkers/whole.ts";
import { primitiveNames } from "../configuration.ts";
import { tableOf } from "../dials.ts";
import type { World } from "../world.ts";
import type { RemoteComputer } from "./computer.ts";
import { GUEST, GUEST_MACHINE, REMOTE_FAULT_KINDS, type RemoteDials, type RemoteFaultKind } from "./dials.ts";

/** Attempts to find a fault that has a target. */
const MAX_TRIES = 6;

/** Ends a fault after a while, or at the healing. */
type Lasting = (meanMs: number, end: () => void) => void;

export class RemoteFaults {
  readonly counts = tableOf(REMOTE_FAULT_KINDS, () => 0);
  readonly #world: World;
  readonly #dials: RemoteDials;
  readonly #random: Random;
  readonly #lasting: Lasting;
  #isActive = false;

  constructor(world: World, dials: RemoteDials, random: Random, lasting: Lasting) {
    this.#world = world;
    this.#dials = dials;
    this.#random = random;
    this.#lasting = lasting;
  }

  begin(): void {
    if (this.#dials.hasDrills) return;

    this.#isActive = true;
    this.#later();
    this.#powerOnLater();
  }

  heal(): void {
    this.#isActive = false;
    for (const { programs, life } of this.#world.remotes) {
      programs.honest = true;
      if (life !== undefined) life.effectsUntilCrash = undefined;
    }
  }

  /** A guest has power while its virtual machine runs. */
  powerOn(why: string): void {
    for (const node of this.#world.remotes) if (node.name !== GUEST) node.switchPower("on", why);
  }

  #powerOnLater(): void {
    this.#world.queue.after(this.#random.exponential(this.#world.dials.powerOnMs), () => {
      if (!this.#isActive) return;
      this.powerOn("by an operator");
      this.#powerOnLater();
    });
  }

  #later(): void {
    const { faultIntervalMs, faultWeights } = this.#dials;
    const weights = tableOf(REMOTE_FAULT_KINDS, (kind) => faultWeights[kind] ?? 0);

    this.#world.queue.after(this.#random.between(0.1, 1.9) * faultIntervalMs, () => {
      if (!this.#isActive) return;
      for (let tries = 0; tries < MAX_TRIES; tries += 1) {
        const kind = this.#random.weighted(weights);
        if (kind === undefined || this.#bring(kind)) break;
      }
      this.#later();
    });
  }

  #bring(kind: RemoteFaultKind): boolean {
    const node = this.#random.pick(this.#world.remotes);
    const detail = node.power === "on" ? this.#inject(kind, node) : undefined;
    if (detail === undefined) return false;

    this.counts[kind] += 1;
    this.#world.note("", `fault ${kind}: ${node.name} ${detail}`);
    return true;
  }

  /** Returns a detail for the trace; undefined if the fault has no target. */
  #inject(kind: RemoteFaultKind, node: RemoteComputer): string | undefined {
    switch (kind) {
      case "remote-isolation":
      case "remote-cut":
      case "remote-slow-path":
      case "link-reset":
        return this.#disturbLink(kind, node);
      case "daemon-crash":
      case "daemon-crash-at-effect":
      case "daemon-pause":
      case "daemon-stop":
      case "daemon-restart":
        return this.#disturbDaemon(kind, node);
      case "remote-power-loss":
      case "remote-disk-full":
      case "remote-resource-dies":
      case "remote-agents-fail":
      case "remote-agent-missing":
        return this.#disturbMachine(kind, node);
      case "owner-lost":
        return this.#loseOwner(node);
    }
  }

  #disturbLink(kind: RemoteFaultKind, node: RemoteComputer): string | undefined {
    const { network, links, nodes, members } = this.#world;
    const random = this.#random;
    const member = (random.chance(0.8) ? node.owner : undefined) ?? random.pick(members);
    const [from = node, to = member] = random.shuffled([node, member]);
    const meanMs = random.pick([1_000, 4_000, 12_000]);

    if (kind === "link-reset") {
      const ends = random.pick(["member", "daemon", "both"] as const);
      return links.reset(node.name, ends) > 0 ? `at ${ends}` : undefined;
    }
    if (kind === "remote-isolation") {
      this.#lasting(meanMs, network.partition([[node.id], nodes.map(({ id }) => id)]));
      return "";
    }
    if (kind === "remote-slow-path") this.#lasting(meanMs, network.slow(from.id, to.id, random.between(20, 3_000)));
    else if (random.chance(0.5)) this.#lasting(meanMs, network.cut(from.id, to.id, undefined));
    else {
      this.#lasting(meanMs, network.partition([[node.id], [member.id]]));
      return `and ${member.name}`;
    }
    return `from ${from.name} to ${to.name}`;
  }

  #disturbDaemon(kind: RemoteFaultKind, node: RemoteComputer): string | undefined {
    const { life } = node;
    if (life === undefined) return undefined;

    if (kind === "daemon-crash") node.processEnds("killed");
    else if (kind === "daemon-crash-at-effect") life.effectsUntilCrash = this.#random.integer(0, 30);
    else if (kind === "daemon-pause") this.#lasting(this.#random.pick([300, 1_500, 6_000]), life.stop("all"));
    else life.input({ type: "shutdown", keepsServices: kind === "daemon-restart" });
    return "";
  }

  #disturbMachine(kind: RemoteFaultKind, node: RemoteComputer): string | undefined {
    const { nodes, dials } = this.#world;
    switch (kind) {
      case "remote-disk-full":
        node.diskFailure = "ENOSPC";
        this.#lasting(8_000, () => {
          node.diskFailure = undefined;
        });
        return "";
      case "remote-agents-fail":
        node.programs.failing = true;
        this.#lasting(5_000, () => {
          node.programs.failing = false;
        });
        return "";
      case "remote-agent-missing": {
        const service = this.#random.pick(primitiveNames(dials));
        node.agents.missingAgents.add(service);
        this.#lasting(8_000, () => node.agents.missingAgents.delete(service));
        return service;
      }
      case "remote-resource-dies": {
        if (node.active().length === 0) return undefined;
        const service = this.#random.pick(node.active());
        node.services.fail(service, this.#random.chance(0.3) ? "failed" : "stopped");
        return service;
      }
      default:
        if (node.name !== GUEST) node.switchPower("off", "as a fault");
        else for (const { services } of nodes) services.fail(GUEST_MACHINE, "stopped");
        return "";
    }
  }

  #loseOwner(node: RemoteComputer): string | undefined {
    const { owner } = node;
    if (owner === undefined) return undefined;
    if (this.#dials.isOwnersOnly && membersMissing(this.#world) !== undefined) return undefined;

    const { network, nodes } = this.#world;
    const how = this.#random.pick(["crash", "power loss", "pause", "stop", "isolation"] as const);
    if (how === "crash") owner.processEnds(false, "killed");
    else if (how === "power loss") owner.switchPower("off", "as a fault");
    else if (how === "stop") owner.life?.input({ type: "shutdown" });
    else if (how === "pause" && owner.life !== undefined) this.#lasting(6_000, owner.life.stop("all"));
    else {
      // It still reaches the remote nodes.
      const others = nodes.filter((other) => other !== owner).map(({ id }) => id);
      this.#lasting(6_000, network.partition([[owner.id], others]));
    }
    return `loses ${owner.name} by ${how}`;
  }
}
