// Operations that leave services running unmanaged: maintenance, with or without a restart of all nodes, and
// `stop --keep-services`.

import { maintenanceEdits } from "../../../runtime/model/edits/cluster.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import type { Computer } from "../computer.ts";
import type { World } from "../world.ts";
import { change, request, type Script, startNodes, stopNode } from "./script.ts";

export function setMaintenance(world: World, wanted: boolean, node?: string): Script {
  const why = `maintenance ${wanted ? "on" : "off"}${node === undefined ? "" : ` for ${node}`}`;
  return change(world, why, (cib) => maintenanceEdits(cib, wanted, node));
}

export function* maintenance(world: World, random: Random, node?: string): Script {
  const isOn = yield* setMaintenance(world, true, node);
  yield random.between(1_000, 10_000);
  return (yield* setMaintenance(world, false, node)) && isOn;
}

export function nodeMaintenance(world: World, random: Random): Script {
  return maintenance(world, random, random.pick(world.members).name);
}

/** As for a change of the backend: the services run on while no node does. */
export function* restartInMaintenance(world: World, random: Random): Script {
  if (!(yield* setMaintenance(world, true))) return false;
  const nodes = random.shuffled(world.members);
  let allStopped = true;
  for (const node of nodes) allStopped &&= yield* stopNode(world, node);
  yield random.exponential(3_000);
  yield* startNodes(world, random, nodes);
  return (yield* setMaintenance(world, false)) && allStopped;
}

/** As for an upgrade of one node. */
export function* keepServices(world: World, random: Random): Script {
  const busy = world.members.filter((node) => node.life !== undefined && node.active().length > 0);
  if (busy.length === 0) return false;
  const node = random.pick(busy);
  if (!(yield* setAttribute(world, node, "maintenance", "true"))) return false;
  const hasStopped = yield* stopNode(world, node);
  yield random.exponential(random.pick([1_000, 15_000]));
  yield* startNodes(world, random, [node]);
  return hasStopped;
}

/** Sets a transient attribute of the node's present incarnation. Null deletes it. */
export function* setAttribute(world: World, node: Computer, name: string, value: string | null): Script {
  const { life } = node;
  const attribute = { node: node.name, name, value, dampeningMs: 0, who: "operator" };
  const isSet = yield* request(world, node, (id) => ({ id, request: "attribute", ...attribute }));
  return isSet && node.life === life;
}
