// Violation: all faults have passed, but a service or its redundancy does not return by itself. It is judged by the true
// state of the machines, and by the exemptions of this file alone.

import { CLONED, singleResources } from "../../configuration.ts";
import type { Checker, NodeFacts, Observation } from "../../observations.ts";
import { ANCHOR } from "../../remote/dials.ts";
import { PROMOTABLE } from "../../resources/definitions.ts";
import { FILE_SYSTEM } from "./cases.ts";
import { withPrerequisites } from "./configuration.ts";
import type { AloneSite, Machine } from "./site.ts";

/** The waits that safety demands. */
export type Exemption =
  /** Nothing can run on a machine that never returns. */
  | "machine-gone"
  /** Without that machine, the others are no majority. It may be running the services with newer data. */
  | "no-quorum"
  /** A service that has got its node fenced twice would take the node's other services down again. */
  | "fence-loop"
  /** The service may still run, and a fence of its node would cost the quorum, because a machine is gone. */
  | "failed-stop"
  /** A disk that was missing for over 15 minutes may be half restored, and a mount could destroy it. */
  | "disk-restored";

const LATE_DISK_MS = 15 * 60_000;

/** What the site lacks. */
export interface Lack {
  readonly check: "machine-off" | "node-out" | "service-down" | "no-primary" | "instance-missing";
  readonly text: string;
  readonly exemption?: Exemption | undefined;
}

const keyOf = (service: string, { name }: NodeFacts): string => `${service} on ${name}`;

export class NeedsOperator implements Checker {
  readonly name = "needs-operator";
  readonly sees = ["agent-call", "power", "second"] as const;
  readonly #site: AloneSite;
  /** By machine: the services whose last stop in this boot could not succeed. */
  readonly #failedStops = new Map<NodeFacts, Set<string>>();
  /** By service and machine: how often the machine has been switched off after such a stop. */
  readonly #fences = new Map<string, number>();
  /** Since when the disk has been missing on each machine. */
  readonly #diskMissingMs = new Map<NodeFacts, number>();
  readonly #withRestoredDisk = new Set<NodeFacts>();

  constructor(site: AloneSite) {
    this.#site = site;
  }

  /** Only gathers the facts for the exemptions. */
  see(seen: Observation): undefined {
    if (seen.seen === "second") this.#watchDisks();
    if (seen.seen === "agent-call" && seen.call.verb === "stop") this.#stopBegins(seen.resource, seen.node);
    if (seen.seen !== "power" || seen.power === "on") return;

    for (const service of this.#failedStops.get(seen.node) ?? []) {
      const key = keyOf(service, seen.node);
      this.#fences.set(key, (this.#fences.get(key) ?? 0) + 1);
    }
    this.#failedStops.delete(seen.node);
  }

  #stopBegins(service: string, node: NodeFacts): void {
    const failed = this.#failedStops.get(node) ?? new Set();
    this.#failedStops.set(node, failed);
    if (this.#site.machines.find((machine) => machine === node)?.programs.failsStop(service)) failed.add(service);
    else failed.delete(service);
  }

  #watchDisks(): void {
    const { machines, nowMs } = this.#site;
    for (const machine of machines) {
      const sinceMs = this.#diskMissingMs.get(machine) ?? nowMs;
      if (machine.programs.failsPreflight(FILE_SYSTEM)) this.#diskMissingMs.set(machine, sinceMs);
      else this.#diskMissingMs.delete(machine);
      if (nowMs - sinceMs > LATE_DISK_MS) this.#withRestoredDisk.add(machine);
    }
  }

  /** Machines come first, because a lack of one explains the others. */
  lacks(): Lack[] {
    const { machines, members, gone, dials } = this.#site;
    const present = members.filter((member) => !gone.has(member));
    const hasNoMajority = 2 * present.length <= members.length && dials.arbiter === undefined;
    const lacks = [
      ...machines.flatMap((machine) => this.#lackOfMachine(machine, present.length) ?? []),
      ...singleResources(dials).flatMap((service) => this.#lackOf(service, "running", "service-down") ?? []),
      ...[this.#lackOf(PROMOTABLE, "promoted", "no-primary") ?? []].flat(),
      ...[CLONED, PROMOTABLE].flatMap((service) => this.#lacksOfInstances(service)),
    ];
    return hasNoMajority ? lacks.map((lack) => ({ ...lack, exemption: lack.exemption ?? "no-quorum" })) : lacks;
  }

  #lackOfMachine(machine: Machine, members: number): Lack | undefined {
    const { name, power, life } = machine;
    const exemption = this.#site.gone.has(machine) ? "machine-gone" : undefined;
    if (power === "off") return { check: "machine-off", text: `${name} is off`, exemption };
    if (life === undefined) return { check: "node-out", text: `no node runs on ${name}` };

    const isInside = life.standing?.primary === true && life.standing.view.members.length === members;
    const isRemote = this.#site.remotes.some((remote) => remote === machine);
    return isRemote || isInside ? undefined : { check: "node-out", text: `${name} is not in a primary view of all` };
  }

  #lackOf(service: string, state: "running" | "promoted", check: Lack["check"]): Lack | undefined {
    const { machines, members, remotes } = this.#site;
    if (machines.some((machine) => machine.state(service) === state)) return undefined;

    const needed = withPrerequisites(service);
    const places = service === ANCHOR ? remotes : needed.includes(PROMOTABLE) ? members : machines;
    const reasons = places.map((place) => needed.map((each) => this.#exemptionOf(each, place)).find(Boolean));
    const onAll = reasons.includes(undefined)
      ? undefined
      : (reasons.find((one) => one !== "machine-gone") ?? reasons[0]);
    const isBlocked = machines.some((machine) => needed.some((each) => this.#isBlocked(each, machine)));
    return { check, text: `${service} is ${state} nowhere`, exemption: isBlocked ? "failed-stop" : onAll };
  }

  #lacksOfInstances(service: string): Lack[] {
    return this.#site.machines
      .filter((machine) => !["running", "promoted"].includes(machine.state(service)))
      .map((machine) => ({
        check: "instance-missing",
        text: `${service} does not run on ${machine.name}`,
        exemption: this.#exemptionOf(service, machine),
      }));
  }

  /** Why the service need not run on this machine. */
  #exemptionOf(service: string, machine: Machine): Exemption | undefined {
    if (this.#site.gone.has(machine)) return "machine-gone";
    if ((this.#fences.get(keyOf(service, machine)) ?? 0) >= 2) return "fence-loop";
    if (this.#isBlocked(service, machine)) return "failed-stop";
    return service === FILE_SYSTEM && this.#withRestoredDisk.has(machine) ? "disk-restored" : undefined;
  }

  #isBlocked(service: string, machine: Machine): boolean {
    const { members, gone } = this.#site;
    return members.some((member) => gone.has(member)) && this.#failedStops.get(machine)?.has(service) === true;
  }
}
