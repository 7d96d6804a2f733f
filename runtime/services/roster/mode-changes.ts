// Decides which quorum rules are wanted, from a command or from the members' configuration files, and records them as
// the quorum request. controller/voters.ts then changes the rules in safe steps. See docs/internals/roster.md.
//
// As with the node list, a command marks every file as outdated until its node has rewritten it. So an old file is
// never mistaken for an edit.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId, View } from "../../kernel/membership/view.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { engineRemedy } from "../../kernel/quorum/backend-votes.ts";
import { configuredVotes } from "../../kernel/quorum/effective.ts";
import { refuseImpossible } from "../../kernel/quorum/settings-check.ts";
import type { QuorumConfig, QuorumRules } from "../../kernel/quorum/types.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { votesOf } from "../../model/node-list.ts";
import {
  isModeChanging,
  isSameRules,
  type QuorumMode,
  type QuorumRequest,
  quorumRequestEdit,
  quorumRequestOf,
  recordedRules,
  rulesEdit,
  rulesOf,
} from "../../model/records/quorum.ts";
import { type Roster, rosterOf } from "../../model/records/roster.ts";
import { isUnfenced, unfencedEdits, unfencedObstacle } from "../../model/unfenced.ts";
import { WATCHDOG, watchdogUse } from "../../model/watchdog.ts";
import { committedVoters, hasMajority, votesIn } from "../controller/voters.ts";
import { readDevices, serves } from "../fencer/devices.ts";
import type { Decision, Refusal, RosterOrder } from "./contract.ts";

export interface ModeFacts {
  readonly cib: Element;
  readonly quorum: QuorumConfig;
  readonly view: View;
}

export interface ModeChoice {
  readonly mode: QuorumMode;
  /** Allows the unfenced mode whatever the resources are. */
  readonly force?: boolean | undefined;
}

/** The rules in each member's file. */
export type FileRules = ReadonlyMap<NodeId, { readonly quorum: QuorumRules }>;

/** The next change that needs no command, if any. */
export function followRules(facts: ModeFacts, roster: Roster, files: FileRules): Decision | undefined {
  const { cib } = facts;
  const before = quorumRequestOf(cib);
  // Ignore the files while the mode is changing: a node may still rewrite its file for the previous command after it
  // has reported the file.
  if (before !== undefined && before.wanted?.mode !== recordedRules(cib)?.mode) return undefined;

  const request = before ?? { outdated: [], differing: [], unreported: roster.nodes.map(({ id }) => id) };
  const proposed = proposedRules(request, roster, files);
  const next = withReports({ ...request, ...given({ wanted: proposed && rulesOf(proposed) }) }, roster, files);
  if (JSON.stringify(next) === JSON.stringify(before)) return endOfUnfencedMode(facts, request);

  const edits = [quorumRequestEdit(next)];
  if (next.wanted !== undefined && recordedRules(cib) === undefined) {
    // After a recovery, the members may be too few for the expected votes.
    const fits = hasMajority(committedVoters(cib) ?? votesIn(roster), [...files.keys()], next.wanted.expectedVotes);
    edits.push(rulesEdit(fits || next.wanted.acceptLoss ? next.wanted : { ...next.wanted, expectedVotes: undefined }));
  }

  if (proposed === undefined || request.wanted === undefined)
    return { edits, why: "the cluster keeps its own records", isRoutine: true };

  const effect = isUnfenced(cib) ? "the unfenced mode stays" : `mode ${proposed.mode}`;
  return { edits, why: `the quorum settings change (${effect}), as the files of all members say` };
}

/**
 * The rules that the members' files propose, if any. The first rules of a cluster are those that a majority has in its
 * files. A later change needs the files of all members to agree. These members must also be a majority, unless the
 * operator has just set `acceptLoss` in their files.
 */
function proposedRules(request: QuorumRequest, roster: Roster, files: FileRules): QuorumRules | undefined {
  const members = [...files.keys()];
  const votes = votesIn(roster);
  const candidates = [...files.values()].map(({ quorum }) => quorum);
  const holdersOf = (rules: QuorumRules) => members.filter((id) => isSameRules(rules, files.get(id)?.quorum));
  if (request.wanted === undefined) {
    // Also count the offline nodes that are known to differ: a disagreement does not end because one side is offline.
    const known = new Map([...votes].filter(([id]) => files.has(id) || request.differing.includes(id)));
    return candidates.find((rules) => hasMajority(known, holdersOf(rules)));
  }

  const [rules] = candidates;
  if (rules === undefined || isSameRules(rules, request.wanted) || holdersOf(rules).length < files.size)
    return undefined;
  if (members.some((id) => request.outdated.includes(id))) return undefined;

  // Files that agree only because the others have gone offline would change the rules in the middle of a failover.
  const hasDiffered = (id: NodeId) => request.differing.includes(id);
  if (members.every(hasDiffered) && members.length < votes.size) return undefined;

  const isOverride = rules.acceptLoss && !members.some(hasDiffered);
  return isOverride || hasMajority(votes, members) ? rules : undefined;
}

