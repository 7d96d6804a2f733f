// Changes of the quorum mode, by command and by editing the files. The unfenced mode has other guarantees, and so
// other checkers: only procedures/ enters and leaves it.

import { TIE_MODES } from "../../../runtime/kernel/quorum/types.ts";
import { isModeChanging, recordedRules, rulesOf } from "../../../runtime/model/records/quorum.ts";
import { modeObstacle, wantedRules } from "../../../runtime/services/roster/mode-changes.ts";
import { quorumUnder } from "../../../runtime/services/validation.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import type { Computer } from "../computer.ts";
import type { World } from "../world.ts";
import { command } from "./members.ts";
import { isPrimary, newestCib, type Script, stopNode, until } from "./script.ts";

type TieMode = (typeof TIE_MODES)[number];

/** Time for the members to write their files, and to report that. */
export const FILE_WRITE_MS = 200;

/** As runtime/api/quorum-mode.ts does before the command. Returns the obstacle, if there is one. */
export function writeArbiterToFiles(world: World, via: Computer): string | undefined {
  const { cib, standing } = via.life ?? {};
  if (cib === undefined || standing?.primary !== true) return "This node has no quorum.";

  const facts = { cib, quorum: quorumUnder(cib, via.settings.votes), view: standing.view };
  const obstacle = modeObstacle({ mode: "arbiter" }, facts);
  if (obstacle !== undefined) return obstacle;

  const rules = rulesOf(wantedRules({ mode: "arbiter" }, facts));
  for (const { id } of standing.view.members) world.nodes[id - 1]?.settings.perform({ order: "write-quorum", rules });
  return undefined;
}

/** A change takes only a few commits, so the regular faults would hardly ever interrupt one. */
function interruptSoon(world: World, random: Random): void {
  world.queue.after(random.exponential(8 * (world.dials.disk.syncMs + world.dials.network.jitterMs)), () => {
    const ids = random.shuffled(world.members).map(({ id }) => id);
    const sides = [ids.slice(0, ids.length >> 1), ids.slice(ids.length >> 1)];
    world.note("", `partition during the change of the mode: ${sides.join(" | ")}`);
    world.queue.after(random.between(2_000, 15_000), world.network.partition(sides));
  });
}

function* byCommand(world: World, random: Random, mode: TieMode): Script {
  if (!(yield* until(world, () => world.members.some(isPrimary)))) return false;
  const via = random.pick(world.members.filter(isPrimary));

  if (mode === "arbiter") {
    if (writeArbiterToFiles(world, via) !== undefined) return false;
    yield FILE_WRITE_MS;
  }

  if (random.chance(0.5)) interruptSoon(world, random);
  return yield* command(world, random, { command: "mode", mode }, via);
}

function* byFiles(world: World, random: Random, mode: TieMode): Script {
  for (const node of random.shuffled(world.members)) {
    node.settings.rules = { ...node.settings.rules, mode };
    yield* stopNode(world, node);
    node.resume();
    yield* until(world, () => isPrimary(node));
  }
  return true;
}

export function* changeMode(world: World, random: Random): Script {
  const mode = random.pick(TIE_MODES);
  world.note("op", `the mode is to be ${mode}`);
  if (!(yield* (random.chance(0.75) ? byCommand : byFiles)(world, random, mode))) return false;

  return yield* until(world, () => {
    const cib = newestCib(world.members);
    return cib !== undefined && !isModeChanging(cib) && recordedRules(cib)?.mode === mode;
  });
}
