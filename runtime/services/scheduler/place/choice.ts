// The choice of one instance's node: its complete scores, and the rules that break ties.

import { compareText } from "../../../model/values/text.ts";
import { isFrozenPartition, runningRoleOf } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { type Board, closureOf, closureTerms } from "./board.ts";
import { compareCapacity, hasRoom, requireCapacity } from "./capacity.ts";
import { holdOn } from "./holds.ts";
import { linkOf, restrictOwners } from "./owners.ts";
import type { Assignment, Source, TieRule } from "./placement.ts";
import { isContent } from "./rows.ts";
import { add, ban, isMandatory, type Sheet, sheetOf, totalOn } from "./terms.ts";

/**
 * Adds the last bans to the sheet, and proposes an assignment without recording it. A frozen instance, or one whose
 * stop is blocked, keeps its node whatever the scores are. Any other takes the node with the best total that is not
 * negative. `preferred` wins every tie.
 */
export function choose(board: Board, instance: Instance, sheet: Sheet, preferred?: Node): Assignment {
  const { nodes } = board.cluster;
  const { terms, totals: scores } = sheet;

  const stop = reasonToStop(board, instance);
  if (stop !== undefined) add(sheet, ban(nodes, stop));

  if (instance.frozen !== undefined) return unchanged(instance, { terms, scores });

  const role = runningRoleOf(instance);
  const step = holdOn(board.holds, instance, "stop");
  if (step !== undefined) return { node: step.node, role, terms, scores, why: { kind: "blocked", step } };

  const link = linkOf(board, instance);
  if (link !== undefined) {
    const possibleOwners = restrictOwners(board, sheet, link);
    return { ...chooseBest(board, instance, sheet, stop, preferred), possibleOwners };
  }

  // Bans the unavailable nodes. For the primitive inside a bundle, pools.ts has checked its guest node instead.
  if (!isContent(instance)) for (const term of closureTerms(board)) add(sheet, term);
  return chooseBest(board, instance, sheet, stop, preferred);
}

function chooseBest(board: Board, instance: Instance, sheet: Sheet, stop?: Source, preferred?: Node): Assignment {
  const { nodes, definitions } = board.cluster;
  const { terms, totals: scores } = sheet;
  const role = runningRoleOf(instance);

  // A container has claimed the capacity that its content needs.
  const needsCapacity = definitions.properties.placement !== "default" && !isContent(instance);
  const roomiest = needsCapacity ? requireCapacity(board, sheet, instance) : undefined;

  const best = bestNodes(scores.listed, sheet);
  const first = best[0];
  if (first === undefined) {
    // No node is left. Advisory terms were added before capacities were known, and must not stop a running instance. So
    // it chooses again without them.
    const binding = terms.filter(({ why }) =>
      why.kind === "colocation" ? isMandatory(why.colocation.score) : why.kind !== "dependent",
    );
    const mayRetry = needsCapacity && instance.active.length > 0 && binding.length < terms.length;
    if (mayRetry) return choose(board, instance, sheetOf(nodes, binding), preferred);
    return { node: undefined, role: "Stopped", terms, scores, why: stop ?? { kind: "no-node" } };
  }

  if (best.length === 1) return { node: first, role, terms, scores, why: { kind: "best-score" } };

  const rules = tieRules(board, instance, totalOn(sheet, first), preferred, roomiest);
  const { node, why } = breakTie(board, best, rules);

  // Nodes can beat each other in a circle by their capacities. An instance on such a node stays there.
  const current = definitions.properties.placement === "balanced" ? restingNodeOf(instance) : undefined;
  if (node !== undefined && current !== undefined && current !== node && cycleWith(node, best, rules).has(current))
    return { node: current, role, terms, scores, why: { kind: "tie", rule: "current", rival: node } };
  return { node, role, terms, scores, why };
}

/** The assignment that leaves an instance on its node and in its role. */
export function unchanged(instance: Instance, { terms, scores }: Pick<Assignment, "terms" | "scores">): Assignment {
  const [fact] = instance.active;
  return { node: fact?.node, role: fact?.role ?? "Stopped", terms, scores, why: { kind: "frozen", instance } };
}

/** The best of the candidates that is available and has room for the instance itself, whatever has to run with it. */
export function favourite(board: Board, instance: Instance, sheet: Sheet, candidates: Node[]): Node | undefined {
  const { nodes, definitions } = board.cluster;
  const fits = (node: Node) =>
    definitions.properties.placement === "default" || hasRoom(board, instance, node, instance.primitive.utilization);

  const open = nodes.filter((node) => candidates.includes(node) && closureOf(board, node) === undefined && fits(node));
  const best = bestNodes(open, sheet);
  return best.length < 2 ? best[0] : breakTie(board, best, tieRules(board, instance, 0)).node;
}

