// `cluster stop` and `cluster start`, with all their options, and sometimes with the machines switched off in between.

import { exitNodesEdits, holdEdits, releaseEdits } from "../../../runtime/model/edits/cluster-stop.ts";
import { holdOf } from "../../../runtime/model/records/cluster-stop.ts";
import { activeResources } from "../../../runtime/services/controller/status/history.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import type { World } from "../world.ts";
import { change, isPrimary, newestCib, type Script, startNodes, until } from "./script.ts";

/** The first half of the command; like it, this trusts the status. */
export function* stopServices(world: World, startsAgain: boolean): Script {
  if (!(yield* change(world, "cluster stop", (cib) => holdEdits(cib, startsAgain)))) return false;
  return yield* until(world, () => {
    const cib = newestCib(world.members);
    return cib !== undefined && world.members.every(({ id }) => activeResources(cib, `${id}`).length === 0);
  });
}

/** The second half. */
export function* endNodes(world: World): Script {
  for (const node of world.members) node.staysStopped ||= isPrimary(node);
  const isAsked = yield* change(world, "cluster stop: the nodes end", (cib) =>
    holdOf(cib) === undefined ? { refused: "Somebody has started the cluster again." } : exitNodesEdits(cib),
  );
  return isAsked && (yield* until(world, () => world.members.every((node) => !node.staysStopped || !node.life)));
}

/** `cluster start`, without the nodes that are not back. */
export function startServices(world: World): Script {
  const without = world.members.filter((node) => !isPrimary(node)).map(({ id }) => `${id}`);
  return change(world, "cluster start", (cib) => releaseEdits(cib, without));
}

export function* clusterStop(world: World, random: Random): Script {
  const how = random.pick(["plain", "plain", "start-again", "keep-nodes"]);
  let isDone = yield* stopServices(world, how === "start-again");
  if (isDone && how !== "keep-nodes") {
    isDone = yield* endNodes(world);
    yield random.exponential(3_000);
    if (isDone && random.chance(0.3)) {
      for (const node of world.members) if (node.life === undefined) node.reboot("by an operator, after cluster stop");
    }
    yield* startNodes(world, random, world.members);
  }
  if (isDone && how === "start-again") {
    const hasStarted = yield* until(world, () => {
      const cib = newestCib(world.members);
      return cib !== undefined && holdOf(cib) === undefined;
    });
    if (hasStarted) return true;
  }
  return (yield* startServices(world)) && isDone;
}
