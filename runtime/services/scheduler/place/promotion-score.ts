// Promotion scores: the node attributes by which agents say where they can be promoted.

import { addScores, parseScore } from "../../../model/values/score.ts";
import { copiesOf } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { type Board, closureOf, nodeOf, sheetFor } from "./board.ts";
import type { Term } from "./placement.ts";
import { coreOf, currentNodeOf, leadOf } from "./rows.ts";
import { termOf, totalOn } from "./terms.ts";

/** The sum of the scores of the row's members on a node; undefined if none has one. */
export function promotionScoreOf(board: Board, lead: Instance, node: Node): number | undefined {
  let total: number | undefined;
  for (const instance of coreOf(lead.row)) {
    const score = memberScore(board, instance, node);
    if (score !== undefined) total = addScores(total ?? 0, score);
  }
  return total;
}

/** The term that draws an instance to the nodes where it could be promoted. */
export function promotionAppeal(board: Board, lead: Instance): Term {
  const sheet = sheetFor(board, lead);
  // Where another copy runs, the score is that copy's.
  const taken = new Set(copiesOf(lead).map((copy) => copy !== lead && currentNodeOf(copy)));
  return termOf(board.cluster.nodes, { kind: "promotion-score", instance: lead }, (node) =>
    totalOn(sheet, node) < 0 || closureOf(board, node) !== undefined || taken.has(node)
      ? 0
      : Math.max(0, promotionScoreOf(board, lead, node) ?? 0),
  );
}

/**
 * One instance's promotion score for a node, from the attribute master-ID. ID is the id of its history there, its
 * numbered id or, unless the clone is unique, its plain id. With container-attribute-target=host, the score for a guest
 * node is read first from the node that runs the guest.
 */
function memberScore(board: Board, instance: Instance, node: Node): number | undefined {
  const { id, primitive, facts, row } = instance;
  const usesHost = primitive.meta.get("container-attribute-target") === "host";
  const host = usesHost ? nodeOf(board, board.cluster.links.get(node)?.host ?? leadOf(row)) : undefined;
  const { attributes } = node.kind === "guest" && host !== undefined ? host : node;

  // What a container that is not running has said of itself is stale.
  const container = board.cluster.links.get(node)?.host;
  if (!usesHost && container?.primitive.implicit === "container" && container.active.length === 0) return undefined;

  const historyId = facts.find((fact) => fact.node === node)?.historyId ?? id;
  const scoreIn = (values: Node["attributes"]): string | undefined => {
    const shared = instance.service.pool?.unique === true ? undefined : values.get(`master-${primitive.id}`);
    return values.get(`master-${historyId}`) ?? values.get(`master-${id}`) ?? shared;
  };
  // An agent that names no node writes its score for the guest.
  const text = scoreIn(attributes) ?? (usesHost && node.state !== undefined ? scoreIn(node.attributes) : undefined);
  return text === undefined || !isCredible(instance, node) ? undefined : (parseScore(text) ?? 0);
}

/**
 * Whether the node's promotion score counts. It may be stale until the resource has been probed there. If the instance
 * has been seen on no node, as at the very first start, it counts anyway, because there is no other.
 */
function isCredible(instance: Instance, node: Node): boolean {
  const isSeen = ({ facts }: Instance, where?: Node) =>
    facts.some((fact) => (where ?? fact.node) === fact.node && (fact.known || fact.role !== "Stopped"));

  return !isSeen(instance) || copiesOf(instance).some((copy) => isSeen(copy, node));
}
