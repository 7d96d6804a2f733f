// Utilization: which nodes have room for an instance, and which has the most.

import { INFINITY } from "../../../model/values/score.ts";
import type { Instance, Node } from "../observe/state.ts";
import { advise, type Board, bondsAt, leavesNode } from "./board.ts";
import { namesRole } from "./bond-roles.ts";
import type { Term } from "./placement.ts";
import { currentNodeOf, leadOf, type Party } from "./rows.ts";
import { add, ban, type Sheet, totalOn } from "./terms.ts";

/** Positive if `left` has more free capacity than `right` in more attributes than it has less. */
export function compareCapacity({ free }: Board, left: Node, right: Node): number {
  const leftFree = free[left.index];
  const rightFree = free[right.index];
  let margin = 0;
  for (const [name, amount] of leftFree ?? []) margin += Math.sign(amount - (rightFree?.get(name) ?? 0));
  for (const [name, amount] of rightFree ?? []) if (leftFree?.has(name) !== true) margin -= Math.sign(amount);
  return margin;
}

/**
 * Bans the nodes that lack room for the instance and for all that must run with it. If no node has that much room, it
 * bans only those that lack room for the instance itself, and returns the node with the most free capacity, where most
 * of the others will fit.
 */
export function requireCapacity(board: Board, sheet: Sheet, instance: Instance): Node | undefined {
  const { nodes } = board.cluster;
  const candidates = nodes.filter((node) => totalOn(sheet, node) >= 0);
  const current = currentNodeOf(instance);
  const companions = candidates.length > 1 ? companionsOf(board, instance, false) : [instance];
  const banFull = (instances: readonly Instance[], spared?: Node): Term => {
    const demand = demandOf(instances);
    const isFull = (node: Node) =>
      node !== spared && totalOn(sheet, node) >= 0 && !hasRoom(board, instance, node, demand);
    return ban(nodes, { kind: "capacity", instances }, isFull);
  };

  const together = banFull(companions);
  const fitsTogether = leavesNode(board, sheet, together);
  add(sheet, fitsTogether ? together : banFull([instance]));

  // Room for the copies of dependent clones is only advice: it counts in the choice of a new node, but never bans the
  // current one. It is left out if a move from there may be blocked, because the places of other resources can depend
  // on that move.
  const mayBeBlocked = board.pinned.size > 0 && candidates.some((node) => node === current);
  const withCopies = candidates.length > 1 && !mayBeBlocked ? companionsOf(board, instance, true) : companions;
  if (withCopies.length > companions.length) advise(board, sheet, banFull(withCopies, current));

  if (fitsTogether || candidates.length === 0) return undefined;
  return candidates.reduce((best, node) =>
    (compareCapacity(board, node, best) || Number(node === current)) > 0 ? node : best,
  );
}

/**
 * Whether `demand` fits on the node. An instance that is new there must leave room for the instances that cannot leave
 * the node. One that is there already is not driven out for them.
 */
export function hasRoom(board: Board, instance: Instance, node: Node, demand: ReadonlyMap<string, number>): boolean {
  const pinned = currentNodeOf(instance) === node ? undefined : board.pinned.get(node);
  const reserved =
    pinned && demandOf(pinned.filter((other) => !board.assignments.has(other) && other.row !== instance.row));

  for (const [name, amount] of demand)
    if (amount + (reserved?.get(name) ?? 0) > (board.free[node.index]?.get(name) ?? 0)) return false;
  return true;
}

function demandOf(instances: readonly Instance[]): Map<string, number> {
  const demand = new Map<string, number>();
  for (const { primitive } of instances) {
    for (const [name, amount] of primitive.utilization) demand.set(name, (demand.get(name) ?? 0) + amount);
  }
  return demand;
}

/**
 * The instance, and the undecided ones that mandatory bonds tie to it. A bundle counts as one replica. A clone counts
 * as one copy if `withClones` is set, and otherwise not at all.
 */
function companionsOf(board: Board, instance: Instance, withClones: boolean): Instance[] {
  const companions = new Set([instance]);
  const replicas = new Set<Instance>();
  const join = (party: Party) => {
    const isBundle = !("row" in party) && party.definition.kind === "bundle";
    const counts = "row" in party || (party !== instance.service && (isBundle || withClones));
    const member = "row" in party ? party : party.rows[0] && leadOf(party.rows[0]);
    if (counts && member !== undefined && !board.assignments.has(member))
      (isBundle ? replicas : companions).add(member);
  };

  for (const member of companions) {
    for (const bond of bondsAt(board.bonds.byDependent, member)) if (bond.score >= INFINITY) join(bond.primary);
    for (const bond of bondsAt(board.bonds.byPrimary, member))
      if (bond.score >= INFINITY && !namesRole(bond)) join(bond.dependent);
  }
  return [...companions, ...replicas];
}
