// Enumerates the drills, and plays one on a new cluster of three members.

import assert from "node:assert/strict";
import { Random } from "../../../../runtime/sim/random.ts";
import { CLONE, GROUP, PROMOTABLE_CLONE, primitiveNames } from "../../configuration.ts";
import { type Dials, drawDials, reduced, withDrills, withRemotes } from "../../dials.ts";
import { allLayers } from "../../layers/all.ts";
import type { Script } from "../../operations/script.ts";
import type { Release } from "../../procedures/site.ts";
import { everySecond, passTime } from "../../run.ts";
import { PLAIN_SETUP } from "../../setups.ts";
import { Trace } from "../../trace.ts";
import { type Violation, World } from "../../world.ts";
import { GUEST, residentOf } from "../dials.ts";
import { withLeanMembers } from "../lean.ts";
import { Drill, play, settle, TIMINGS, type Timing } from "./drill.ts";
import { MixedWorld } from "./mixed-world.ts";
import { clear, move, pause, STEPS, type Step, sequence, UPGRADE_STEPS } from "./steps.ts";

/** Longer than all waits of a drill together. */
const MAX_DURATION_MS = 1_200_000;

/** What the step's member is at first. `both`: owner and coordinator. `third`: neither. */
const ROLES = ["owner", "coordinator", "both", "third"] as const;

/** `old-daemons`: the remote nodes run the last release. `old-cluster`: the members do too, at first. */
type Variant = "power" | "watchdog" | "guest" | "old-daemons" | "old-cluster" | "old-cluster-watchdog";

export interface DrillCase {
  /** VARIANT/STEP/ROLE/TIMING */
  readonly name: string;
  readonly variant: Variant;
  readonly step: Step | "blackout";
  readonly role: (typeof ROLES)[number];
  readonly timing: Timing;
}

export interface DrillOptions {
  readonly seed: number;
  readonly release?: Release | undefined;
  readonly print?: ((line: string) => void) | undefined;
}

export interface DrillOutcome {
  readonly result: string;
  readonly violations: readonly Violation[];
}

function casesOf(variant: Variant, steps: Readonly<Record<string, DrillCase["step"]>>): DrillCase[] {
  return Object.entries(steps).flatMap(([name, step]) => {
    const timings = step === "blackout" || step.suspendsFailover ? (["after"] as const) : TIMINGS;
    return ROLES.flatMap((role) =>
      timings.map((timing) => ({ name: `${variant}/${name}/${role}/${timing}`, variant, step, role, timing })),
    );
  });
}

export const DRILL_CASES: readonly DrillCase[] = [
  ...casesOf("power", { ...STEPS, blackout: "blackout" }),
  ...casesOf("watchdog", { ...STEPS, blackout: "blackout" }),
  ...casesOf("guest", STEPS),
  ...casesOf("old-daemons", STEPS),
  ...casesOf("old-cluster", UPGRADE_STEPS),
  ...casesOf("old-cluster-watchdog", UPGRADE_STEPS),
];

export function needsRelease({ variant }: DrillCase): boolean {
  return variant.startsWith("old-");
}

export async function playCase(drillCase: DrillCase, options: DrillOptions): Promise<DrillOutcome> {
  const world = createWorld(drillCase, options);
  const random = world.random.fork("drill");
  for (const node of [...world.members, ...world.remotes])
    if (node.name !== GUEST) node.switchPower("on", "at the beginning");
  everySecond(world);

  let result: string | undefined;
  const script = scriptOf(drillCase, world, random, (drill) => {
    result = drill.result;
  });
  world.operators.configure(() => play(world, script));

  const isOver = () => result !== undefined || world.violations.length > 0;
  await passTime(world, MAX_DURATION_MS, isOver);
  if (!isOver()) world.violation("drill-stuck", "the cluster has not taken its configuration");
  return { result: result ?? "not completed", violations: world.violations };
}

function* scriptOf(drillCase: DrillCase, world: World, random: Random, done: (drill: Drill) => void): Script {
  const { name, step, role, timing } = drillCase;
  if (!(yield* settle(world))) return false;

  const victim = world.remotes.at(-1);
  const coordinator = world.members.find(({ id, life }) => life?.standing?.coordinator === id);
  const [other, third] = random.shuffled(world.members.filter((member) => member !== coordinator));
  assert.ok(victim && coordinator && other && third);

  const owner = role === "both" ? coordinator : other;
  const assign = sequence(move, pause, () => settle(world), clear, pause);
  if (victim.owner !== owner && !(yield* assign({ world, random, member: owner, victim }))) return false;
  if (victim.owner !== owner) world.violation("drill-stuck", `${owner.name} has not become the owner`);

  const member = { owner, coordinator, both: owner, third }[role];
  world.note("op", `drill ${name}: the member is ${member.name}, and ${owner.name} owns ${victim.name}`);
  const drill = new Drill({ world, random, member, victim });
  const services = [...primitiveNames(world.dials).slice(0, 1), ...world.remotes.map((node) => residentOf(node.name))];
  const isDone = yield* step === "blackout" ? drill.blackout(services) : drill.around(step, timing);
  done(drill);
  return isDone;
}

function createWorld(drillCase: DrillCase, { seed, release, print }: DrillOptions): World {
  const random = new Random(`${drillCase.name}/${seed}`);
  const dials = dialsOf(drillCase.variant, random.fork("dials"));
  if (!needsRelease(drillCase)) return new World(random, dials, allLayers, new Trace(print), {});

  assert.ok(release, `${drillCase.name} needs the last release`);
  const world = new MixedWorld(random, dials, new Trace(print), release);
  for (const { settings } of world.members) settings.isLastRelease = drillCase.variant !== "old-daemons";
  return world;
}

function dialsOf(variant: Variant, random: Random): Dials {
  const setup = { ...PLAIN_SETUP, fencing: variant.endsWith("watchdog") ? "watchdog" : "power" } as const;
  const drawn = withRemotes(reduced(drawDials(random, 3, setup)), random);
  const { alerts: _alerts, remotes, ...dials } = withDrills(withLeanMembers(drawn, random));
  assert.ok(remotes);

  const hasGuest = variant === "guest";
  return {
    ...dials,
    bootMs: 100,
    omitted: [...primitiveNames(dials).slice(1), GROUP, CLONE, PROMOTABLE_CLONE],
    remotes: { ...remotes, nodes: hasGuest ? 1 : 2, hasGuest, silenceSeconds: 5, reconnectSeconds: 0 },
  };
}
