// Operations that bring back an older configuration: `cib apply` of a saved one, `cib undo`, and `restore` of a backup
// on all nodes.

import { childNamed, type Element, withChildren } from "../../../runtime/kernel/cib/element.ts";
import type { LogSnapshot } from "../../../runtime/kernel/messages.ts";
import { plan } from "../../../runtime/model/edits/plan.ts";
import { undoEdits } from "../../../runtime/model/edits/undo.ts";
import { keepSafetyState } from "../../../runtime/model/records/safety-state.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import { REGISTER_SET, readRegisters } from "../configuration.ts";
import type { World } from "../world.ts";
import { endNodes, startServices, stopServices } from "./cluster-stop.ts";
import { change, isPrimary, type Script, startNodes } from "./script.ts";

/** The registers stay as they are now: the checkers would take an old value for a lost change. */
function withRegistersOf(running: Element, configuration: Element): Element {
  const registers = childNamed(childNamed(running, "crm_config"), "cluster_property_set", REGISTER_SET);
  const keep = (set: Element) => (set.attributes["id"] === REGISTER_SET ? (registers ?? set) : set);
  const sections = configuration.children.map((section) =>
    section.name === "crm_config" ? withChildren(section, section.children.map(keep)) : section,
  );
  return withChildren(configuration, sections);
}

export function* applyOld(world: World, random: Random): Script {
  const { documents } = world.archive;
  if (documents.length === 0) return false;
  const saved = random.pick(documents);
  return yield* change(world, `cib apply of epoch ${saved.attributes["epoch"]}`, (cib) => {
    const [wanted, running] = [saved, cib].map((document) => childNamed(document, "configuration"));
    if (wanted === undefined || running === undefined) return { refused: "There is no configuration." };
    const given = withRegistersOf(running, wanted);
    const previewed = childNamed(keepSafetyState(withChildren(cib, [given]), cib).cib, "configuration");
    // The command keeps the safety state itself. Other clients leave that to the node.
    const configuration = (random.chance(0.5) ? previewed : undefined) ?? given;
    return plan([{ edit: "replace-configuration", element: configuration }], "Applied.");
  });
}

/** Undoes any change but that of a register, including one that the cluster has made itself. */
export function* undo(world: World, random: Random): Script {
  const changes = world.archive.changes.filter(
    ({ before, after }) => readRegisters(before).join() === readRegisters(after).join(),
  );
  if (changes.length === 0) return false;
  const { before, after } = random.pick(changes.slice(-5));
  const epoch = Number(after.attributes["epoch"]);
  return yield* change(world, `undo of epoch ${epoch}`, (now) => undoEdits(epoch, { before, after, now }));
}

/** Takes a backup; later stops the cluster, restores the backup on every node with --overwrite, and starts them. */
export function* restore(world: World, random: Random): Script {
  const backup = world.members.find(isPrimary)?.life?.brain.stored;
  if (backup === undefined) return false;
  yield random.exponential(8_000);
  const hasEnded = (yield* stopServices(world, false)) && (yield* endNodes(world));
  const isRestored = hasEnded && replaceStores(world, backup);
  yield* startNodes(world, random, world.members);
  return (yield* startServices(world)) && isRestored;
}

function replaceStores(world: World, backup: LogSnapshot): boolean {
  if (world.members.some(({ power, life }) => power === "off" || life !== undefined)) return false;
  world.note("", `restore of epoch ${backup.cib.attributes["epoch"]} on all nodes`);
  world.operators.giveUp();
  world.logRestored();
  world.archive.rewind(backup.cib);
  for (const node of world.members) node.restore(backup);
  return true;
}
