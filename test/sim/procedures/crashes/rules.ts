// Violations: a node that answers is fenced although probes could replace that, together with another one, or at the
// cost of the quorum.

import type { Computer } from "../../computer.ts";
import type { Checker, Observation } from "../../observations.ts";
import type { World } from "../../world.ts";
import type { Crash } from "./cases.ts";

export class FenceRules implements Checker {
  readonly name = "fence-against-rules";
  readonly sees = ["event", "fence-cause", "power", "access", "ended"] as const;
  /** Until their next boot: the nodes with a fault that only a fence cures. */
  readonly #excused = new Set<Computer>();
  readonly #world: World;
  readonly #crash: Crash;
  /** Their fence has begun, so it is retried until it succeeds. */
  readonly #sentenced = new Set<Computer>();
  /** The fences of nodes that answer, with the process that has begun them. */
  readonly #running = new Map<Computer, Computer["life"]>();
  readonly #restarts = new Map<Computer, number>();

  constructor(world: World, crash: Crash) {
    this.#world = world;
    this.#crash = crash;
  }

  see(seen: Observation): string | undefined {
    const node = "node" in seen ? this.#world.members.find((member) => member === seen.node) : undefined;
    if (node === undefined) return undefined;

    if (seen.seen === "power") this.#forget(node);
    if (seen.seen === "fence-cause" || (seen.seen === "access" && !seen.hasAccess)) this.#excused.add(node);
    if (seen.seen === "ended" && !seen.clean && node.power === "on") this.#crashed(node);
    if (seen.seen !== "event") return undefined;

    const target = this.#world.members.find(({ name }) => name === seen.event.node);
    if (target === undefined) return undefined;
    // The probes of a node that cannot be unfenced never answer.
    if (seen.event.code === "fence-failed" && this.#world.storage !== undefined) this.#excused.add(target);
    if (["fenced", "fence-failed"].includes(seen.event.code)) this.#running.delete(target);
    return seen.event.code === "fence-begins" && seen.event.severity !== "info"
      ? this.#begins(node, target)
      : undefined;
  }

  #forget(node: Computer): void {
    for (const set of [this.#excused, this.#sentenced, this.#running, this.#restarts]) set.delete(node);
  }

  #crashed(node: Computer): void {
    const restarts = (this.#restarts.get(node) ?? 0) + 1;
    this.#restarts.set(node, restarts);
    if (restarts >= 3) this.#excused.add(node);
  }

  #begins(coordinator: Computer, target: Computer): string | undefined {
    const { view, quorate } = coordinator.life?.standing ?? {};
    const answers = ({ id, life }: Computer) =>
      view?.members.some((member) => member.id === id && member.incarnation === life?.incarnation) === true;
    const wasSentenced = this.#sentenced.has(target);
    if (answers(target)) this.#sentenced.add(target);
    if (!answers(target) || !quorate) return undefined;

    if (!this.#excused.has(target) && !wasSentenced)
      return `${target.name} answers, and has no fault that needs a fence`;

    const [other] =
      [...this.#running].find(([node, by]) => node !== target && answers(node) && by === coordinator.life) ?? [];
    this.#running.set(target, coordinator.life);
    if (other !== undefined) return `${target.name} and ${other.name} are fenced at once`;

    const isCutOff = (node: Computer) => this.#world.storage?.hasAccess(node) === false && this.#sentenced.has(node);
    const others = (view?.members.length ?? 0) - 1;
    const isNeeded = others < (this.#crash.cluster === "pair" ? 1 : 2) && !(wasSentenced && isCutOff(target));
    return isNeeded ? `the fence of ${target.name} costs the quorum` : undefined;
  }
}
