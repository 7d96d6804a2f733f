// Placements that are wrong, but on which Pacemaker comes to rest. They are kept with a warning, so that a cluster
// that was taken over in such a state is not disturbed.

import type { Instance, Node } from "../observe/state.ts";
import type { PlanRemark } from "../result.ts";
import type { Board } from "./board.ts";
import { concernsContent } from "./bond-roles.ts";
import type { Bond } from "./bonds.ts";
import { bondTerm, primaryNodes } from "./colocation.ts";
import { isUnheard } from "./look-ahead.ts";
import type { Term } from "./placement.ts";
import { serviceOf } from "./rows.ts";
import { ban, isMandatory, scoreOn } from "./terms.ts";

/** The bans for a replica's content whose container is on a node that breaks a mandatory bond of the content. */
export function contentBans(board: Board, content: Instance, host: Node): Term[] {
  return (board.bonds.byDependent.get(content.service) ?? []).flatMap((bond) => {
    const primaries = concernsContent(bond) && isMandatory(bond.score) ? primaryNodes(board, bond) : undefined;
    if (primaries === undefined) return [];

    const isBeside = scoreOn(bondTerm(board, bond, primaries, [1, 0]), host) === 1;
    return isBeside === bond.score > 0 ? [] : [ban(board.cluster.nodes, bond.why)];
  });
}

export function unheardLocations(board: Board): PlanRemark[] {
  const { cluster, bonds, fixed } = board;
  const isLocated = ({ dependent }: Bond) => fixed.terms.get(dependent)?.some(({ why }) => why.kind === "location");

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
