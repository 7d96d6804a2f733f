// Node score tables: a resource's allowed nodes, their scores, and instance counts.

import { addScores } from "../../../model/values/score.ts";
import type { Cluster, Node, NodeTable } from "./state.ts";

/** Marks a node that is not in the table. Lower than any score. */
export const ABSENT = -2_000_000_000;

export function emptyTable(): NodeTable {
  return { scores: [], probes: [], counts: [] };
}

export function scoreOf(table: NodeTable, node: Node): number {
  return table.scores[node.index] ?? ABSENT;
}

export function has(table: NodeTable, node: Node): boolean {
  return (table.scores[node.index] ?? ABSENT) !== ABSENT;
}

export function insert(table: NodeTable, node: Node, score = node.baseScore): void {
  while (table.scores.length <= node.index) {
    table.scores.push(ABSENT);
    table.probes.push(0);
    table.counts.push(0);
  }
  table.scores[node.index] = score;
  table.probes[node.index] = node.baseProbe;
  table.counts[node.index] = 0;
}

export function remove(table: NodeTable, node: Node): void {
  if (node.index < table.scores.length) table.scores[node.index] = ABSENT;
}

/** Inserts the node if it is absent. */
export function add(table: NodeTable, node: Node, score: number): void {
  if (!has(table, node)) insert(table, node);
  table.scores[node.index] = addScores(table.scores[node.index] ?? 0, score);
}

export function copyTable(table: NodeTable): NodeTable {
  return { scores: table.scores.slice(), probes: table.probes.slice(), counts: table.counts.slice() };
}

export function fullTable(cluster: Cluster): NodeTable {
  const table = emptyTable();
  for (const node of cluster.nodes) insert(table, node);
  return table;
}

/** Sorted by name. */
export function nodesOf(cluster: Cluster, table: NodeTable): Node[] {
  return cluster.sortedNodes.filter((node) => has(table, node));
}

export function nodeUsable(node: Node): boolean {
  return node.online && !node.shutdown && !node.unclean && !node.standby && !node.maintenance;
}

export function usableIn(table: NodeTable, node: Node): boolean {
  return nodeUsable(node) && scoreOf(table, node) >= 0;
}

export function anyUsable(cluster: Cluster, table: NodeTable): boolean {
  const { scores } = table;
  for (let i = 0; i < scores.length; i += 1) {
    const node = cluster.nodes[i];
    if ((scores[i] ?? ABSENT) >= 0 && node !== undefined && nodeUsable(node)) return true;
  }
  return false;
}
