// A drill: one routine step on a member, the kill of a remote node around it, and the return of both.

import type { Random } from "../../../../runtime/sim/random.ts";
import { RemoteFailoverLate } from "../../checkers/remote-failover-late.ts";
import { remotesMissing } from "../../checkers/remotes.ts";
import { RoutineDisturbs } from "../../checkers/routine-disturbs.ts";
import { membersMissing } from "../../checkers/whole.ts";
import { workMissing } from "../../checkers/work.ts";
import { isPrimary, type Script, until } from "../../operations/script.ts";
import { usesWatchdogs } from "../../setups.ts";
import type { World } from "../../world.ts";
import { detectionMsOf, GUEST, GUEST_MACHINE, residentOf } from "../dials.ts";
import { move, pause, type Scene, STEPS, type Step } from "./steps.ts";

/** The node dies after the step, in its first moments, or so shortly before it that the loss is not yet detected. */
export const TIMINGS = ["after", "during", "before"] as const;
export type Timing = (typeof TIMINGS)[number];

/** A step's first messages and commits take about this long. */
const FIRST_MOMENTS_MS = 100;
/** The longest fences. That by a watchdog starts over in each of a restart's two views. A guest's includes its boot. */
const MAX_FENCE_MS = { power: 2_000, watchdog: 17_000, repeatedWatchdog: 47_000, guest: 30_000 } as const;
/** Time for a remote node that has connected to arm its watchdog. */
const ARMING_MS = 2_000;

export class Drill {
  readonly #scene: Scene;
  #disturbances = new RoutineDisturbs([]);
  #failover: RemoteFailoverLate | undefined;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  get result(): string {
    return this.#failover?.result ?? "no kill";
  }

  *around(step: Step, wanted: Timing): Script {
    const { world, random, member, victim } = this.#scene;
    const machine = member.state(GUEST_MACHINE) === "running" ? step.machine : undefined;
    const movesGuest = machine === "moves" || (step.act === move && victim.name === GUEST);
    const touchesVictim = victim.name === GUEST && (movesGuest || machine !== undefined);
    const timing = step.suspendsFailover || touchesVictim ? "after" : wanted;

    this.#disturbances = new RoutineDisturbs(world.remotes.filter(({ name }) => name !== GUEST || !movesGuest));
    world.watchWith([this.#disturbances]);
    if (step.prepare && !((yield* step.prepare(this.#scene)) && (yield* pause()))) return false;

    if (timing === "during") world.queue.after(random.between(0, FIRST_MOMENTS_MS), () => this.#kill(timing));
    if (timing === "before") {
      this.#kill(timing);
      yield random.between(0.3, 1) * detectionMsOf(world.dials.remotes, victim.name);
    }
    if (!(yield* step.act(this.#scene))) return false;

    yield random.between(FIRST_MOMENTS_MS, 2_000);
    // A guest that boots has a longer allowance, and starts wait for its probes.
    if (movesGuest && timing === "after") {
      yield* pause();
      if (!(yield* until(world, () => absentResident(world) === undefined))) return false;
    }
    if (timing === "after" && !(touchesVictim && machine === "is-unmanaged")) this.#kill(timing);

    yield* this.#recover();
    return (step.undo === undefined || (yield* step.undo(this.#scene))) && (yield* settle(world));
  }

  /** All machines lose power, and all but the victim return. The time counts from the first primary view. */
  *blackout(services: readonly string[]): Script {
    const { world, victim } = this.#scene;
    const others = world.remotes.filter((node) => node !== victim);
    for (const node of [...world.members, ...world.remotes]) node.switchPower("off", "by an operator, in a drill");

    for (const node of others) node.switchPower("on", "again");
    yield* until(world, () => others.every(({ life }) => life !== undefined));
    for (const node of world.members) node.switchPower("on", "again");
    if (!(yield* until(world, () => world.members.every(isPrimary)))) return false;

    const missing = services.filter((service) => world.members.every((node) => node.state(service) !== "running"));
    this.#expect(missing, "after");
    yield* this.#recover();
    return yield* settle(world);
  }

  /** A guest's machine seems to run on, as after a kernel panic. */
  #kill(timing: Timing): void {
    const { victim } = this.#scene;
    this.#disturbances.nodes.delete(victim);
    victim.switchPower("off", "by an operator, in a drill");
    this.#expect([residentOf(victim.name)], timing);
  }

  #expect(services: readonly string[], timing: Timing): void {
    const { world, victim } = this.#scene;
    const watchdog = timing === "after" ? "watchdog" : "repeatedWatchdog";
    const device = usesWatchdogs(world.dials.setup) ? watchdog : "power";

    this.#failover = new RemoteFailoverLate({
      victim,
      services,
      sinceMs: world.nowMs,
      detectionMs: detectionMsOf(world.dials.remotes, victim.name),
      maxFenceMs: MAX_FENCE_MS[victim.name === GUEST ? "guest" : device],
    });
    world.watchWith([this.#failover]);
  }

  *#recover(): Script {
    const { world, victim } = this.#scene;
    yield* until(world, () => this.#failover === undefined || this.#failover.result !== undefined);
    if (victim.name !== GUEST) victim.switchPower("on", "by an operator, after a drill");
    return true;
  }
}

function absentResident({ remotes }: World): string | undefined {
  const idle = remotes.find((node) => node.state(residentOf(node.name)) !== "running");
  return idle && `${idle.name} does not run its service`;
}

function whyUnsettled(world: World): string | undefined {
  return absentResident(world) ?? membersMissing(world) ?? remotesMissing(world) ?? workMissing(world);
}

export function* settle(world: World): Script {
  const isSettled = yield* until(world, () => whyUnsettled(world) === undefined);
  if (usesWatchdogs(world.dials.setup)) yield ARMING_MS;
  return isSettled;
}

/** Runs the script in the background while `isActive` holds. Its failure is a violation. */
export function play(world: World, script: Script, isActive = (): boolean => true): void {
  if (!isActive()) return;

  const next = script.next();
  if (next.done !== true) world.queue.after(next.value, () => play(world, script, isActive));
  else if (!next.value) world.violation("drill-stuck", whyUnsettled(world) ?? "a step was refused");
}

/** Ends only when a drill is stuck. */
export function* randomDrills(world: World, random: Random): Script {
  const hasDatagrams = world.dials.setup.backend === "datagrams";
  const steps = Object.entries(STEPS).filter(([, step]) => hasDatagrams || !step.needsDatagrams);

  let isWell = yield* settle(world);
  while (isWell) {
    const [name, step] = random.pick(steps);
    const timing = random.pick(TIMINGS);
    const victim = random.pick(world.remotes);
    const member = (random.chance(0.5) ? victim.owner : undefined) ?? random.pick(world.members);

    world.note("op", `drill: ${name} on ${member.name}, and ${victim.name} dies ${timing} it`);
    isWell = yield* new Drill({ world, random, member, victim }).around(step, timing);
  }
  return false;
}
