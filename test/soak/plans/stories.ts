// The clusters to be judged. A story yields its world whenever that is to come to rest, and may then strike it again.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { dateOf, readIndex } from "../../../runtime/cli/simulate/batch.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { executionDate } from "../../../runtime/model/cib/moment.ts";
import { parseInstant } from "../../../runtime/model/values/iso8601.ts";
import { cibFromLines } from "../../golden/scheduler/cib-text.ts";
import { REFERENCE_CASES } from "../../reference-cases.ts";
import { randomCluster } from "./clusters.ts";
import { Dice } from "./dice.ts";
import { elect, strike } from "./faults.ts";
import { smallClusters } from "./small.ts";
import { randomTangle } from "./tangles.ts";
import { type World, worldOf } from "./world.ts";

export type Log = (line: string) => void;

export interface Story {
  readonly name: string;
  /** Its configuration has only what reasons.ts knows. */
  readonly isPlain?: boolean;
  play(log?: Log): Iterable<World>;
}

export const FAMILIES = {
  reference: referenceStories,
  small: smallStories,
  tangles: (seeds) => seeds.map((seed) => plainStory(`${seed}`, () => randomTangle(new Dice(seed)))),
  sites: (seeds) => seeds.map((seed): Story => ({ name: `${seed}`, play: (log) => playSite(seed, log) })),
} satisfies Record<string, (seeds: readonly number[]) => Iterable<Story>>;

export function plainStory(name: string, linesOf: () => readonly string[]): Story {
  const play = (log?: Log) => {
    const text = linesOf().join("\n");
    log?.(text);
    return [worldOf(cibFromLines(text))];
  };
  return { name, isPlain: true, play };
}

function* smallStories(): Generator<Story> {
  let count = 0;
  for (const lines of smallClusters()) yield plainStory(`${++count}`, () => lines);
}

function* playSite(seed: number, log?: Log): Generator<World> {
  const dice = new Dice(seed);
  const blueprint = randomCluster(dice);
  const world = { ...worldOf(cibFromLines(blueprint.lines.join("\n"))), hasLiveAgents: true };
  log?.(blueprint.lines.join("\n"));
  yield world;

  for (let faults = dice.integer(1, 2); faults > 0; faults -= 1) {
    elect(world, blueprint.nodes);
    const fault = strike(dice, blueprint, world);
    log?.(fault);
    elect(world, blueprint.nodes);
    if (faults === 1 || dice.chance(0.6)) yield world;
  }
}

function* referenceStories(): Generator<Story> {
  for (const [family, cases] of readIndex(REFERENCE_CASES)) {
    for (const [name, { args = [] }] of cases) {
      const play = () => {
        const cib = parseXml(readFileSync(join(REFERENCE_CASES, family, `${name}.xml`), "utf8"));
        const date = dateOf(args);
        return [worldOf(cib, date === undefined ? executionDate(cib) : parseInstant(date))];
      };
      yield { name, play };
    }
  }
}
