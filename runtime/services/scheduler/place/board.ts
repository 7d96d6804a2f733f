// The board: the working state of one placement. It has each party's sheet of scores so far, the decisions made, and
// the capacity that they have used up.

import { groupBy, NONE } from "../../../kernel/objects.ts";
import { addScores } from "../../../model/values/score.ts";
import { groupOf } from "../compile/accidents.ts";
import type { Cluster } from "../compile/cluster.ts";
import { remoteNodeOf } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { type Bond, type Bonds, bondsOf } from "./bonds.ts";
import { type FixedTerms, fixedTermsOf } from "./fixed-terms.ts";
import { isPinned, limitsOf } from "./holds.ts";
import { take, unavailability } from "./nodes.ts";
import type { Assignment, Holds, Limit, Term, Unavailability } from "./placement.ts";
import { currentNodeOf, leadOf, type Party } from "./rows.ts";
import { add, ban, copyOf, type Sheet, scoreOn, sheetOf } from "./terms.ts";

export interface Board {
  readonly cluster: Cluster;
  readonly holds: Holds;
  readonly fixed: FixedTerms;
  readonly bonds: Bonds;
  /** Each party's fixed terms, and those of the bonds that it has followed so far. */
  readonly sheets: Map<Party, Sheet>;
  /** In the order of the decisions. */
  readonly assignments: Map<Instance, Assignment>;
  /** The position of each decision. */
  readonly turns: Map<Instance, number>;
  /** The number of instances, by `Node.index`. */
  readonly loads: number[];
  /** The free capacity, by `Node.index`. */
  readonly free: readonly Map<string, number>[];
  /** The instances that cannot leave each node, whoever is placed before them. */
  readonly pinned: ReadonlyMap<Node | undefined, readonly Instance[]>;
  /**
   * Why a node is closed, which means that it can run nothing, by `Node.index`. Undefined for an open node. For a
   * remote or guest node, it changes when its connection is placed.
   */
  readonly closures: (Unavailability | undefined)[];
  /** The bans that follow from `closures`, once they have been asked for. */
  closureTerms: readonly Term[] | undefined;
}

/** An empty board. `holds` are the steps known to be blocked (holds.ts). `aversions` are bans from aversions.ts. */
export function openBoard(cluster: Cluster, holds: Holds, aversions: readonly Limit[]): Board {
  const { nodes, definitions } = cluster;
  const pinned = cluster.instances.filter((instance) => isPinned(holds, instance));
  return {
    cluster,
    holds,
    fixed: fixedTermsOf(cluster, [...limitsOf(cluster, holds), ...aversions]),
    bonds: bondsOf(cluster),
    sheets: new Map(),
    assignments: new Map(),
    turns: new Map(),
    loads: nodes.map(({ name }) => definitions.options.elsewhere?.[name] ?? 0),
    free: nodes.map(({ capacity }) => new Map(capacity)),
    pinned: groupBy(pinned, currentNodeOf),
    closures: nodes.map((node) => unavailability(cluster, node)),
    closureTerms: undefined,
  };
}

export function sheetFor({ cluster, fixed, sheets }: Board, party: Party): Sheet {
  const known = sheets.get(party);
  if (known !== undefined) return known;

  const sheet = sheetOf(cluster.nodes, fixed.terms.get(party) ?? []);
  sheets.set(party, sheet);
  return sheet;
}

/**
 * The party's bonds in `index`, which is `byDependent` or `byPrimary`. An instance that chooses the node for its row
 * also has those of its clone or bundle.
 */
export function bondsAt(index: ReadonlyMap<Party, readonly Bond[]>, party: Party): readonly Bond[] {
  const direct = index.get(party) ?? NONE;
  if (!("row" in party) || party.service.pool === undefined) return direct;
  const shared = index.get(party.service);
  if (shared === undefined) return direct;
  return leadOf(party.row) === party || groupOf(party.service)?.colocated === false ? direct.concat(shared) : direct;
}

export function nodeOf({ assignments }: Board, instance: Instance | undefined): Node | undefined {
  return instance === undefined ? undefined : assignments.get(instance)?.node;
}

/** The position of the instance's decision among all decisions. 0 if it is undecided. */
export function turnOf({ turns }: Board, instance: Instance | undefined): number {
  return (instance && turns.get(instance)) ?? 0;
}

/** Notes the decision about an instance, and the load and capacity that it takes. */
export function record(board: Board, instance: Instance, assignment: Assignment): void {
  const { node, scores, terms } = assignment;
  board.assignments.set(instance, assignment);
  board.turns.set(instance, board.turns.size);
  board.sheets.set(instance, copyOf({ terms, totals: scores }));

  const free = node && board.free[node.index];
  if (node !== undefined && free !== undefined) {
    board.loads[node.index] = (board.loads[node.index] ?? 0) + 1;
    take(free, instance);
  }

  // Placing a connection opens or closes its remote or guest node.
  const remote = remoteNodeOf(board.cluster.nodes, instance);
  const closure = remote && unavailability(board.cluster, remote, node !== undefined);
  if (remote === undefined || closure === closureOf(board, remote)) return;
  board.closures[remote.index] = closure;
  board.closureTerms = undefined;
}

/** Why the node can run nothing, such as "standby". Undefined if it is open, which means available. */
export function closureOf({ closures }: Board, node: Node): Unavailability | undefined {
  return closures[node.index];
}

/** One ban for each state in which some node is unavailable. */
export function closureTerms(board: Board): readonly Term[] {
  const { cluster, closures } = board;
  board.closureTerms ??= [...new Set(closures)]
    .filter((state) => state !== undefined)
    .map((state) => ban(cluster.nodes, { kind: "unavailable", state }, (node) => closureOf(board, node) === state));
  return board.closureTerms;
}

/** Whether some open node would still have a score of at least `lowest` if the term were added to the sheet. */
export function leavesNode(board: Board, { totals: { listed, values } }: Sheet, term: Term, lowest = 0): boolean {
  return listed.some(
    (node, at) => closureOf(board, node) === undefined && addScores(values[at] ?? 0, scoreOn(term, node)) >= lowest,
  );
}

/** Adds an advisory term to the sheet, unless that would leave no node. */
export function advise(board: Board, sheet: Sheet, term: Term): void {
  if (leavesNode(board, sheet, term)) add(sheet, term);
}