/** Updates which nodes have outdated, differing or unreported files. The entries of absent nodes stay as they are. */
function withReports(request: QuorumRequest, roster: Roster, files: FileRules): QuorumRequest {
  const ids = roster.nodes.map(({ id }) => id);
  const differs = (id: NodeId) => {
    const rules = files.get(id)?.quorum;
    return rules && !isSameRules(rules, request.wanted);
  };

  const outdated = ids.filter((id) => request.outdated.includes(id) && differs(id) !== false);
  const differing = ids.filter((id) => !outdated.includes(id) && (differs(id) ?? request.differing.includes(id)));
  const unreported = ids.filter((id) => !files.has(id) && request.unreported.includes(id));
  return { ...request, outdated, differing, unreported };
}

/**
 * Ends the unfenced mode once the wanted mode is in effect. This comes last, so that services can fail over throughout.
 */
function endOfUnfencedMode(facts: ModeFacts, { endsUnfenced, ...request }: QuorumRequest): Decision | undefined {
  const { cib, quorum } = facts;
  if (!endsUnfenced || quorum.mode !== request.wanted?.mode || lacksArbiterVote(quorum)) return undefined;
  if (absentVoters(facts).length > 0) return undefined;

  return { edits: [quorumRequestEdit(request), ...switchEdits(cib, request.wanted)], why: "the unfenced mode ends" };
}

/** True if the arbiter should have a vote, and has none yet. It gets a vote only while a tie is possible. */
export function lacksArbiterVote(quorum: QuorumConfig): boolean {
  return quorum.mode === "arbiter" && quorum.arbiter === undefined && configuredVotes(quorum) % 2 === 0;
}

export function requestMode(choice: ModeChoice, facts: ModeFacts, files: FileRules): Decision | Refusal {
  const { cib, quorum } = facts;
  const { mode } = choice;
  const refused = modeObstacle(choice, facts);
  if (refused !== undefined) return { refused };
  if (mode === "arbiter" && [...files.values()].some((file) => file.quorum.mode !== mode))
    return { refused: 'Not every node\'s file names an arbiter. Run "systole cluster quorum arbiter --arbiter URL".' };

  const edits = [
    requestEdit(cib, wantedRules(choice, facts), mode !== "unfenced" && isUnfenced(cib)),
    // The files disagree, so no mode is a safe successor to all of them.
    ...(recordedRules(cib) === undefined ? [rulesEdit({ ...quorum, mode: "changing" })] : []),
    ...(mode === "unfenced" ? switchEdits(cib, choice) : []),
  ];
  return { edits, why: `the quorum mode is to be ${mode}` };
}

/** Records the wanted rules, and marks all files as outdated. */
export function requestEdit(cib: Element, wanted: QuorumRules, endsUnfenced = false): CibEdit {
  return quorumRequestEdit({
    wanted: rulesOf(wanted),
    ...(endsUnfenced && { endsUnfenced }),
    outdated: rosterOf(cib)?.nodes.map(({ id }) => id) ?? [],
    differing: [],
    unreported: quorumRequestOf(cib)?.unreported ?? [],
  });
}

/** The current rules, with the chosen mode. */
export function wantedRules({ mode }: ModeChoice, { cib, quorum }: ModeFacts): QuorumRules {
  const rules = quorumRequestOf(cib)?.wanted ?? quorum;
  if (mode !== "unfenced") return rulesOf({ ...rules, mode });

  const isKept = isUnfenced(cib) && quorumRequestOf(cib)?.endsUnfenced !== true;
  return rulesOf(isKept ? rules : { ...rules, mode: "majority" });
}

/** Begins or ends the unfenced mode, if the choice requires it. */
function switchEdits(cib: Element, { mode, force = false }: { mode: string; force?: boolean | undefined }) {
  if (mode === "unfenced" && isUnfenced(cib) && !force) return [];
  const planned = unfencedEdits(cib, mode === "unfenced", { force });
  return "edits" in planned ? planned.edits : [];
}

