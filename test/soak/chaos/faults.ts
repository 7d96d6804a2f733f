// Injects and heals the planned faults.

import { type ChildProcess, spawn } from "node:child_process";
import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../../runtime/cli/demo/operator.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import type { Container } from "../../lab/machines/container.ts";
import { LINKS, type Loss, type Network } from "../../lab/network.ts";
import type { PowerSwitch } from "../../lab/power.ts";
import type { Fault, FaultKind } from "./plan.ts";
import { fillDisk, freeDisk } from "./rig.ts";
import type { Services } from "./services.ts";
import type { Timeline } from "./story.ts";

/** Restart delay, as under systemd with automatic restart. */
const RESTART_MS = 1_000;
/** Services that can be moved individually. */
const MOVED = ["web", "mail", "files", "store"] as const;

/** Dependencies for injecting faults. */
export interface FaultDeps {
  readonly machines: readonly Container[];
  readonly networks: Network;
  readonly power: PowerSwitch;
  readonly services: Services;
  readonly story: Timeline;
}

/** Starts CPU hogs, each in its own session, because the kernel shares CPU time between sessions. */
export function busyLoops(count: number): ChildProcess[] {
  const loop = ["-c", "while :; do :; done"];
  return Array.from({ length: count }, () => spawn("sh", loop, { stdio: "ignore", detached: true }));
}

export class Faults {
  readonly #deps: FaultDeps;
  /** The packet losses of each network fault, by machine. */
  readonly #losses = new Map<Fault, ReadonlyMap<number, readonly Loss[]>>();
  /** When to restart a machine's node after its next exit. */
  readonly #restartMs = new Map<Container, number>();

  constructor(deps: FaultDeps) {
    this.#deps = deps;
  }

  /** Restarts a node whose process has exited, as an init system would. */
  nodeEnded(machine: Container): void {
    const afterMs = this.#restartMs.get(machine) ?? RESTART_MS;
    this.#restartMs.delete(machine);
    setTimeout(() => machine.restartDaemon(), afterMs);
  }

  /** Injects a fault, and resolves when it is over. */
  async make(fault: Fault): Promise<void> {
    const on = this.#deps.machines.filter(({ node }) => fault.on.includes(node.id));
    const [first] = on;
    switch (fault.kind) {
      case "kill-node":
      case "kill-all":
      case "stop-node":
      case "stop-all":
        for (const [at, machine] of on.entries()) {
          this.#restartMs.set(machine, (fault.forMs * (at + 1)) / on.length);
          machine.signal(fault.kind.startsWith("kill") ? "SIGKILL" : "SIGTERM");
        }
        return;
      case "freeze-node":
        first?.signal("SIGSTOP");
        await wait(fault.forMs);
        first?.signal("SIGCONT");
        return;
      case "freeze-machine":
        await first?.freeze();
        await wait(fault.forMs);
        await first?.resume();
        return;
      case "power-cut":
      case "power-cut-all":
        await Promise.all(on.map((machine, at) => this.#cutPower(machine, (fault.forMs * (at + 1)) / on.length)));
        return;
      case "full-disk":
        if (first) fillDisk(first.node);
        await wait(fault.forMs);
        if (first) freeDisk(first.node);
        return;
      case "no-fencing":
        this.#deps.power.fail(true);
        await wait(fault.forMs);
        this.#deps.power.fail(false);
        return;
      case "busy": {
        const loops = busyLoops(fault.amount);
        await wait(fault.forMs);
        for (const loop of loops) loop.kill("SIGKILL");
        return;
      }
      case "kill-process":
        this.#killOne(first?.pids() ?? [], fault.pick);
        return;
      case "kill-service":
        this.#killOne(
          this.#deps.services.running().map(({ pid }) => pid),
          fault.pick,
        );
        return;
      case "move":
        await this.#move(MOVED[Math.floor(fault.pick * MOVED.length)] ?? MOVED[0], first?.node.name ?? "");
        return;
      default:
        await this.#cutNetwork(fault, fault.kind);
    }
  }

  /** Heals all faults. Recovery is left to the cluster. */
  async heal(): Promise<void> {
    const { machines, networks, power } = this.#deps;
    this.#losses.clear();
    for (const machine of machines) {
      freeDisk(machine.node);
      await machine.resume();
      networks.sieve(machine.node.id, []);
    }
    await Promise.all(machines.map((machine) => power.boot(machine)));
  }

  async #cutPower(machine: Container, forMs: number): Promise<void> {
    await this.#deps.power.cut(machine);
    await wait(forMs);
    await this.#deps.power.boot(machine);
  }

  #killOne(pids: readonly number[], pick: number): void {
    const pid = pids[Math.floor(pick * pids.length)];
    if (pid === undefined) return;
    this.#deps.story.note("soak", `pid ${pid} is killed`);
    try {
      process.kill(pid, "SIGKILL");
    } catch {
      // It has just exited.
    }
  }

  /** Requests a move as an operator would, through the first node that accepts the change. */
  async #move(resource: string, node: string): Promise<void> {
    const constraint = element("rsc_location", { id: `wish-${resource}`, rsc: resource, node, score: "100" });
    const parent = [{ name: "configuration" }, { name: "constraints" }];
    for (const { node: entry } of this.#deps.machines) {
      try {
        const client = await connectApi(entry.socketPath, { timeoutMs: 500 });
        await change(client, [{ edit: "put", parent, element: constraint }], "chaos").finally(() => client.close());
        this.#deps.story.note("soak", `${resource} is to be on ${node}, by ${entry.name}`);
        return;
      } catch (error) {
        if (!(error instanceof SystoleError)) throw error;
      }
    }
  }

  async #cutNetwork(fault: Fault, kind: FaultKind): Promise<void> {
    this.#losses.set(fault, this.#lossesOf(fault, kind));
    this.#applyLosses();
    await wait(fault.forMs);
    this.#losses.delete(fault);
    this.#applyLosses();
  }

  /** The incoming packet losses of each machine. */
  #lossesOf(fault: Fault, kind: FaultKind): ReadonlyMap<number, readonly Loss[]> {
    const ids = this.#deps.machines.map(({ node }) => node.id);
    const [first, second] = fault.on;
    const lost = (from: number, to: number): number => {
      const apart = fault.on.includes(from) !== fault.on.includes(to);
      if (kind === "loss") return fault.amount;
      if (kind === "one-way") return from === first && to === second ? 100 : 0;
      if (kind === "mute") return from === first ? 100 : 0;
      if (kind === "deaf") return to === first ? 100 : 0;
      return apart ? 100 : 0;
    };
    const links = kind === "link" ? [fault.pick < 0.5 ? 0 : 1] : LINKS.map((_, link) => link);
    return new Map(
      ids.map((to) => {
        const senders = ids.filter((from) => from !== to && lost(from, to) > 0);
        return [to, senders.flatMap((from) => links.map((link) => ({ from, link, percent: lost(from, to) })))];
      }),
    );
  }

  #applyLosses(): void {
    const all = [...this.#losses.values()];
    for (const { node } of this.#deps.machines) {
      this.#deps.networks.sieve(
        node.id,
        all.flatMap((losses) => losses.get(node.id) ?? []),
      );
    }
  }
}
