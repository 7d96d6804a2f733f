// Plays one crash on a new cluster, and judges what follows.

import assert from "node:assert/strict";
import { onlineEdits, standbyEdits } from "../../../../runtime/model/edits/cluster.ts";
import { neverRun } from "../../../../runtime/model/records/never-run.ts";
import { CRASH_GRACE_MS } from "../../../../runtime/services/controller/fencing/rejoin-grace.ts";
import { Random } from "../../../../runtime/sim/random.ts";
import type { Computer } from "../../computer.ts";
import { CLONE, singleResources } from "../../configuration.ts";
import { type Dials, drawDials, NO_OPERATIONS, reduced, withoutFaults } from "../../dials.ts";
import { allLayers } from "../../layers/all.ts";
import { canWrite, type NodeFacts, type Observation } from "../../observations.ts";
import { isPrimary, newestCib } from "../../operations/script.ts";
import { MixedWorld } from "../../remote/drills/mixed-world.ts";
import { PROMOTABLE } from "../../resources/definitions.ts";
import { everySecond } from "../../run.ts";
import { Trace } from "../../trace.ts";
import type { World } from "../../world.ts";
import { type Release, Violation } from "../site.ts";
import { type Crash, formatCrash } from "./cases.ts";
import { FenceRules } from "./rules.ts";

/** Well below the detection timeout. */
const RESTART_MS = 30;
/** Well above it, so that only the crash notice prevents a fence. An armed watchdog fires earlier. */
const SLOW_RESTART_MS = 4_000;
/** After the grace that the notice gives. */
const LATE_RESTART_MS = CRASH_GRACE_MS + SLOW_RESTART_MS;
/** When the notice has arrived, and the process has not restarted. */
const AFTER_NOTICE_MS = 900;
const RESTART_DELAYS_MS: Partial<Record<Crash["fault"], number>> = {
  slow: SLOW_RESTART_MS,
  unnoticed: SLOW_RESTART_MS,
  dies: SLOW_RESTART_MS,
  "cut-off": 2 * AFTER_NOTICE_MS,
  device: SLOW_RESTART_MS,
  late: LATE_RESTART_MS,
};
/** Later than the probes of the next process, and sooner than the operation's timeout. */
const LATE_EFFECT_MS = 6_000;
/** Of a partition, and of an outage of the fence device. */
const FAULT_MS = 8_000;
/** Longer than any recovery, with the backoff of fences and the timeouts of agents. */
const RECOVERY_MS = 150_000;
/** Long enough for a late effect, and for a fence that follows a probe's timeout. */
const CALM_MS = 25_000;

function dialsOf({ cluster, fencing }: Crash, random: Random): Dials {
  const quorum = cluster !== "pair" ? "majority" : fencing === "watchdog" ? "arbiter" : "twoNode";
  const drawn = drawDials(random, cluster === "pair" ? 2 : 3, { backend: "datagrams", quorum, fencing });
  const { alerts: _alerts, ...dials } = withoutFaults(reduced(drawn));
  return {
    ...dials,
    calm: false,
    changeIntervalMs: 1e9,
    operationWeights: NO_OPERATIONS,
    stonithAction: "off",
    noQuorumPolicy: "stop",
    startupProbes: random.chance(0.75),
    bootMs: 100,
    restartMs: 2_000,
    omitted: [CLONE],
    disk: { ...dials.disk, realStore: false },
    agents: { ...dials.agents, durationMs: 40 },
    devices: { ...dials.devices, durationMs: 100, bannedNodes: 0 },
    ...(dials.arbiter && { arbiter: { ...dials.arbiter, waitForAll: false } }),
  };
}

/** The node that takes a step of the action. */
function actorOf(seen: Observation): NodeFacts | undefined {
  const isOfAgent = (seen.seen === "agent-call" || seen.seen === "agent-answer") && seen.call.intervalMs === 0;
  return isOfAgent || seen.seen === "resource" || seen.seen === "device-call" ? seen.node : undefined;
}

export class CrashPlay {
  readonly #crash: Crash;
  readonly #world: World;
  readonly #random: Random;
  readonly #release: Release;
  /** Set when a service that ran has stopped. */
  #stopped: string | undefined;
  #standby: Computer | undefined;

  constructor(crash: Crash, release: Release, print?: (line: string) => void) {
    // Cases that differ only in the crash share their history up to it.
    this.#random = new Random(formatCrash({ ...crash, victims: "all", fault: "none", step: 0 }));
    this.#crash = crash;
    this.#release = release;
    this.#world = new MixedWorld(this.#random, dialsOf(crash, this.#random.fork("dials")), new Trace(print), release);
    this.#world.watchWith([new FenceRules(this.#world, crash)]);
  }

