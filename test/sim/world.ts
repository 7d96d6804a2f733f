// Wires up the simulation of one seed: machines, network, power switches, operators and checkers. Each part is in its
// own file.

import type { Element } from "../../runtime/kernel/cib/element.ts";
import type { KernelInitial } from "../../runtime/kernel/kernel.ts";
import type { Incarnation } from "../../runtime/kernel/membership/view.ts";
import { entryOf, votesOf } from "../../runtime/model/node-list.ts";
import { type Roster, rosterOf } from "../../runtime/model/records/roster.ts";
import type { DeviceCall, DeviceOutcome } from "../../runtime/services/calls.ts";
import { committedVoters } from "../../runtime/services/controller/voters.ts";
import { HandleCodec, type MessageCodec } from "../../runtime/sim/codec.ts";
import { DaemonProcess } from "../../runtime/sim/daemon-process.ts";
import type { SimNode } from "../../runtime/sim/environment.ts";
import { Links } from "../../runtime/sim/links.ts";
import { Network } from "../../runtime/sim/network.ts";
import { Process } from "../../runtime/sim/process.ts";
import { EventQueue } from "../../runtime/sim/queue.ts";
import type { Random } from "../../runtime/sim/random.ts";
import { withRemoteKeys } from "../../runtime/sim/remote-keys.ts";
import { Arbiter, REGISTER } from "./arbiter.ts";
import { Archive } from "./archive.ts";
import { logCheckers } from "./checkers/all.ts";
import { Computer } from "./computer.ts";
import { foundingCib, type NodeName } from "./configuration.ts";
import { Devices } from "./devices.ts";
import type { Dials } from "./dials.ts";
import type { Layer } from "./layer.ts";
import type { Checker, Facts, Observation } from "./observations.ts";
import { Operators } from "./operators.ts";
import { RemoteComputer } from "./remote/computer.ts";
import { GUEST, GUEST_MACHINE, remoteAndGuestNames } from "./remote/dials.ts";
import { Rings } from "./rings.ts";
import { entryFor, FIRST_KEY } from "./settings.ts";
import { Slots } from "./slots.ts";
import { Storage } from "./storage.ts";
import type { Trace } from "./trace.ts";
import { lineOf } from "./trace-lines.ts";
import type { Wire } from "./wire.ts";

/** A violated invariant. */
export interface Violation {
  readonly checker: string;
  readonly atMs: number;
  readonly text: string;
}

/** What was covered. */
export interface Counts {
  views: number;
  fences: number;
  standings: number;
  starts: number;
  remoteCalls: number;
}

export class World implements Facts {
  readonly queue = new EventQueue();
  readonly random: Random;
  readonly dials: Dials;
  readonly trace: Trace;
  readonly network: Network;
  readonly links: Links;
  readonly codec: MessageCodec;
  /** Set when everything is to go through the real codecs. */
  readonly wire: Wire | undefined;
  /** By id, from 1. With services there are more than the cluster has at first. */
  readonly nodes: readonly Computer[];
  /** Remote and guest nodes. */
  readonly remotes: readonly RemoteComputer[];
  /** Those in the newest committed roster. */
  members: readonly Computer[];
  roster: Roster | undefined;
  fewestVoters: number;
  /** The vote of a removed node still counts. */
  hasRemovedVoter = false;
  /** The initial nodes of the cluster. */
  readonly names: readonly NodeName[];
  readonly devices: Devices;
  readonly storage: Storage | undefined;
  readonly arbiter: Arbiter | undefined;
  /** Absent: there is no shared disk for fencing. */
  readonly slots: Slots | undefined;
  /** Absent: Systole runs its own membership protocol. */
  readonly rings: Rings | undefined;
  readonly operators: Operators;
  readonly violations: Violation[] = [];
  /** A view has been primary: from then on something may have been acknowledged. */
  founded = false;
  readonly counts: Counts = { views: 0, fences: 0, standings: 0, starts: 0, remoteCalls: 0 };
  /** Indexed by kind of observation, since each concerns only three or four of some twenty checkers. */
  readonly #checkers = new Map<Observation["seen"], Checker[]>();
  readonly #layer: Layer;
  readonly #onlyChecker: string | undefined;
  readonly archive = new Archive();

  constructor(
    random: Random,
    dials: Dials,
    layer: Layer,
    trace: Trace,
    options: {
      readonly wire?: Wire | undefined;
      readonly checker?: string | undefined;
    },
  ) {
    const { wire, checker: only } = options;
    this.random = random;
    this.dials = dials;
    this.trace = trace;
    this.#onlyChecker = only;
    this.watchWith(layer.makeCheckers(dials.setup));
    this.#layer = layer;
    this.names = Array.from({ length: dials.nodes }, (_, index) => ({ id: index + 1, name: `n${index + 1}` }));
    const ids = Array.from(
      { length: dials.nodes + (this.hasServices ? (dials.spareNodes ?? 1) : 0) },
      (_, index) => index + 1,
    );
    const remotes = remoteAndGuestNames(dials.remotes).map((name, index) => ({ id: ids.length + 1 + index, name }));
    const addresses = [...ids, ...remotes.map(({ id }) => id)];
    this.network = new Network(this.queue, random.fork("network"), dials.network, addresses);
    this.links = new Links(this.queue, this.network);
    this.wire = wire;
    this.codec = wire ?? new HandleCodec(random.fork("mailbag"));
    this.nodes = ids.map((id) => new Computer(this, id, `n${id}`));
    this.remotes = remotes.map(({ id, name }) => new RemoteComputer(this, id, name));
    this.members = this.nodes.slice(0, dials.nodes);
    this.fewestVoters = dials.nodes;
    for (const { settings } of this.members) settings.install(this.names.map(entryFor), FIRST_KEY);
    const { fencing } = dials.setup;
    this.storage =
      fencing === "storage"
        ? new Storage((node, hasAccess) => this.observe({ seen: "access", node, hasAccess }))
        : undefined;
    const outlets = [...this.nodes, ...this.remotes.filter(({ name }) => name !== GUEST)];
    this.devices = new Devices(this.queue, random.fork("devices"), dials.devices, outlets, this.storage);
    const { devices } = this;
    this.slots =
      fencing === "sharedDisk" ? new Slots(this.queue, random.fork("slots"), () => devices.failing) : undefined;
    const chance = random.fork("arbiter");
    this.arbiter = dials.arbiter && new Arbiter(this.queue, chance, dials.arbiter, ids, this.register !== undefined);
    if (this.arbiter) this.arbiter.isKnownTo = (id) => this.nodes[id - 1]?.settings.votes.mode === "arbiter";
    this.rings = dials.rings && new Rings(this, random.fork("rings"), dials.rings);
    this.operators = new Operators(this, random.fork("operators"));
  }

