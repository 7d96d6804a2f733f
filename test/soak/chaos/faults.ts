// Injects and heals the planned faults.

import { type ChildProcess, spawn } from "node:child_process";
import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../../runtime/cli/demo/operator.ts";
import { type Connection, connectApi } from "../../../runtime/client/connection.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import { ownerOf } from "../../../runtime/services/remote/node-state.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import type { Container } from "../../lab/machines/container.ts";
import { LINKS, type Loss, type Network } from "../../lab/network.ts";
import type { PowerSwitch } from "../../lab/power.ts";
import type { Fault } from "./plan.ts";
import { fillDisk, freeDisk } from "./rig.ts";
import { JOURNAL, type Services } from "./services.ts";
import type { Timeline } from "./story.ts";

/** Restart delay, as under systemd with automatic restart. */
const RESTART_MS = 1_000;
/** Services that can be moved individually. */
const MOVED = ["web", "mail", "files", "store", JOURNAL] as const;
/** A member that takes longer is frozen, and the next one is asked. */
const ANSWER_MS = 500;

/** Dependencies for injecting faults. */
export interface FaultDeps {
  /** Those of the members and of the remote nodes. */
  readonly machines: readonly Container[];
  readonly members: readonly ClusterNode[];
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
    const on = this.#deps.machines.filter(({ node }) => fault.on.includes(node.name));
    const [first] = on;
    switch (fault.kind) {
      case "kill-node":
      case "kill-all":
      case "stop-node":
      case "stop-all":
        return this.#restart(on, fault.kind.startsWith("kill") ? "SIGKILL" : "SIGTERM", fault.forMs);
      case "restart-daemon":
        return this.#restart(on, "SIGUSR2", fault.forMs);
      case "kill-owner":
      case "isolate-owner":
      case "move-connection":
        return this.#hitOwner(fault, first?.node.name ?? "");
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
        this.killOne(first?.pids() ?? [], fault.pick);
        return;
      case "kill-service":
        this.killOne(
          this.#deps.services.running().map(({ pid }) => pid),
          fault.pick,
        );
        return;
      case "move":
        await this.#move(MOVED[Math.floor(fault.pick * MOVED.length)] ?? MOVED[0], first?.node.name ?? "");
        return;
      default:
        await this.#cutNetwork(fault);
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

  #restart(machines: readonly Container[], signal: NodeJS.Signals, withinMs: number): void {
    for (const [at, machine] of machines.entries()) {
      this.#restartMs.set(machine, (withinMs * (at + 1)) / machines.length);
      machine.signal(signal);
    }
  }

  async #hitOwner(fault: Fault, remote: string): Promise<void> {
    const { members, story } = this.#deps;
    const cib = await this.#askAnyMember((client) => client.call("cib-query", {}, { timeoutMs: ANSWER_MS }));
    const owner = members.find(({ id }) => id === (cib && ownerOf(cib.element, remote))?.member);
    story.note("soak", `the owner of ${remote} is ${owner?.name ?? "nobody"}`);
    if (owner === undefined) return;

    const others = members.filter((member) => member !== owner);
    if (fault.kind === "move-connection")
      await this.#move(remote, others[Math.floor(fault.pick * others.length)]?.name ?? "");
    else if (fault.kind === "kill-owner") await this.make({ ...fault, kind: "kill-node", on: [owner.name] });
    else await this.#cutNetwork({ ...fault, on: [owner.name] }, members);
  }

  async #cutPower(machine: Container, forMs: number): Promise<void> {
    await this.#deps.power.cut(machine);
    await wait(forMs);
    await this.#deps.power.boot(machine);
  }

  /** Kills the process at the fraction `pick` of the list. */
  killOne(pids: readonly number[], pick: number): void {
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
    await this.#askAnyMember(async (client) => {
      await change(client, [{ edit: "put", parent, element: constraint }], "chaos");
      this.#deps.story.note("soak", `${resource} is to be on ${node}, by ${client.hello.node}`);
    });
  }

  /** The first answer; undefined if all members fail. */
  async #askAnyMember<Answer>(ask: (client: Connection) => Promise<Answer>): Promise<Answer | undefined> {
    for (const { socketPath } of this.#deps.members) {
      try {
        const client = await connectApi(socketPath, { timeoutMs: ANSWER_MS });
        return await ask(client).finally(() => client.close());
      } catch (error) {
        if (!(error instanceof SystoleError)) throw error;
      }
    }
    return undefined;
  }

  async #cutNetwork(
    fault: Fault,
    among: readonly ClusterNode[] = this.#deps.machines.map(({ node }) => node),
  ): Promise<void> {
    this.#losses.set(fault, this.#lossesOf(fault, among));
    this.#applyLosses();
    await wait(fault.forMs);
    this.#losses.delete(fault);
    this.#applyLosses();
  }

  /** The incoming packet losses of each machine. */
  #lossesOf(fault: Fault, among: readonly ClusterNode[]): ReadonlyMap<number, readonly Loss[]> {
    const { kind } = fault;
    const ids = among.map(({ id }) => id);
    const on = fault.on.map((name) => among.find((node) => node.name === name)?.id);
    const [first, second] = on;
    const lost = (from: number, to: number): number => {
      const apart = on.includes(from) !== on.includes(to);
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
