// Agents on several nodes count in one transient attribute at the same time.

import type { Random } from "../../../runtime/sim/random.ts";
import type { Computer } from "../computer.ts";
import type { World } from "../world.ts";
import { type Script, until } from "./script.ts";

const ROUNDS = 8;
const WRITERS = 3;

export function* countAttribute(world: World, random: Random): Script {
  const owner = random.pick(world.members);
  const name = `count-${Math.round(world.nowMs)}`;
  let [open, done] = [0, 0];

  for (let round = 0; round < ROUNDS; round += 1) {
    for (const writer of random.shuffled(world.members).slice(0, WRITERS)) {
      if (writer.life === undefined) continue;
      open += 1;
      const body = { node: owner.name, name, value: "1", increment: 1, dampeningMs: 0, who: "agent" };
      world.operators.request(
        writer,
        (id) => ({ id, request: "attribute", ...body }),
        ({ outcome }) => {
          open -= 1;
          const incarnation = countingIncarnation(writer, owner);
          if (outcome !== "done" || incarnation === undefined) return;
          done += 1;
          world.observe({ seen: "increment-acknowledged", node: owner, incarnation, name });
        },
      );
    }
    yield random.exponential(300);
  }

  yield* until(world, () => open === 0);
  return done > 0;
}

/** What is written for a node outside the writer's view lasts only until that node returns. */
function countingIncarnation(writer: Computer, owner: Computer): number | undefined {
  const standing = writer.life?.standing;
  const member = standing?.established ? standing.view.members.find(({ id }) => id === owner.id) : undefined;
  return member?.incarnation;
}
