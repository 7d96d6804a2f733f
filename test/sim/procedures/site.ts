// The simulated world of one sequence. It runs until it has settled after each action, and checks safety meanwhile.

import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { emptyCib } from "../../../runtime/kernel/cib/version.ts";
import type { KernelInitial } from "../../../runtime/kernel/kernel.ts";
import type { Incarnation } from "../../../runtime/kernel/membership/view.ts";
import type { ChangeOutcome, CibEdit, LogSnapshot, QuorumState } from "../../../runtime/kernel/messages.ts";
import { isUnfenced } from "../../../runtime/model/cib/unfenced-mode.ts";
import { rosterOf } from "../../../runtime/model/records/roster.ts";
import type { restoredSnapshot } from "../../../runtime/model/restore.ts";
import type { MessageCodec } from "../../../runtime/protocol/codec-message.ts";
import { createNode, type NodeMachine } from "../../../runtime/services/node.ts";
import type { NodeMachineConfig } from "../../../runtime/services/node-config.ts";
import type { Dispatcher } from "../../../runtime/services/start-records/dispatcher.ts";
import type { StartRecords } from "../../../runtime/services/start-records/records.ts";
import type { VoteSettings } from "../../../runtime/services/validation.ts";
import type { DaemonProcess } from "../../../runtime/sim/daemon-process.ts";
import type { Process } from "../../../runtime/sim/process.ts";
import { Random } from "../../../runtime/sim/random.ts";
import type { Computer } from "../computer.ts";
import { allLayers, machineConfig } from "../layers/all.ts";
import type { Observation } from "../observations.ts";
import { isPrimary } from "../operations/script.ts";
import { Trace } from "../trace.ts";
import { lineOf } from "../trace-lines.ts";
import { World } from "../world.ts";
import { changeEdit, changesIn, Ledger } from "./ledger.ts";
import { hasUpgrade, type Mode, type Sequence } from "./sequence.ts";
import { dialsOf, fileRules, SERVICE } from "./setup.ts";

/** A whole cluster has settled after this silence: longer than the detection timeout. */
const SHORT_SILENCE_MS = 1_200;
/** Any other has after this one: longer than the last turn of a fence race. */
const LONG_SILENCE_MS = 12_000;
/** Longer than every retry interval. No wait lasts longer, and nothing counts as stuck sooner. */
export const PATIENCE_MS = 70_000;

/** The parts of the last release. */
export interface Release {
  readonly Process: typeof Process;
  readonly DaemonProcess: typeof DaemonProcess;
  readonly Dispatcher: typeof Dispatcher;
  readonly StartRecords: typeof StartRecords;
  readonly codec: MessageCodec;
  readonly restoredSnapshot: typeof restoredSnapshot;
  createNode(config: NodeMachineConfig, settings: VoteSettings, initial: KernelInitial): NodeMachine;
}

export interface SiteOptions {
  /** Needed for a sequence with an upgrade. */
  readonly release?: Release | undefined;
  /** Receives the operator's actions, and with `isTraced` everything else too. */
  readonly print?: ((line: string) => void) | undefined;
  readonly isTraced?: boolean | undefined;
}

/** Ends a sequence. */
export class Violation extends Error {
  readonly check: string;

  constructor(check: string, text: string) {
    super(text);
    this.check = check;
  }
}

export function names(nodes: readonly { readonly name: string }[]): string {
  return nodes.map(({ name }) => name).join(", ");
}

export class Site extends World {
  readonly options: SiteOptions;
  readonly ledger = new Ledger();
  /** Machines that were off during a recovery or a restore, and have not rejoined. */
  readonly superseded = new Set<Computer>();
  /** The network faults in effect, each with the machines that it cuts off. */
  cuts: { readonly nodes: readonly Computer[]; readonly heal: () => void }[] = [];
  backup: LogSnapshot | undefined;
  /** The modes that the cluster may be in: the last one commanded, and those that files have requested since. */
  modes: readonly Mode[];
  /** The newest document of a primary view. */
  cib: Element = emptyCib();
  /** When a process, a view, a disk or a service last changed. */
  activeMs = 0;
  acknowledged = 0;
  /** A superseded node was primary on its return. This is reported last, so that it hides no other finding. */
  stalePrimary: Violation | undefined;
  readonly fenced: string[] = [];
  /** By node id: its last event about the node list. The status shows it among the recent ones. */
  readonly listEvents = new Map<number, string>();
  readonly #machines = new Map<Computer, NodeMachine>();
  readonly #outcomes = new Map<string, ChangeOutcome>();
  /** By change: `modes` when it was made. */
  readonly #modesAt = new Map<string, readonly Mode[]>();
  #changes = 0;
  /** A restored majority has founded an era while a node that it cannot reach was running. */
  #isRestoredApart = false;

