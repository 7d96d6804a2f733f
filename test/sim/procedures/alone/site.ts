// The world of an unattended site. Nothing fails by chance, and nobody switches a machine on or starts a node.

import type { Preflights } from "../../../../runtime/advice/standbys/rounds/preflights.ts";
import type { KernelInitial } from "../../../../runtime/kernel/kernel.ts";
import type { Incarnation } from "../../../../runtime/kernel/membership/view.ts";
import type { DeviceCall, DeviceOutcome } from "../../../../runtime/services/calls.ts";
import { createNode, type NodeMachine } from "../../../../runtime/services/node.ts";
import type { Process } from "../../../../runtime/sim/process.ts";
import { Random } from "../../../../runtime/sim/random.ts";
import { findingsFrom } from "../../../findings.ts";
import type { Computer } from "../../computer.ts";
import { type Dials, drawDials, reduced, withoutFaults } from "../../dials.ts";
import { allLayers, machineConfig } from "../../layers/all.ts";
import type { Observation } from "../../observations.ts";
import type { Script } from "../../operations/script.ts";
import type { RemoteComputer } from "../../remote/computer.ts";
import { drawRemotes } from "../../remote/dials.ts";
import { Trace } from "../../trace.ts";
import { World } from "../../world.ts";
import type { AloneCase } from "./cases.ts";
import { viewpointOf } from "./desk.ts";
import { startPreflights } from "./preflights.ts";

export type Machine = Computer | RemoteComputer;

/** `RestartPreventExitStatus` of the unit, and a clean exit. */
const FINAL_EXIT_CODES = [0, 64, 65, 77, 78];

/** Heartbeats take most of the CPU time, so most cases with power fencing have fewer than by default. */
const SLOW_DETECTION = { heartbeatIntervalMs: 1_300, detectionTimeoutMs: 4_000, mainSilenceMs: 12_000 };
const SLOW_SHARE = 0.8;

function dialsOf({ setup, nodes, hasRemote }: AloneCase, random: Random): Dials {
  const dials = withoutFaults(reduced(drawDials(random, nodes, setup)));
  return {
    ...dials,
    calm: false,
    spareNodes: 0,
    noQuorumPolicy: "stop",
    restartMs: 1_000,
    ...(setup.fencing === "power" && random.chance(SLOW_SHARE) && SLOW_DETECTION),
    fragmentBytes: 1_200,
    network: { ...dials.network, links: 1, duplicateRate: 0 },
    disk: { ...dials.disk, realStore: false },
    devices: { ...dials.devices, durationMs: random.between(20, 300), bannedNodes: 0 },
    alerts: { durationMs: 20, failRate: 0, hangRate: 0 },
    ...(dials.arbiter && { arbiter: { ...dials.arbiter, waitForAll: false } }),
    ...(hasRemote && { remotes: { ...drawRemotes(random), nodes: 1, hasGuest: false } }),
  };
}

/** A condition that lasts while any of several overlapping faults does. */
export class Condition<Subject> {
  readonly #causes = new Set<readonly Subject[]>();

  /** Returns the end of this cause. */
  begin(subjects: readonly Subject[]): () => void {
    const cause = [...subjects];
    this.#causes.add(cause);
    return () => this.#causes.delete(cause);
  }

  has(subject: Subject): boolean {
    return [...this.#causes].some((cause) => cause.includes(subject));
  }
}

export class AloneSite extends World {
  /** The machines that have no route to the fence device. */
  readonly cutFromDevice = new Condition<Machine>();
  /** The machines whose outlet does not respond. */
  readonly deadOutlets = new Condition<Machine>();
  /** The machines that never return after a stop of the cluster. */
  readonly gone = new Set<Machine>();
  /** When a fault last began or ended. */
  faultChangedMs = 0;
  /** `cluster stop` is running. */
  isStopping = false;
  readonly #unplugged = new Condition<Machine>();
  /** The machines whose outlet the fence device has switched off. */
  readonly #switchedOff = new Set<Machine>();
  readonly #machines = new Map<number, NodeMachine>();
  readonly #processes = new Map<number, { readonly process: Process; readonly preflights: Preflights }>();

  constructor(aloneCase: AloneCase, print?: (line: string) => void) {
    const random = new Random(`alone-${aloneCase.seed}`);
    super(random, dialsOf(aloneCase, random.fork("dials")), allLayers, new Trace(print), {});
  }

  get machines(): readonly Machine[] {
    return [...this.members, ...this.remotes];
  }

  /** Returns the end of the power cut. A machine then boots, unless its outlet is off. */
  cutPower(machines: readonly Machine[]): () => void {
    const end = this.#unplugged.begin(machines);
    for (const machine of machines) {
      machine.isUnplugged = true;
      machine.switchPower("off", "as a fault");
    }

    return () => {
      end();
      for (const machine of machines) {
        machine.isUnplugged = this.#unplugged.has(machine);
        if (!this.#switchedOff.has(machine)) machine.switchPower("on", "again");
      }
    };
  }

  run(script: Script, done: (isComplete: boolean) => void): void {
    const step = script.next();
    if (step.done === true) done(step.value);
    else this.queue.after(step.value, () => this.run(script, done));
  }

  /** The device is an outlet: it reads its own switch, whether or not its machine has power. */
  override callDevice(by: Computer, call: DeviceCall, answer: (outcome: DeviceOutcome) => void): void {
    const target = this.machines.find(({ name }) => name === call.target);
    if (this.cutFromDevice.has(by) || (target !== undefined && this.deadOutlets.has(target))) {
      this.note(by.name, `device ${call.verb} ${call.target ?? ""}: no route`);
      this.queue.after(Math.min(call.timeoutMs, 3_000), () => answer({ outcome: "error", reason: "no route" }));
      return;
    }

    super.callDevice(by, call, (outcome) => {
      if (target !== undefined && call.want !== undefined && outcome.outcome === "done") {
        if (call.want === "off") this.#switchedOff.add(target);
        else this.#switchedOff.delete(target);
      }
      const readsOn = outcome.outcome === "power" && target !== undefined && !this.#switchedOff.has(target);
      answer(readsOn ? { outcome: "power", power: "on" } : outcome);
    });
  }

  override createNode(node: Computer, incarnation: Incarnation, initial: KernelInitial): NodeMachine {
    const machine = createNode(machineConfig(this, node, incarnation), initial);
    this.#machines.set(node.id, machine);
    node.findProblems = (respond) => respond(findingsFrom(viewpointOf(this, node, machine)));
    return machine;
  }

  machineOf(node: Computer): NodeMachine | undefined {
    return this.#machines.get(node.id);
  }

  override createProcess(node: Computer, incarnation: Incarnation, initial: KernelInitial): Process {
    const process = super.createProcess(node, incarnation, initial);
    const machine = this.#machines.get(node.id);
    if (machine) this.#processes.set(node.id, { process, preflights: startPreflights(this, node, process, machine) });
    return process;
  }

  override observe(seen: Observation): void {
    super.observe(seen);
    if (seen.seen === "cib" || seen.seen === "standing") this.#processes.get(seen.node.id)?.preflights.changed();
    if (seen.seen !== "ended") return;

    const { process, preflights } = this.#processes.get(seen.node.id) ?? {};
    const node = this.nodes[seen.node.id - 1];
    preflights?.close();
    if (node !== undefined && FINAL_EXIT_CODES.includes(process?.exitCode ?? -1)) node.staysStopped = true;
  }
}