  /** Replaces the checkers of the same names. */
  watchWith(checkers: readonly Checker[]): void {
    for (const checker of checkers) {
      if (this.#onlyChecker !== undefined && checker.name !== this.#onlyChecker) continue;
      for (const seen of checker.sees) {
        const others = this.#checkers.get(seen)?.filter(({ name }) => name !== checker.name) ?? [];
        this.#checkers.set(seen, [...others, checker]);
      }
    }
  }

  /**
   * All stores were replaced by a backup. The operator has given up what came after it, so the checkers of the log
   * forget that.
   */
  logRestored(): void {
    this.watchWith(logCheckers());
  }

  get nowMs(): number {
    return this.queue.nowMs;
  }

  get hasServices(): boolean {
    return this.#layer.name === "all";
  }

  /**
   * The register of an arbiter that has its vote from the beginning: where there are no services, nobody gives it one.
   */
  get register(): string | undefined {
    return this.hasServices || this.dials.arbiter === undefined ? undefined : REGISTER;
  }

  foundingCib(): Element {
    return withRemoteKeys(foundingCib(this.names, this.register), remoteAndGuestNames(this.dials.remotes));
  }

  createProcess(computer: Computer, incarnation: Incarnation, initial: KernelInitial): Process {
    return new Process(this, computer, incarnation, initial);
  }

  createNode(computer: Computer, incarnation: Incarnation, initial: KernelInitial): SimNode {
    return this.#layer.createNode(this, computer, incarnation, initial);
  }

  createDaemon(computer: RemoteComputer, incarnation: Incarnation): DaemonProcess {
    return new DaemonProcess(this, computer, incarnation);
  }

  callDevice(by: Computer, call: DeviceCall, answer: (outcome: DeviceOutcome) => void): void {
    this.observe({ seen: "device-call", node: by, call });
    this.devices.perform(by, call, (outcome) => {
      this.note(by.name, `device ${call.device.id} ${call.verb} ${call.target ?? ""}: ${JSON.stringify(outcome)}`);
      answer(outcome);
    });
  }

  /** Shows it to every checker, and puts it in the trace. */
  observe(observation: Observation): void {
    if (observation.seen === "view") this.counts.views += 1;
    else if (observation.seen === "standing") {
      this.counts.standings += 1;
      const isPrimary = observation.standing.established && observation.standing.primary;
      this.founded ||= isPrimary;
      const computer = this.nodes[observation.node.id - 1];
      if (isPrimary && computer !== undefined) computer.isNew = false;
    } else if (observation.seen === "started") this.counts.starts += 1;
    else if (observation.seen === "power" && observation.power === "off") this.counts.fences += 1;
    else if (observation.seen === "access" && !observation.hasAccess) this.counts.fences += 1;
    else if (observation.seen === "remote-call") this.counts.remoteCalls += 1;
    else if (observation.seen === "committed") this.#committed(observation.cib);
    const line = lineOf(observation);
    if (line !== undefined) this.trace.line(this.nowMs, line.who, line.text);
    else this.trace.mix(this.queue.taken, 1);
    for (const checker of this.#checkers.get(observation.seen) ?? []) {
      const wrong = checker.see(observation, this);
      if (wrong !== undefined) this.violation(checker.name, wrong);
    }
    if (observation.seen === "resource" && observation.resource === GUEST_MACHINE) this.#powerGuest();
  }

  #powerGuest(): void {
    const isHosted = this.nodes.some((node) => node.state(GUEST_MACHINE) !== "stopped");
    this.remotes.find(({ name }) => name === GUEST)?.switchPower(isHosted ? "on" : "off", "with its virtual machine");
  }

  #committed(cib: Element): void {
    if (!this.archive.add(cib)) return;
    const roster = rosterOf(cib);
    const voterIds = [...(committedVoters(cib)?.keys() ?? [])];
    this.hasRemovedVoter = roster !== undefined && voterIds.some((id) => entryOf(roster.nodes, id) === undefined);
    if (roster === undefined || roster === this.roster) return;
    this.roster = roster;
    this.members = this.nodes.filter(({ id }) => entryOf(roster.nodes, id) !== undefined);
    // Where operators change votes, `fewestOfMajority` allows for that already.
    const voters = roster.nodes.filter((node) => votesOf(node) > 0 || this.dials.votesIntervalMs !== undefined);
    this.fewestVoters = Math.min(this.fewestVoters, voters.length);
  }

  note(who: string, text: string): void {
    this.trace.line(this.nowMs, who, text);
  }

  violation(checker: string, text: string): void {
    this.violations.push({ checker, atMs: this.nowMs, text });
    this.trace.line(this.nowMs, "", `VIOLATION ${checker}: ${text}`);
  }
}