  constructor(sequence: Sequence, options: SiteOptions) {
    const layer = { ...allLayers, makeCheckers: () => [] };
    super(new Random(`procedures-${sequence.seed}`), dialsOf(sequence), layer, new Trace(options.print), {});
    this.options = options;
    this.modes = [sequence.mode];
    if (hasUpgrade(sequence)) for (const node of this.members) node.settings.isLastRelease = true;
  }

  get installed(): Computer[] {
    return this.nodes.filter(({ settings }) => settings.file !== undefined);
  }

  get running(): Computer[] {
    return this.nodes.filter(({ life }) => life !== undefined);
  }

  /** By a fence. */
  get switchedOff(): Computer[] {
    return this.installed.filter(({ power, isUnplugged }) => power === "off" && !isUnplugged);
  }

  get serving(): Computer[] {
    return this.nodes.filter((node) => node.power === "on" && node.state(SERVICE) !== "stopped");
  }

  /** The node on which the operator gives commands. */
  get console(): Computer | undefined {
    return this.nodes.find(isPrimary) ?? this.running[0];
  }

  /** All running nodes are in one primary view, and the service runs once. */
  get isWhole(): boolean {
    const { running } = this;
    const isInside = (node: Computer) => isPrimary(node) && node.life?.standing?.view.members.length === running.length;
    return running.length > 0 && running.every(isInside) && this.serving.length === 1;
  }

  sideOf({ life }: Computer): Computer[] {
    return this.nodes.filter(({ id }) => life?.view?.members.some((member) => member.id === id));
  }

  machineOf(node: Computer): NodeMachine | undefined {
    return node.life && this.#machines.get(node);
  }

  releaseOf(node: Computer): Release | undefined {
    if (!node.settings.isLastRelease) return undefined;
    if (this.options.release === undefined) throw new Error("An upgrade needs the last release.");
    return this.options.release;
  }

  override foundingCib(): Element {
    return emptyCib();
  }

  override createProcess(node: Computer, incarnation: Incarnation, initial: KernelInitial): Process {
    const release = this.releaseOf(node);
    if (release === undefined) return super.createProcess(node, incarnation, initial);
    return new release.Process(this, node, incarnation, initial);
  }

  override createNode(node: Computer, incarnation: Incarnation, initial: KernelInitial): NodeMachine {
    const config = machineConfig(this, node, incarnation);
    const machine =
      this.releaseOf(node)?.createNode(config, node.settings.votes, initial) ?? createNode(config, initial);
    this.#machines.set(node, machine);
    return machine;
  }

  /** Adds a line to the account of the operator's actions. */
  log(text: string): void {
    if (this.options.print !== undefined) super.note("op", text);
  }

  override note(who: string, text: string): void {
    if (this.options.isTraced) super.note(who, text);
  }

  /** Returns whether `isDone` has ended the wait. @throws Violation */
  wait(durationMs: number, isDone = (): boolean => false): boolean {
    if (!isDone()) this.queue.runUntil(this.nowMs + durationMs, () => this.violations.length > 0 || isDone());

    const [violation] = this.violations;
    if (violation !== undefined) throw new Violation(violation.checker, violation.text);
    return isDone();
  }

  settle(): void {
    const beganMs = this.nowMs;
    const silenceMs = () => this.nowMs - Math.max(beganMs, this.activeMs);

    do this.wait(SHORT_SILENCE_MS / 4);
    while (
      this.nowMs - beganMs < PATIENCE_MS &&
      (silenceMs() < SHORT_SILENCE_MS || (silenceMs() < LONG_SILENCE_MS && !this.isWhole))
    );
  }