  /** Returns false if the case does not occur. @throws Violation */
  play(): boolean {
    const active = this.#found();
    const actor = this.#untilStep(active);
    const victims = actor && this.#victims(actor);
    if (victims === undefined) return false;

    this.#world.note("op", `crash of ${victims.map(({ name }) => name).join(", ")}, with ${this.#crash.fault}`);
    this.#stopped = undefined;
    this.#crashWithFault(victims);
    this.#wait(CALM_MS);

    if (this.#isHarmless() && this.#stopped !== undefined) throw new Violation("service-disturbed", this.#stopped);

    if (!this.#wait(RECOVERY_MS, () => this.#idle().length === 0 || !this.#mustRecover()))
      throw new Violation("service-stays-down", `nothing runs ${this.#idle().join(", ")}`);

    this.#repair(active);
    return true;
  }

  /** @throws Violation */
  #wait(durationMs: number, isDone = (): boolean => false): boolean {
    const world = this.#world;
    const untilMs = world.nowMs + durationMs;
    while (world.nowMs < untilMs && world.violations.length === 0 && !isDone())
      world.queue.runUntil(Math.min(untilMs, world.nowMs + 500), () => world.violations.length > 0);

    const [violation] = world.violations;
    if (violation !== undefined) throw new Violation(violation.checker, violation.text);
    return world.nowMs < untilMs || isDone();
  }

  #converge(when: string): void {
    let missing: string | undefined;
    const isComplete = () => {
      missing = allLayers.whatIsMissing(this.#world);
      return missing === undefined;
    };
    if (!this.#wait(RECOVERY_MS, isComplete)) throw new Violation("stuck", `${when}: ${missing}`);
  }

  /** Returns the node that has the primary. */
  #found(): Computer {
    const { members, operators } = this.#world;
    const { release, cluster } = this.#crash;
    const old = { current: [], old: members, "old-first": members.slice(0, 1), "old-rest": members.slice(1) }[release];
    for (const node of old) {
      node.settings.isLastRelease = true;
      node.agents.code = this.#release;
    }

    for (const node of members) {
      node.agents.lateEffectMs = LATE_EFFECT_MS;
      node.switchPower("on", "at the beginning");
    }
    everySecond(this.#world);
    operators.configure(() => undefined);
    this.#wait(RECOVERY_MS, () => this.#idle().length === 0);
    this.#converge("at the beginning");

    const active = members.find((node) => node.state(PROMOTABLE) === "promoted") ?? assert.fail("there is no primary");
    const absent = cluster === "depleted" ? members.findLast((node) => node !== active) : undefined;
    if (absent !== undefined) {
      absent.staysStopped = true;
      absent.life?.input({ type: "shutdown" });
      this.#wait(RECOVERY_MS, () => absent.life === undefined && this.#idle().length === 0);
    }

    // A failed stop of a resource that has never run fences nobody.
    this.#wait(RECOVERY_MS, () => members.some(({ life }) => life?.cib && neverRun(life.cib).size === 0));
    this.#wait(FAULT_MS);
    return active;
  }

  /** Begins the action, and returns the node that has taken the case's step. */
  #untilStep(active: Computer): Computer | undefined {
    const world = this.#world;
    const { action, step } = this.#crash;
    const actors: Computer[] = action === "idle" ? [active] : [];
    world.watchWith([
      {
        name: "steps",
        sees: ["agent-call", "agent-answer", "resource", "device-call"],
        see: (seen) => {
          // A boot ends the fault that makes the stop fail.
          if (active.boots > 1) active.programs.failing = false;

          actors.push(...world.members.filter((node) => node === actorOf(seen) && node.life !== undefined));
          if (seen.seen === "resource" && seen.state !== "promoted")
            this.#stopped ??= `${seen.resource} is ${seen.state} on ${seen.node.name}`;
          return undefined;
        },
      },
    ]);

    active.programs.failing = action === "failed-stop";
    if (action === "loss") active.life?.stop("all");
    else if (action !== "idle") this.#standby = active;
    if (this.#standby !== undefined) this.#submit(standbyEdits, active);
    if (actors[step] === undefined) world.queue.runUntil(world.nowMs + CALM_MS, () => actors[step] !== undefined);

    // An agent that has just been called has to begin.
    world.queue.runUntil(world.nowMs + 0.001, () => false);
    return actors[step];
  }

  #submit(plan: typeof standbyEdits, { name }: Computer): void {
    const cib = newestCib(this.#world.members);
    const planned = cib && plan(cib, name);
    if (planned !== undefined && "edits" in planned) this.#world.operators.submit("standby", planned.edits);
  }

  #victims(actor: Computer): Computer[] | undefined {
    const running = this.#world.members.filter(({ life }) => life?.runningSinceMs !== undefined);
    const coordinator = running.find(({ id, life }) => life?.standing?.coordinator === id);
    const other = this.#random.fork("victims").shuffled(running.filter((node) => node !== actor));
    const chosen = { actor: [actor], coordinator: [coordinator], two: [actor, other[0]], all: running }[
      this.#crash.victims
    ];

    const victims = running.filter((node) => chosen.includes(node));
    const isRepeated = this.#crash.victims === "coordinator" && coordinator === actor;
    return victims.length === chosen.length && !isRepeated ? victims : undefined;
  }

  #crashWithFault(victims: readonly Computer[]): void {
    const world = this.#world;
    const { fault } = this.#crash;
    const [first] = victims;
    const bystander = world.members.findLast((node) => !victims.includes(node) && node.life !== undefined) ?? first;
    assert.ok(first !== undefined && bystander !== undefined);
    const restart = (node: Computer, delayMs: number) => {
      if (node.life === undefined) return;
      // Without the notice, the fence is due while the device fails.
      node.crash("killed", fault === "unnoticed" || fault === "device");
      node.startAfter(delayMs);
    };

    if (fault === "undo" && this.#standby !== undefined) this.#submit(onlineEdits, this.#standby);
    first.agents.hasHungPrograms = fault === "programs";
    first.agents.hasHungMonitors = fault === "mute";
    for (const node of victims) restart(node, RESTART_DELAYS_MS[fault] ?? RESTART_MS);

    if (fault === "dies") world.queue.after(AFTER_NOTICE_MS, () => first.switchPower("off", "as a fault"));
    if (fault === "cut-off") world.queue.after(AFTER_NOTICE_MS, () => this.#isolate(first, CALM_MS));
    if (fault === "power") bystander.switchPower("off", "as a fault");
    if (fault === "partition") this.#isolate(bystander, FAULT_MS);
    if (fault === "device") {
      world.devices.failing = true;
      world.queue.after(FAULT_MS, () => {
        world.devices.failing = false;
      });
    }
    for (let again = 0; fault === "loop" && again < 2; again += 1) {
      this.#wait(this.#random.between(0, 1_500));
      restart(first, RESTART_MS);
    }
  }

  #isolate(node: Computer, durationMs: number): void {
    const { members, queue, network } = this.#world;
    const others = members.filter((other) => other !== node).map(({ id }) => id);
    queue.after(durationMs, network.partition([[node.id], others]));
  }

  /** Whether the crash must stop no service. */
  #isHarmless(): boolean {
    const { action, fault, fencing, release } = this.#crash;
    const hasWatchdog = !["power", "storage"].includes(fencing);
    if (action !== "idle") return false;
    if (fault === "none") return !hasWatchdog || release === "current";
    return fault === "slow" && !hasWatchdog && release === "current";
  }

