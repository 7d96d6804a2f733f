// Two accidents of Pacemaker's placement of bundles. They are wrong, but a cluster can be at rest on them. They are
// kept with a warning, so that a cluster that was taken over in such a state is not disturbed.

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

/**
 * A colocation that names the primitive inside a bundle cannot move the container. If the container's node `host`
 * breaks a mandatory one, the primitive is banned from every node instead.
 */
export function contentBans(board: Board, content: Instance, host: Node): Term[] {
  return (board.bonds.byDependent.get(content.service) ?? []).flatMap((bond) => {
    const primaries = concernsContent(bond) && isMandatory(bond.score) ? primaryNodes(board, bond) : undefined;
    if (primaries === undefined) return [];

    const isBeside = scoreOn(bondTerm(board, bond, primaries, [1, 0]), host) === 1;
    return isBeside === bond.score > 0 ? [] : [ban(board.cluster.nodes, bond.why)];
  });
}

/** Warns of dependents whose locations a bundle ignores (`isUnheard` in look-ahead.ts). */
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
