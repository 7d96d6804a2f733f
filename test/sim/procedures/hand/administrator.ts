// An administrator who starts, stops and promotes services without the cluster, and restarts its nodes.

import assert from "node:assert/strict";
import { primitivesIn } from "../../../../runtime/model/cib/resources.ts";
import { configSection } from "../../../../runtime/model/cib/sections.ts";
import { identityIn } from "../../../../runtime/services/start-records/reported.ts";
import type { ResourceState } from "../../../../runtime/sim/observations.ts";
import type { Random } from "../../../../runtime/sim/random.ts";
import type { Computer } from "../../computer.ts";
import { singleResources } from "../../configuration.ts";
import { handleOf, PROMOTABLE } from "../../resources/definitions.ts";
import type { Step } from "./cases.ts";
import type { HandCluster } from "./cluster.ts";

/** Well below the detection timeout. */
const RESTART_MS = 30;
/** A node that has not left by then has a blocked service. */
const STOP_MS = 10_000;

export class Administrator {
  readonly #cluster: HandCluster;
  readonly #random: Random;
  readonly #handles: ReadonlyMap<string, string>;
  /** Whether the present change of a service is the administrator's. */
  isActing = false;

  constructor(cluster: HandCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;

    const resources = primitivesIn(configSection(cluster.cib(), "resources")).map(identityIn);
    this.#handles = new Map(
      resources.map((resource) => [resource.id, handleOf({ resource, parameters: { name: resource.id, port: "1" } })]),
    );
  }

  /** `isFree`: whether the cluster leaves that service alone on that node. A step without an object does nothing. */
  take(step: Step, isFree: (service: string, node: Computer) => boolean): void {
    const { running, coordinator, world } = this.#cluster;
    const copies = running.flatMap((node) =>
      [...singleResources(world.dials), PROMOTABLE]
        .filter((service) => isFree(service, node))
        .map((service) => ({ node, service, state: node.state(service) })),
    );
    const single = copies.filter(({ service }) => service !== PROMOTABLE);
    const database = copies.filter(({ service }) => service === PROMOTABLE);
    const any = (among: typeof copies, ...states: ResourceState[]) =>
      this.#random.shuffled(among).find(({ state }) => states.includes(state));
    const hand = (from: (typeof copies)[number] | undefined, left: ResourceState, taken?: ResourceState) => {
      if (from === undefined) return;
      this.set(from.node, from.service, left);
      const target = this.#random.shuffled(running).find((node) => node !== from.node && isFree(from.service, node));
      if (taken && target) this.set(target, from.service, taken);
    };

    const node = this.#random.pick(running);
    const actions: Record<Step, () => void> = {
      start: () => hand(any(copies, "stopped"), "running"),
      stop: () => hand(any(copies, "running", "promoted", "failed"), "stopped"),
      move: () => hand(any(single, "running", "failed"), "stopped", "running"),
      promote: () => hand(any(database, "running"), "promoted"),
      demote: () => hand(any(database, "promoted"), "running"),
      switchover: () => hand(any(database, "promoted"), "running", "promoted"),
      failure: () => hand(any(copies, "running", "promoted"), "failed"),
      crash: () => this.crash(node),
      "coordinator-crash": () => this.crash(coordinator ?? node),
      "crash-loop": () => this.#crashRepeatedly(node),
      restart: () => this.#restart(node),
      reboot: () => node.reboot("by an operator"),
    };
    world.note("op", step);
    actions[step]();
  }

  set(node: Computer, service: string, state: ResourceState): void {
    this.#cluster.world.note("op", `by hand: ${service} becomes ${state} on ${node.name}`);
    this.isActing = true;
    node.services.setAt(this.#handles.get(service) ?? assert.fail(service), service, state);
    this.isActing = false;
  }

  /** Leaves one copy of each service, and one primary. A copy on `spare` goes first. */
  endDoubles(spare: Computer): void {
    const { running, world } = this.#cluster;
    const nodes = this.#random.shuffled(running).sort((a, b) => Number(a === spare) - Number(b === spare));
    for (const service of singleResources(world.dials))
      for (const node of nodes.filter((one) => one.state(service) !== "stopped").slice(1))
        this.set(node, service, "stopped");

    for (const node of nodes.filter((one) => one.state(PROMOTABLE) === "promoted").slice(1))
      this.set(node, PROMOTABLE, "running");
  }

  crash(node: Computer): void {
    node.processEnds(false, "killed");
    node.startAfter(RESTART_MS);
  }

  /** Returns whether the node has stopped. */
  stop(node: Computer): boolean {
    node.staysStopped = true;
    node.life?.input({ type: "shutdown" });
    this.#cluster.wait(STOP_MS, () => node.life === undefined);
    return node.life === undefined;
  }

  /** Powers on and starts all nodes. */
  startAll(): void {
    for (const node of this.#cluster.world.members) {
      node.switchPower("on", "by an operator");
      node.resume();
    }
  }

  #restart(node: Computer): void {
    if (this.stop(node)) node.resume();
    else node.reboot("by an operator");
  }

  #crashRepeatedly(node: Computer): void {
    for (let crashes = 0; crashes < 3; crashes += 1) {
      if (node.life !== undefined) this.crash(node);
      this.#cluster.wait(2_000);
    }
  }
}
