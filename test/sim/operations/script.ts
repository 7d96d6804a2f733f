// Building blocks of operation scripts. A script is a generator: it yields how long to sleep, and returns whether it
// completed.

import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { compareVersions, versionOf } from "../../../runtime/kernel/cib/version.ts";
import type { ChangeOutcome } from "../../../runtime/kernel/messages.ts";
import type { EditResult } from "../../../runtime/model/edits/plan.ts";
import type { CoordinatorRequest, RequestOutcome } from "../../../runtime/services/messages.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import { membersMissing } from "../checkers/whole.ts";
import type { Computer } from "../computer.ts";
import type { World } from "../world.ts";

export type Script = Generator<number, boolean, undefined>;
export type Operation = (world: World, random: Random) => Script;

const POLL_MS = 200;
/** Operators wait this long for anything, and then continue or give up. */
const WAIT_MS = 20_000;
/** Without faults there is no reason to give up. */
const FAULT_FREE_WAIT_MS = 120_000;
/** Attempts of a refused change, each from the newest configuration. */
const MAX_TRIES = 8;

/** Waits for a condition; false on timeout. */
export function* until(world: World, isSo: () => boolean): Script {
  const deadlineMs = world.nowMs + (world.dials.calm ? FAULT_FREE_WAIT_MS : WAIT_MS);
  while (!isSo()) {
    if (world.nowMs >= deadlineMs) return false;
    yield POLL_MS;
  }
  return true;
}

export function isPrimary({ life }: Computer): boolean {
  return life?.standing?.established === true && life.standing.primary;
}

/** The CIB of a node with quorum; undefined if there is none. */
export function newestCib(nodes: readonly Computer[]): Element | undefined {
  const cibs = nodes.filter(isPrimary).flatMap(({ life }) => life?.cib ?? []);
  return cibs.sort((a, b) => compareVersions(versionOf(b), versionOf(a)))[0];
}

/** Like the commands: reads the CIB and submits edits that are refused if the configuration has changed meanwhile. */
export function* change(world: World, why: string, make: (cib: Element) => EditResult): Script {
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    yield* until(world, () => world.members.some(isPrimary));
    const cib = newestCib(world.members);
    if (cib === undefined) return false;
    const made = make(cib);
    if ("refused" in made) return false;
    if (made.edits.length === 0) return true;
    const answers: ChangeOutcome[] = [];
    world.operators.change(why, made.edits, versionOf(cib), (outcome) => answers.push(outcome));
    if (!(yield* until(world, () => answers.length > 0))) return false;
    if (answers[0]?.outcome === "done") return true;
    yield POLL_MS;
  }
  return false;
}

/** Asks one node; returns whether it was done. The command ends with its connection. */
export function* request(world: World, node: Computer, make: (id: string) => CoordinatorRequest): Script {
  const { life } = node;
  const answers: RequestOutcome[] = [];
  world.operators.request(node, make, (outcome) => answers.push(outcome));
  yield* until(world, () => answers.length > 0 || node.life !== life);
  return answers[0]?.outcome === "done";
}

/** `systole stop`; returns whether the node has ended. */
export function* stopNode(world: World, node: Computer): Script {
  node.staysStopped = true;
  node.life?.input({ type: "shutdown" });
  return yield* until(world, () => node.life === undefined);
}

/** Starts the nodes within a few seconds, and waits until the cluster has converged. */
export function* startNodes(world: World, random: Random, nodes: readonly Computer[]): Script {
  for (const node of random.shuffled(nodes)) {
    node.resume();
    yield random.between(0, 3_000 / nodes.length);
  }
  return yield* until(world, () => membersMissing(world) === undefined);
}