  /** The services that run nowhere. */
  #idle(): string[] {
    const world = this.#world;
    const has = (service: string, state: string) =>
      world.members.some((node) => canWrite(world, node) && node.state(service) === state);
    const single = singleResources(world.dials).filter((service) => !has(service, "running"));
    return has(PROMOTABLE, "promoted") ? single : [...single, PROMOTABLE];
  }

  /** Not without quorum, without a sound node, or while a fence that is due would cost the quorum. */
  #mustRecover(): boolean {
    const { members } = this.#world;
    const { cluster } = this.#crash;
    const running = members.filter((node) => node.life?.runningSinceMs !== undefined);
    const faulty = running.filter((node) => this.#isFaulty(node));
    const needed = cluster === "pair" ? 1 : 2;

    const hasTarget = running.some((node) => !faulty.includes(node) && node !== this.#standby);
    // The last survivor of a pair resumes alone only in the cases of docs/operate/quorum.md.
    const hasQuorum = cluster === "pair" && running.length === 1 ? running.some(isPrimary) : true;
    return running.length - faulty.length >= needed && hasTarget && hasQuorum;
  }

  /** A crash loop alone blocks nothing. */
  #isFaulty(node: Computer): boolean {
    const { hasHungMonitors, hasHungPrograms } = node.agents;
    return hasHungMonitors || hasHungPrograms || (node.programs.failing && node.active().length > 0);
  }

  /** The operator boots each machine that is off, cut off or faulty, as the manual says. */
  #repair(active: Computer): void {
    const world = this.#world;
    for (const node of world.members) {
      const isSound = canWrite(world, node) && node.life?.runningSinceMs !== undefined && !this.#isFaulty(node);
      if (!isSound) node.reboot("by an operator");
    }

    active.programs.failing = false;

    const isWhole = () => world.members.every(isPrimary);
    for (let round = 0; round < 4; round += 1) {
      this.#wait(CALM_MS, isWhole);
      this.#wait(FAULT_MS);
      const down = world.members.filter((node) => node.life === undefined || !canWrite(world, node));
      if (down.length === 0 && isWhole()) break;
      for (const node of down) node.reboot("by an operator");
    }

    this.#submit(onlineEdits, active);
    this.#converge("after the repair");
  }
}