  /** Undefined if the node does not respond. */
  change(node: Computer, editsOf: (id: string) => readonly CibEdit[]): ChangeOutcome | undefined {
    this.#changes += 1;
    const id = `change-${this.#changes}`;
    this.#modesAt.set(id, this.modes);

    node.life?.input({ type: "change", request: { id, who: "client", why: id, edits: editsOf(id) } });
    this.wait(LONG_SILENCE_MS, () => this.#outcomes.has(id));
    return this.#outcomes.get(id);
  }

  /** The client tries one change on each side. Returns whether one was acknowledged. */
  write(): boolean {
    const writers: Computer[] = [];
    for (const node of this.running.filter((candidate) => candidate.life?.standing?.coordinator === candidate.id)) {
      if (isPrimary(node)) this.#checkChanges(node);
      if (this.change(node, (id) => [changeEdit(id)])?.outcome !== "done") continue;

      this.log(`${node.name} acknowledges change-${this.#changes}`);
      this.ledger.acknowledged(`change-${this.#changes}`);
      this.acknowledged += 1;
      writers.push(node);
    }

    if (writers.filter(isPrimary).length > 1 && !this.mayRunTwoEras)
      throw new Violation("two-sides", `${names(writers)} acknowledge changes`);
    return writers.length > 0;
  }

  /** The machines that are down now will not learn that the cluster goes on without them. */
  supersedeAbsent(): void {
    for (const node of this.installed) if (node.life === undefined) this.superseded.add(node);
  }

  override observe(seen: Observation): void {
    const line = this.options.isTraced ? lineOf(seen) : undefined;
    if (line !== undefined) this.note(line.who, line.text);

    switch (seen.seen) {
      case "send":
        if (this.options.release !== undefined) checkReadable(this, this.options.release, seen);
        return;
      case "event":
        if (seen.event.code === "nodes-changed") this.listEvents.set(seen.node.id, seen.event.text);
        return;
      case "change-answered":
        this.#outcomes.set(seen.requestId, seen.outcome);
        return;
      case "committed":
        if (!this.superseded.has(this.node(seen.node.id))) this.#committed(seen.cib);
        return;
      case "standing":
        if (!seen.standing.established || !seen.standing.primary) return;
        this.#primaryFormed(this.node(seen.node.id), seen.standing);
        break;
      case "resource":
        if (seen.state !== "stopped") this.#checkService();
        break;
      case "device-call":
        if (seen.call.want === "off") this.fenced.push(seen.call.target ?? "");
        break;
      case "ended":
        // The supervisor restarts only a node that has failed.
        if (seen.clean) this.node(seen.node.id).staysStopped = true;
        break;
      case "view":
      case "power":
      case "started":
      case "persisted":
        break;
      default:
        return;
    }
    this.activeMs = this.nowMs;
  }

  node(id: number): Computer {
    const node = this.nodes[id - 1];
    if (node === undefined) throw new Error(`There is no machine n${id}.`);
    return node;
  }

  #committed(cib: Element): void {
    this.cib = cib;
    const roster = rosterOf(cib);
    if (roster === undefined || roster === this.roster) return;

    this.roster = roster;
    this.members = roster.nodes.map(({ id }) => this.node(id));
  }

  #primaryFormed(node: Computer, { view }: QuorumState): void {
    if (this.ledger.primaryFormed(view.members.map(({ id }) => id))) {
      this.supersedeAbsent();
      this.#isRestoredApart = view.members.length < this.running.length;
    }

    const cib = this.machineOf(node)?.cib ?? emptyCib();
    const isOldSide = view.members.every(({ id }) => this.superseded.has(this.node(id)));
    if (isOldSide && this.ledger.missingFrom(changesIn(cib)).length > 0) {
      this.stalePrimary ??= new Violation(
        "stale-primary",
        `${node.name} takes changes in an earlier era before it rejoins`,
      );
      return;
    }

    this.superseded.delete(node);
    this.#checkChanges(node);
  }

  /** Only a fence could end the other era. Both must keep their changes until the operator has chosen. */
  get mayRunTwoEras(): boolean {
    return this.#isRestoredApart && this.cuts.length > 0 && this.modes.includes("unfenced");
  }

  #checkChanges(node: Computer): void {
    const changes = changesIn(this.machineOf(node)?.cib ?? emptyCib());
    const missing = this.ledger.missingFrom(changes);
    // While a view is divided, the other part has kept its changes. The repair must end the division.
    const isDivided = node.life?.standing?.rivalry !== undefined || this.mayRunTwoEras;
    if (missing.length > 0 && !isDivided)
      this.violation("change-lost", `${node.name} is primary without ${missing.join(", ")}`);

    // A change of the mode is lost together with the changes around it. The files still request what it wrote.
    const earlier = this.#modesAt.get(changes.at(-1) ?? "") ?? [];
    const requested = this.modes.filter((mode) => !earlier.includes(mode)).map((mode) => fileRules(mode).mode);
    const isRolledBack = changesIn(this.cib).some((change) => !changes.includes(change));
    if (isRolledBack) this.modes = [...new Set([...requested, ...earlier, ...this.modes])];
  }

  #checkService(): void {
    const { serving } = this;
    if (serving.length > 1 && !(this.modes.includes("unfenced") && isUnfenced(this.cib)))
      this.violation("two-sides", `the service runs on ${names(serving)}`);
  }
}

/** The simulated network passes messages as objects, where the last release would drop what it does not know. */
export function checkReadable(
  world: World,
  { codec }: Release,
  { node, to, message }: Extract<Observation, { seen: "send" }>,
): void {
  const isOld = (id: number) => world.nodes[id - 1]?.settings.isLastRelease === true;
  if (!isOld(to) || isOld(node.id)) return;

  const decoded = codec.decode(Buffer.from(JSON.stringify(message)));
  if ("rejection" in decoded)
    world.violation("unreadable", `the last release drops a message ${message.type}: ${decoded.rejection.text}`);
}
