// The placement stage: gives each instance a node and a role, greedily and in the order of dependencies.
//
// Each instance collects terms (scores with their sources) on a sheet: the fixed ones, those of the primaries that it
// follows, and the preferences of its dependents. It then takes the node with the best total. ../README.md has an
// example.

import { amended } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import { isHalted } from "../observe/queries.ts";
import type { Instance } from "../observe/state.ts";
import { unheardLocations } from "./accidents.ts";
import { agendaOf } from "./agenda.ts";
import { placeWithAversions } from "./aversions.ts";
import { type Board, nodeOf, openBoard, record, sheetFor } from "./board.ts";
import type { Bond } from "./bonds.ts";
import { choose, unchanged } from "./choice.ts";
import { follow, primaryNodes } from "./colocation.ts";
import { isPinned } from "./holds.ts";
import { consult } from "./look-ahead.ts";
import type { Assignment, Holds, Limit, Placement, Term } from "./placement.ts";
import { placePool } from "./pools.ts";
import { promote } from "./promotion.ts";
import { behindFrozen, choosersOf, currentNodeOf, isPromoted, type Party, serviceOf } from "./rows.ts";
import { NO_SCORES } from "./scores.ts";
import { add, ban, isMandatory, sheetOf, totalOn } from "./terms.ts";

const NOWHERE: Assignment = { role: "Stopped", terms: [], scores: NO_SCORES, why: { kind: "no-node" } };

export function place(cluster: Cluster, holds: Holds = new Map()): Placement {
  const { board, cutOff } = placeWithAversions(cluster, (aversions) => placeAll(cluster, holds, aversions));

  const assignments = cluster.instances.map((instance) => {
    const assignment = board.assignments.get(instance) ?? NOWHERE;
    if (isHalted(cluster)) return unchanged(instance, assignment);
    return cluster.quorate ? assignment : withoutQuorum(cluster, instance, assignment);
  });
  const sequence = [...board.assignments.keys()];
  return { assignments, sequence, cutOff, problems: unheardLocations(board) };
}

/**
 * Places every instance. One round suffices unless colocations form a cycle, in which some dependent has to be decided
 * before its primary. If it then breaks the bond, the next round bans it from every node. A running dependent is first
 * given a milder term: a rival that has come to its node is kept off, or it is guided to its primary.
 */
function placeAll(cluster: Cluster, holds: Holds, aversions: readonly Limit[]): Board {
  // The terms that earlier rounds have added: bans from every node, and the milder ones.
  const banned = new Map<Party, Term>();
  const guided = new Map<Party, Term>();
  for (;;) {
    const board = openBoard(cluster, holds, aversions);
    for (const [party, term] of [...guided, ...banned]) add(sheetFor(board, party), term);

    // The bonds that could not be followed, as when a cycle leaves the primary undecided at that point.
    const unfollowed: Bond[] = [];
    for (const task of agendaOf(board)) {
      if (task.kind === "decide") decide(board, task.party);
      else if (task.kind === "consult") consult(board, sheetFor(board, task.instance), task.instance, "mandatory");
      else if (!bind(board, task.bond)) unfollowed.push(task.bond);
    }

    const breaches = unfollowed.flatMap((bond) =>
      offendersOf(board, bond, banned).map((follower) => ({ bond, follower })),
    );
    if (breaches.length === 0) return board;

    // Deal first with the dependents that are new on their node. Without them, the primary may stay with the others.
    const newcomers = breaches.filter(({ follower }) => nodeOf(board, follower) !== currentNodeOf(follower));
    for (const { bond, follower } of newcomers.length > 0 ? newcomers : breaches) {
      const home = currentNodeOf(follower);
      const isIntruding = (rival: Instance) =>
        nodeOf(board, rival) === home && currentNodeOf(rival) !== home && !guided.has(rival);
      const intruder = newcomers.length === 0 && bond.score < 0 ? bond.primaryRows.flat().find(isIntruding) : undefined;
      if (intruder !== undefined) {
        const keepOff = ban(cluster.nodes, bond.why, (node) => node === home);
        guided.set(intruder, keepOff);
        continue;
      }

      const mayFollow = follower.active.length > 0 && follower.service.pool === undefined && !guided.has(follower);
      const term = ban(cluster.nodes, bond.why, (node) => !mayFollow || breaks(board, follower, bond, node));
      (mayFollow ? guided : banned).set(follower, term);
    }
  }
}

function followersOf({ dependent }: Bond): Instance[] {
  return "row" in dependent ? [dependent] : choosersOf(dependent).concat(behindFrozen(dependent));
}

/**
 * The dependents whose node breaks the bond. If a banned row has a node all the same, it has swapped with another row
 * (`swapToStay`), and that row is the offender.
 */
function offendersOf(board: Board, bond: Bond, banned: ReadonlyMap<Party, Term>): Instance[] {
  const followers = followersOf(bond);
  const donor = followers.find((follower) => !banned.has(follower) && nodeOf(board, follower) === undefined);
  return followers
    .filter((follower) => breaks(board, follower, bond))
    .flatMap((follower) => (banned.has(follower) ? (donor ?? []) : follower));
}

function breaks(board: Board, dependent: Instance, bond: Bond, node = nodeOf(board, dependent)): boolean {
  if (!isMandatory(bond.score) || node === undefined || isPinned(board.holds, dependent)) return false;

  const trial = sheetOf(board.cluster.nodes, []);
  follow(board, trial, dependent, bond);
  return totalOn(trial, node) < 0;
}

/** Makes the dependents follow the bond's primary. Returns false if the primary is not placed yet. */
function bind(board: Board, bond: Bond): boolean {
  const primaries = primaryNodes(board, bond);
  if (primaries === undefined) return false;

  // The rows of a clone weigh their advisory bonds later, when the limits of the nodes are known.
  if (isMandatory(bond.score) || serviceOf(bond.dependent).pool === undefined)
    for (const follower of followersOf(bond)) follow(board, sheetFor(board, follower), follower, bond, primaries);
  return true;
}

function decide(board: Board, party: Party): void {
  if ("row" in party) {
    const sheet = sheetFor(board, party);
    consult(board, sheet, party, "advisory");
    record(board, party, choose(board, party, sheet));
  } else if (party.pool !== undefined) {
    placePool(board, party, party.pool.size, party.pool.perNode);
    if (party.pool.promotable) promote(board, party, party.pool);
  }
}

/** Applies no-quorum-policy to a running instance. A stopped one keeps its node, and its start is blocked. */
function withoutQuorum({ definitions }: Cluster, instance: Instance, assignment: Assignment): Assignment {
  const policy = definitions.properties.noQuorumPolicy;
  const { node, promotion } = assignment;
  const isExempt = policy === "ignore" || instance.frozen !== undefined;
  if (isExempt || node === undefined || instance.active.length === 0) return assignment;

  const why = { kind: "no-quorum" } as const;
  const unpromoted = amended(assignment, { role: "Unpromoted", promotion: promotion && { ...promotion, why } });
  if (policy === "freeze") return assignment.role === "Promoted" && !isPromoted(instance) ? unpromoted : assignment;
  if (policy === "demote" && promotion !== undefined) return unpromoted;
  if (instance.primitive.settings.requires === "nothing") return assignment;
  return amended(assignment, { node: undefined, role: "Stopped", why });
}
