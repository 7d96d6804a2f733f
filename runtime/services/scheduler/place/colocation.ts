// Colocation from the dependent's side: the terms by which it follows a primary that has been placed.

import { INFINITY } from "../../../model/values/score.ts";
import { groupOf } from "../compile/accidents.ts";
import { isFrozenPartition } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { advise, type Board, nodeOf, turnOf } from "./board.ts";
import { concernsNodes, isInterleaved, isVoid, namesRole } from "./bond-roles.ts";
import type { Bond } from "./bonds.ts";
import { ranked } from "./lists.ts";
import { siteOf } from "./nodes.ts";
import type { Term } from "./placement.ts";
import { coreOf, currentNodeOf, leadOf } from "./rows.ts";
import { add, isMandatory, type Sheet, scoreOn, termOf } from "./terms.ts";

/** The nodes of the primary's instances in the bond's role; undefined if the bond is void, or the primary undecided. */
export function primaryNodes(board: Board, bond: Bond): Node[] | undefined {
  if (isVoid(bond)) return undefined;

  // Advisory terms can be dropped, so their order matters. Mandatory terms need no sorting.
  const rows = isMandatory(bond.score) ? bond.primaryRows : ranked(bond.primaryRows, (row) => [-turnOf(board, row[0])]);
  const nodes: Node[] = [];
  for (const instances of rows) {
    const first = instances[0];
    if (first === undefined) continue;

    const inBundle = first.service.definition.kind === "bundle" && instances.length > 1;
    const lead = inBundle ? leadOf(first.row) : first;
    if (lead === undefined || !board.assignments.has(lead)) return undefined;

    // The members of a group may be apart: by its settings, or because one cannot move.
    if (bond.score <= -INFINITY && groupOf(lead.service) !== undefined) {
      nodes.push(...instances.flatMap((member) => (hasRole(board, member, bond) && nodeOf(board, member)) || []));
      continue;
    }

    const node = nodeOf(board, lead);
    if (node === undefined || isFailedPrimary(lead, bond) || awaitsQuorum(board, lead, bond)) continue;
    if (!hasRole(board, inBundle ? (coreOf(first.row)[0] ?? lead) : lead, bond)) continue;

    // A mandatory bond to a group needs all its members on the node.
    const needsAll = !inBundle && bond.score >= INFINITY && instances.length > 1;
    if (!needsAll || !instances.some((member) => isElsewhere(board, member, node, bond))) nodes.push(node);
  }
  return nodes;
}

/**
 * Whether a member of the group is not beside `node`: it is to be stopped, is blocked by a failure, or is placed apart.
 */
function isElsewhere(board: Board, member: Instance, node: Node, bond: Bond): boolean {
  const other = nodeOf(board, member);
  if (other === undefined) return board.assignments.has(member);
  return isFailedPrimary(member, bond) || siteOf(other, bond.attribute) !== siteOf(node, bond.attribute);
}

/**
 * Whether the dependent must not follow this instance, because a failure has blocked it. That applies to a copy of a
 * clone and to the first member of a group. Such an instance still counts for clones that are not interleaved with it,
 * for bonds to the unpromoted role, and for negative bonds, since it may be running.
 */
function isFailedPrimary(instance: Instance, bond: Bond): boolean {
  const { active, service, row, frozen } = instance;
  if (frozen === undefined || bond.score < 0 || bond.primaryRole === "Unpromoted") return false;

  const leadsGroup = service.definition.kind === "group" && row.instances[0] === instance;
  const isFollowed =
    service.pool === undefined ? leadsGroup && "row" in bond.dependent : "row" in bond.dependent || isInterleaved(bond);
  return isFollowed && active.some(({ failed }) => failed?.recovery === "block");
}

/** A copy that cannot start without quorum must not draw a dependent away from one that runs. */
function awaitsQuorum({ cluster }: Board, { active, service, primitive }: Instance, { score }: Bond): boolean {
  if (!isFrozenPartition(cluster) || score < INFINITY) return false;
  return active.length === 0 && service.pool !== undefined && primitive.settings.requires !== "nothing";
}

function hasRole(board: Board, instance: Instance, bond: Bond): boolean {
  return !namesRole(bond) || board.assignments.get(instance)?.role === bond.primaryRole;
}

/** A term with one score for the nodes beside the primaries, and another for the nodes apart from them. */
export function bondTerm(
  { cluster: { nodes } }: Board,
  { attribute, why }: Bond,
  primaries: readonly Node[],
  [beside, apart]: readonly [number, number],
): Term {
  if (attribute === "#uname") return termOf(nodes, why, (node) => (primaries.includes(node) ? beside : apart));

  const sites = new Set(primaries.map((node) => siteOf(node, attribute)));
  return termOf(nodes, why, (node) => (sites.has(siteOf(node, attribute)) ? beside : apart));
}

/** Adds the terms of one bond to the follower's sheet. `placed` are the primary's nodes, if the caller knows them. */
export function follow(board: Board, sheet: Sheet, follower: Instance, bond: Bond, placed?: readonly Node[]): void {
  const primaries = concernsNodes(bond) ? (placed ?? primaryNodes(board, bond)) : undefined;
  if (primaries === undefined) return;

  if (isMandatory(bond.score)) {
    add(sheet, bondTerm(board, bond, primaries, bond.score > 0 ? [0, -INFINITY] : [-INFINITY, 0]));
    if (bond.score > 0 && namesRole(bond)) add(sheet, inheritedTerm(board, bond));
    return;
  }

  // Each running row of the primary adds a term of its own. A term that would leave no node is dropped. So for a
  // negative bond, the term about the follower's current node comes last, and the follower can stay there.
  const current = bond.score < 0 ? currentNodeOf(follower) : undefined;
  const advisers = ranked(primaries, (node) => [Number(node !== current)]);
  for (const node of advisers) advise(board, sheet, bondTerm(board, bond, [node], [bond.score, 0]));
  if (bond.score < 0 || namesRole(bond)) return;

  // Each stopped row of the primary counts against every node.
  const configured = bond.primaryRows.filter(([first]) => first?.removed === false).length;
  const penalty = termOf(board.cluster.nodes, bond.why, () => -bond.score);
  for (let row = primaries.length; row < configured; row += 1) advise(board, sheet, penalty);
}

/** Among several instances in the role, the dependent prefers the one that is most firmly placed. */
function inheritedTerm(board: Board, { primaryRows, primaryRole, why }: Bond): Term {
  const scores = board.cluster.nodes.map(() => 0);
  for (const [lead] of primaryRows) {
    const assignment = lead && board.assignments.get(lead);
    if (assignment?.node === undefined || assignment.role !== primaryRole) continue;
    scores[assignment.node.index] = Math.max(0, scoreOn(assignment, assignment.node));
  }
  return termOf(board.cluster.nodes, why, ({ index }) => scores[index] ?? 0);
}
