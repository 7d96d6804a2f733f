// Placements that are wrong, but on which Pacemaker comes to rest. They are kept with a warning, so that a cluster
// that was taken over in such a state is not disturbed.

import { INFINITY } from "../../../model/values/score.ts";
import { sharedFactOn } from "../observe/queries.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import type { Problem } from "../result.ts";
import { type Board, bondsAt, closureOf, sheetFor } from "./board.ts";
import { concernsContent, isInterleaved, isPairing } from "./bond-roles.ts";
import type { Bond } from "./bonds.ts";
import { favourites } from "./choice.ts";
import { bondTerm, primaryNodes } from "./colocation.ts";
import { isUnheard } from "./look-ahead.ts";
import type { Assignment, Term } from "./placement.ts";
import { currentNodeOf, leadOf, serviceOf } from "./rows.ts";
import { ban, isMandatory, sheetOf, totalOn } from "./terms.ts";

/**
 * The node on which an instance of a clone may stay beside a primary that repels it. Between paired pools, an instance
 * that would rather be on another of the primary's nodes is repelled from that one only.
 */
export function toleratedNode(board: Board, lead: Instance, bond: Bond): Node | undefined {
  const { dependent, primary, primaryRows, score } = bond;
  const current = currentNodeOf(lead);
  if (score > -INFINITY || current === undefined || "row" in dependent || "row" in primary) return undefined;
  if (!isInterleaved(bond) && primary.definition.kind !== "bundle") return undefined;

  // It may stay there, but not start there again.
  const facts = lead.row.instances.flatMap(({ active }) => active);
  if (facts.some(({ failed, changed }) => failed !== undefined || changed === "restart")) return undefined;

  const nodes = primaryNodes(board, bond) ?? [];
  const isThere = primaryRows.some(([first]) => first && leadOf(first.row)?.active[0]?.node === current);
  const shared = sheetFor(board, dependent);
  const hasBetter = nodes.some(
    (node) => closureOf(board, node) === undefined && totalOn(shared, node) > totalOn(shared, current),
  );
  return isThere && hasBetter && nodes.includes(current) ? current : undefined;
}

/**
 * A stopped instance of an interleaved clone picks its partner in the first primary clone without regard to its later
 * mandatory bonds. If one of them excludes that node, it stays stopped.
 */
export function unlessMispaired(board: Board, lead: Instance, limits: readonly Term[], choice: Assignment): Assignment {
  if (choice.node === undefined || lead.active.length > 0) return choice;
  // A cluster that still has to probe there has not come to rest, so there is no state to keep.
  if (sharedFactOn(lead, choice.node)?.known !== true) return choice;

  const bonds = bondsAt(board.bonds.byDependent, lead).filter(({ score }) => isMandatory(score));
  const index = bonds.findIndex((bond) => bond.score > 0 && isPairing(bond));
  const [first, ...later] = index < 0 ? [] : bonds.slice(index);
  if (first === undefined || later.length === 0) return choice;

  const { nodes } = board.cluster;
  const { terms } = sheetFor(board, lead);
  const isLater = (term: Term) => later.some(({ why }) => why === term.why);
  const partners = favourites(board, lead, sheetOf(nodes, [...terms.filter((term) => !isLater(term)), ...limits]));
  const excludesPartner = ({ scores }: Term) => partners.some(({ index }) => (scores[index] ?? 0) <= -INFINITY);
  if (!terms.filter(isLater).some(excludesPartner)) return choice;

  const term = ban(nodes, { kind: "mispaired", service: lead.service });
  return { role: "Stopped", terms: [...choice.terms, term], scores: term.scores, why: term.why };
}

/** The bans for a replica's content whose container is on a node that breaks a mandatory bond of the content. */
export function contentBans(board: Board, content: Instance, host: Node): Term[] {
  return (board.bonds.byDependent.get(content.service) ?? []).flatMap((bond) => {
    const primaries = concernsContent(bond) && isMandatory(bond.score) ? primaryNodes(board, bond) : undefined;
    if (primaries === undefined) return [];

    const isBeside = bondTerm(board, bond, primaries, [1, 0]).scores[host.index] === 1;
    return isBeside === bond.score > 0 ? [] : [ban(board.cluster.nodes, bond.why)];
  });
}

export function placementProblems(board: Board): Problem[] {
  const { assignments, tolerated } = board;
  const mispaired = new Set<Service>();
  for (const { why } of assignments.values()) if (why.kind === "mispaired") mispaired.add(why.service);

  return [
    ...[...mispaired].map(({ id }) => mispairing(id)),
    ...[...tolerated].map(toleration),
    ...unheardLocations(board),
  ];
}

function mispairing(id: string): Problem {
  const text = `An instance of "${id}" stays stopped although a node satisfies all its colocations: with interleave=true, only the first colocation with a clone chooses the node. Colocate "${id}" with that clone alone, and the clone with the other resources.`;
  return { severity: "warning", code: "interleave-leaves-stopped", element: id, text };
}

function toleration({ dependent, primary }: Bond): Problem {
  const { id } = serviceOf(dependent);
  const rival = serviceOf(primary);
  const text = `"${id}" already runs beside "${rival.id}", and their negative colocation does not separate them. Ban one of them from that node with a location constraint.`;
  return { severity: "warning", code: "anti-colocation-ineffective", element: id, text };
}

function unheardLocations(board: Board): Problem[] {
  const { cluster, bonds, standing } = board;
  const isLocated = ({ dependent }: Bond) => standing.terms.get(dependent)?.some(({ why }) => why.kind === "location");

  const bundles = cluster.services.filter(({ definition }) => definition.kind === "bundle");
  return bundles.flatMap((service) => {
    const bond = bonds.byPrimary
      .get(service)
      ?.find((bond) => bond.influence && isUnheard(board, bond) && isLocated(bond));
    if (bond === undefined) return [];

    const text = `The location constraints of "${serviceOf(bond.dependent).id}" have no effect on where "${service.id}" runs: a bundle heeds only the first of the resources that are colocated with it. Give "${service.id}" location constraints of its own.`;
    return { severity: "warning", code: "bundle-ignores-dependent", element: service.id, text };
  });
}