/** The CIB once the mode is in effect, but for the arbiter's vote. */
export function cibInMode(choice: ModeChoice, facts: ModeFacts): Element {
  const edited = applyEdits(facts.cib, [rulesEdit(wantedRules(choice, facts)), ...switchEdits(facts.cib, choice)]);
  return edited.ok ? edited.cib : facts.cib;
}

/**
 * Why the cluster cannot change to this mode now, or would not work in it.
 *
 * A change needs a majority of the votes online, and every absent voter must have reported its file at some time. A
 * change to `arbiter`, or one in the unfenced mode, needs all voters.
 */
export function modeObstacle(choice: ModeChoice, facts: ModeFacts): string | undefined {
  const { cib, quorum, view } = facts;
  const { mode } = choice;
  const request = quorumRequestOf(cib);
  if (request === undefined) return "The cluster has not recorded its quorum settings yet. Try again in a moment.";

  // A request for the present mode only rewrites files, or withdraws a change, so it does not need the absent nodes.
  const isInEffect = mode === (isUnfenced(cib) ? "unfenced" : recordedRules(cib)?.mode);
  const hasWork = request.differing.length > 0 || isModeChanging(cib);
  if (isInEffect && mode !== "arbiter") return hasWork ? undefined : engineObstacle(mode, view);

  const absent = absentVoters(facts);
  const isMajority = configuredVotes({ nodes: absent }) * 2 < configuredVotes({ nodes: quorum.nodes });
  const needsAll = !isMajority || mode === "arbiter" || isUnfenced(cib);
  const needed = absent.find(({ id }) => needsAll || request.unreported.includes(id))?.name;
  if (needed !== undefined)
    return `The quorum mode cannot change without ${needed}. Start it, or if it is lost for good, run "systole member remove ${needed}".`;

  const next = cibInMode(choice, facts);
  if (mode === "unfenced") return unfencedObstacle(next, cib);

  const nodes = rosterOf(cib)?.nodes.map((node) => ({ ...node, votes: votesOf(node) })) ?? quorum.nodes;
  return (
    engineObstacle(mode, view) ??
    refuseImpossible({ ...wantedRules(choice, facts), ...given({ expectedVotes: quorum.expectedVotes }), nodes }) ??
    (mode === "fence" ? fenceObstacle(next, nodes) : undefined)
  );
}

/**
 * Why the Corosync backend rules this mode out, if so. Corosync must see a quorum too, and its two_node applies here.
 */
function engineObstacle(mode: QuorumMode, { backendVotes }: View): string | undefined {
  const remedy = engineRemedy(mode, backendVotes);
  if (remedy !== undefined) return `Corosync gives no quorum to half of the votes. ${remedy}`;

  const isOverruled = backendVotes?.twoNode === true && (mode === "majority" || mode === "lowest-id");
  return isOverruled
    ? 'Corosync gives quorum to each of the two nodes. Set "two_node: 0" in corosync.conf, and reload it.'
    : undefined;
}

/** Why one of two nodes could not fence the other. */
export function fenceObstacle(cib: Element, nodes: readonly { readonly name: string }[]): string | undefined {
  if (nodes.length < 2) return undefined;

  const hasDisk = watchdogUse(cib)?.disk !== undefined;
  const devices = readDevices(cib).filter(({ type }) => type !== WATCHDOG || hasDisk);
  const uncovered = nodes.find(({ name }) => !devices.some((device) => serves(device, name)));
  if (uncovered !== undefined)
    return `No fence device can fence ${uncovered.name}; a watchdog counts only with a shared disk. Add one with "systole fence-device create".`;

  if (propertiesOf(cib, lastWritten(cib)).fencingEnabled) return undefined;
  return 'Fencing is disabled. Enable it with "systole property set stonith-enabled true".';
}

export function absentVoters({ quorum, view }: ModeFacts): QuorumConfig["nodes"] {
  return quorum.nodes.filter(({ id, votes }) => votes > 0 && !view.members.some((member) => member.id === id));
}

/**
 * The order to write the wanted rules to this node's file, if that is due. The file is rewritten only once the mode is
 * in effect, so that it names its arbiter for as long as the arbiter has a vote.
 */
export function rulesOrder(cib: Element, self: NodeId, file: QuorumRules | undefined): RosterOrder | undefined {
  const { wanted, outdated = [] } = quorumRequestOf(cib) ?? {};
  if (wanted === undefined || file === undefined || !outdated.includes(self)) return undefined;

  const lacksArbiter = wanted.mode === "arbiter" && file.mode !== "arbiter";
  const isDue = wanted.mode === recordedRules(cib)?.mode && !lacksArbiter && !isSameRules(file, wanted);
  return isDue ? { order: "write-quorum", rules: wanted } : undefined;
}
