// The life of a cluster under the release. A story yields each moment to be planned, and is resumed with the release's
// plan.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { dateOf, readIndex } from "../../../runtime/cli/simulate/batch.ts";
import { planSteps } from "../../../runtime/formats/plan-equivalence.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { executionDate } from "../../../runtime/model/cib/moment.ts";
import { parseInstant } from "../../../runtime/model/values/iso8601.ts";
import { cibFromLines } from "../../golden/scheduler/cib-text.ts";
import { randomCluster } from "./clusters.ts";
import { Dice } from "./dice.ts";
import { elect, strike } from "./faults.ts";
import type { Moment } from "./release.ts";
import { execute, type World } from "./world.ts";

export interface Episode extends Moment {
  /** NAME.ROUND */
  readonly name: string;
  readonly phase: "start" | "fault" | "reference";
  /** The faults so far. */
  readonly events: readonly string[];
}

export type Story = Generator<Episode, void, Element>;

const START_EPOCH_SECONDS = 1_750_000_000;
/** Some clusters never settle, such as one that keeps recovering a resource. */
const MAX_ROUNDS = 6;

export function* randomStory(seed: number): Story {
  const dice = new Dice(seed);
  const blueprint = randomCluster(dice);
  const world = worldOf(cibFromLines(blueprint.lines.join("\n")), START_EPOCH_SECONDS);
  const events: string[] = [];
  let round = 0;

  function* settle(phase: Episode["phase"]): Story {
    for (const last = round + MAX_ROUNDS; round < last; ) {
      round += 1;
      elect(world, blueprint.nodes);
      const { cib, nowEpochSeconds } = world;
      const graph = yield { name: `${seed}.${round}`, phase, events, cib, nowEpochSeconds };
      if (isEmpty(graph)) return;
      execute(world, graph);
    }
  }

  yield* settle("start");
  events.push(strike(dice, blueprint, world));
  if (dice.chance(0.5)) {
    if (dice.chance(0.6)) yield* settle("fault");
    events.push(strike(dice, blueprint, world));
  }
  yield* settle("fault");
}

/** Follows each reference case to its end state. */
export function* referenceStories(directory: string): Generator<Story> {
  for (const [family, cases] of readIndex(directory))
    for (const [name, { args = [] }] of cases) yield referenceStory(join(directory, family), name, dateOf(args));
}

function* referenceStory(directory: string, name: string, date: string | undefined): Story {
  const cib = parseXml(readFileSync(join(directory, `${name}.xml`), "utf8"));
  const given = date === undefined ? executionDate(cib) : parseInstant(date);
  const world = worldOf(cib, given ?? Math.floor(Date.now() / 1000));

  for (let round = 1; round <= MAX_ROUNDS; round += 1) {
    const { cib, nowEpochSeconds } = world;
    const graph = yield { name: `${name}.${round}`, phase: "reference", events: [], cib, nowEpochSeconds };
    if (isEmpty(graph)) return;
    execute(world, graph);
  }
}

function worldOf(cib: Element, nowEpochSeconds: number): World {
  return { cib, nowEpochSeconds, monitors: new Map(), connections: new Map() };
}

function isEmpty(graph: Element): boolean {
  return [...planSteps(graph).values()].every(({ action }) => action.name === "pseudo_event");
}