function reasonToStop(board: Board, instance: Instance): Source | undefined {
  if (instance.removed) return { kind: "removed", instance };
  if (instance.multiplyActive && instance.primitive.settings.multipleActive === "stop_only") {
    return { kind: "multiple-active", instance };
  }
  if (instance.primitive.settings.roleLimit === "Stopped") return { kind: "target-role", instance };

  const [remote, link] = linkOf(board, instance) ?? [];
  if (remote?.leaving === true) return { kind: "remote-leaving", remote };
  if (remote !== undefined && link?.isLost === true) return { kind: "unreached", remote };
  return board.cluster.definitions.properties.stopAll ? { kind: "stop-all" } : undefined;
}

function bestNodes(nodes: readonly Node[], sheet: Sheet): Node[] {
  let best = 0;
  for (const node of nodes) best = Math.max(best, totalOn(sheet, node));
  return nodes.filter((node) => totalOn(sheet, node) === best);
}

/** A comparison is positive if the left node is better. */
type TieRules = readonly { readonly name: TieRule; readonly compare: (left: Node, right: Node) => number }[];

/** The rules that decide between nodes with the same `score`. The first rule that tells two nodes apart wins. */
function tieRules(board: Board, instance: Instance, score: number, preferred?: Node, roomiest?: Node): TieRules {
  const strategy = board.cluster.definitions.properties.placement;
  const current = restingNodeOf(instance);
  const favour = (node: Node | undefined) => (left: Node, right: Node) =>
    Number(left === node) - Number(right === node);
  const loadOf = (node: Node) => board.loads[node.index] ?? 0;

  // An instance stays on its node if that has a positive score, or is the target of its migration. With a score of 0,
  // and in a unique clone, an even load comes first.
  const isSettled = (score > 0 || isMigrating(instance)) && instance.service.pool?.unique !== true;
  // It also stays while the load cannot be known: on one side of a split brain, and until a fenced remote node is back.
  const mayReturn = ({ kind }: Node) => kind === "remote" || isFrozenPartition(board.cluster);
  const staysBeforeLoad = isSettled || [...board.cluster.distrusted.keys()].some(mayReturn);

  return [
    { name: preferred === undefined ? "capacity" : "current", compare: favour(preferred ?? roomiest) },
    { name: "current", compare: favour(staysBeforeLoad ? current : undefined) },
    { name: "capacity", compare: (left, right) => (strategy === "balanced" ? compareCapacity(board, left, right) : 0) },
    { name: "load", compare: (left, right) => (strategy === "minimal" ? 0 : loadOf(right) - loadOf(left)) },
    { name: "current", compare: favour(strategy === "minimal" ? undefined : current) },
    { name: "name", compare: (left, right) => compareText(right.name.toLowerCase(), left.name.toLowerCase()) },
  ];
}

/** Positive if the left node is better. */
function compareBy(rules: TieRules, left: Node, right: Node): number {
  for (const { compare } of rules) {
    const margin = compare(left, right);
    if (margin !== 0) return margin;
  }
  return 0;
}

function breakTie({ cluster }: Board, tied: readonly Node[], rules: TieRules): Pick<Assignment, "node" | "why"> {
  // Comparisons of capacity are not transitive, so the winner depends on the method. This one, a sort of all nodes from
  // the order of their names, must stay: another would move services at an upgrade.
  const bestFirst = (left: Node, right: Node) =>
    Number(tied.includes(right)) - Number(tied.includes(left)) || compareBy(rules, right, left);
  const isBalanced = cluster.definitions.properties.placement === "balanced";
  const finalists = isBalanced ? cluster.nodes.toSorted(bestFirst).slice(0, 2) : tied;

  const rival = finalists.slice(1).reduceRight((right, left) => (compareBy(rules, left, right) >= 0 ? left : right));
  const [first = rival] = finalists;
  const rule = rules.find(({ compare }) => compare(first, rival) !== 0)?.name ?? "name";
  const wins = compareBy(rules, first, rival) >= 0;
  return { node: wins ? first : rival, why: { kind: "tie", rule, rival: wins ? rival : first } };
}

/** The winner, and the nodes that beat it, directly or not. None of them is the best, so an instance stays as it is. */
function cycleWith(winner: Node, tied: readonly Node[], rules: TieRules): ReadonlySet<Node> {
  const cycle = new Set([winner]);
  for (const node of cycle)
    for (const other of tied) if (!cycle.has(other) && compareBy(rules, other, node) > 0) cycle.add(other);
  return cycle;
}

/** The node on which the instance runs. Of several: the target of its migration, or else the first in the history. */
function restingNodeOf(instance: Instance): Node | undefined {
  const { active, facts } = instance;
  if (active.length < 2 || isMigrating(instance)) return active[0]?.node;
  return facts.find(({ role }) => role !== "Stopped")?.node;
}

function isMigrating({ migrations }: Instance): boolean {
  return migrations.some(({ kind }) => kind === "half-done");
}
