// Derives the quorum settings from a CIB, and validates new configurations, for the kernel.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { NodeId } from "../kernel/membership/view.ts";
import type { ConfigurationProblem, QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { refuseImpossible, refuseLossy } from "../kernel/quorum/settings-check.ts";
import type { QuorumConfig, QuorumNode, QuorumRules } from "../kernel/quorum/types.ts";
import { evaluateQuorum } from "../kernel/quorum/votes.ts";
import { overCapacity } from "../model/capacity.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import { literalProperty } from "../model/cib/literal-properties.ts";
import { lastWritten, type Moment } from "../model/cib/moment.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { memberEntries, remoteNodes } from "../model/cib/remote-nodes.ts";
import { fenceDevicesOf } from "../model/cib/resources.ts";
import { isUnfenced } from "../model/cib/unfenced-mode.ts";
import { addedRefusedAgent } from "../model/fence-agents.ts";
import { isSameRules, quorumRequestOf, recordedRules, rulesOf } from "../model/records/quorum.ts";
import { isVacant, rosterOf } from "../model/records/roster.ts";
import { excessParameters } from "../model/validate/parameter-count.ts";
import { createConfigurationCheck, problemText } from "../model/validate.ts";
import { nodeName } from "../model/values/wording.ts";
import { watchdogUse } from "../model/watchdog.ts";
import type { WantedVoters } from "./controller/effects.ts";
import { sparedNodes } from "./controller/fencing/spared-nodes.ts";
import { committedArbiter, committedPair, committedVoters, type Votes } from "./controller/voters.ts";
import { refusedVoterChange } from "./roster/voter-check.ts";

/** The cluster property that overrides the recorded expected votes. */
export const EXPECTED_VOTES = "systole-expected-votes";

/** The nodes and rules of a node's configuration file. Updated in place when the node rewrites it. */
export interface VoteSettings extends QuorumRules {
  readonly nodes: readonly QuorumNode[];
  readonly self?: NodeId;
}

/** All inputs of a vote count. `settings`, from the node's file, supply only what the CIB has not recorded yet. */
export function quorumUnder(cib: Element, settings: VoteSettings, moment = lastWritten(cib)): QuorumConfig {
  const expected = given({ expectedVotes: overriddenVotes(cib) });
  const votingRules = given({ arbiter: committedArbiter(cib), pair: committedPair(cib) });
  const nodes = votersUnder(cib, settings);
  const fencing = hasFencing(cib, moment);
  const voters = nodes.filter(({ votes }) => votes > 0);
  const spared = fencing && voters.length === 2 ? { spared: sparedNodes(cib, moment, voters) } : {};
  return {
    ...rulesUnder(cib, settings),
    nodes,
    ...expected,
    fencing,
    ...(isUnfenced(cib) && { unfenced: true }),
    ...votingRules,
    ...spared,
  };
}

/** The value of `EXPECTED_VOTES`, if set. A malformed value can only come from an old store, and is ignored. */
function overriddenVotes(cib: Element): number | undefined {
  const text = expectedVotesText(cib);
  return text !== undefined && /^\d{1,5}$/.test(text) ? Number(text) : undefined;
}

function rulesUnder(cib: Element, settings: VoteSettings): QuorumRules & Pick<QuorumConfig, "loneRules"> {
  const recorded = recordedRules(cib);
  // No rules are recorded yet, so use the file's. After a recovery (`systole-eras` is set), ignore its expected votes,
  // for which the survivors may be too few.
  if (recorded === undefined)
    return rulesOf(
      literalProperty(cib, "systole-eras") === undefined ? settings : { ...settings, expectedVotes: undefined },
    );

  // A lone survivor has no quorum with which to request other rules. So if the operator has set `acceptLoss` in its
  // file, the file's rules apply while the node is alone. A file that the log marks as outdated or differing is no such
  // edit.
  const { self, mode, waitForAll, acceptLoss } = settings;
  const { wanted, outdated = [], differing = [] } = quorumRequestOf(cib) ?? {};
  if (!acceptLoss || self === undefined || [...outdated, ...differing].includes(self)) return recorded;
  if (isSameRules(settings, wanted) && recorded.mode === mode && recorded.acceptLoss) return recorded;
  return { ...recorded, loneRules: { mode, waitForAll, expectedVotes: settings.expectedVotes, acceptLoss } };
}

/**
 * Recounts the votes for display. The count in `quorumState` dates from the formation of the view, and a new or
 * replaced node gets its vote later.
 */
export function recountVotes(quorumState: QuorumState, cib: Element, settings: VoteSettings): QuorumState {
  if (!quorumState.primary) return quorumState;

  // In a primary view, every member has the whole log.
  const whole = {
    promisedPrimary: quorumState.primaryNumber,
    promisedMembers: quorumState.view.members,
    intact: true,
    empty: false,
  };
  const states = quorumState.view.members.map(({ id, incarnation }) => ({
    id,
    incarnation,
    ...whole,
    fenced: [],
    startOverride: false,
  }));

  const { primary, votes, expectedVotes, reason } = evaluateQuorum(
    quorumUnder(cib, settings),
    quorumState.view,
    states,
  );
  return primary && (expectedVotes !== quorumState.expectedVotes || votes !== quorumState.votes)
    ? { ...quorumState, votes, expectedVotes, reason }
    : quorumState;
}

/** The voters according to this node's configuration. */
export function wantedVoters(settings: VoteSettings, arbiter?: WantedVoters["arbiter"]): WantedVoters {
  return {
    // Getters, because the file may change.
    get votes() {
      return wantedVotes(settings);
    },
    expectedVotes: (cib) => overriddenVotes(cib) ?? rulesUnder(cib, settings).expectedVotes,
    get mode() {
      return settings.mode;
    },
    get arbiter() {
      return settings.mode === "arbiter" ? arbiter : undefined;
    },
  };
}

function wantedVotes(settings: VoteSettings): Votes {
  return new Map(settings.nodes.map(({ id, votes }) => [id, votes]));
}

/** The nodes with their committed votes, or the configured ones if the CIB has none. */
function votersUnder(cib: Element, settings: VoteSettings): readonly QuorumNode[] {
  const committed = committedVoters(cib);
  const { nodes } = settings;
  if (committed === undefined) return nodes;
  const roster = rosterOf(cib);
  const known = [...(roster?.nodes ?? []), ...(roster?.removed ?? [])];
  const others = [...committed.keys()].filter((id) => !nodes.some((node) => node.id === id));
  const all: Omit<QuorumNode, "votes">[] = [...nodes, ...others.map((id) => ({ id, name: nodeName(known, id) }))].sort(
    (a, b) => a.id - b.id,
  );
  const removed = new Set(roster?.removed.map(({ id }) => id));
  return all.map((node) => ({
    ...node,
    votes: committed.get(node.id) ?? 0,
    ...(removed.has(node.id) && { isRemoved: true }),
    ...(roster !== undefined && isVacant(roster, node.id) && { isVacant: true }),
  }));
}

function impossibleVotes(cib: Element, settings: VoteSettings): string | undefined {
  const wanted = expectedVotesText(cib);
  if (wanted === undefined) return undefined;
  if (overriddenVotes(cib) === undefined) return `${EXPECTED_VOTES} is "${wanted}". Use a whole number of at least 1.`;
  return refuseImpossible(quorumUnder(cib, settings));
}

export function expectedVotesText(cib: Element): string | undefined {
  return literalProperty(cib, EXPECTED_VOTES);
}

function hasFencing(cib: Element, moment: Moment): boolean {
  if (!propertiesOf(cib, moment).fencingEnabled) return false;
  return watchdogUse(cib, moment) !== undefined || fenceDevicesOf(configurationAt(cib, moment)).length > 0;
}

/** The remote and guest nodes that have the name or the id of a member. */
function nameCollisions(cib: Element, { nodes }: VoteSettings): string[] {
  const names = [...remoteNodes(cib).keys()];
  if (names.length === 0) return [];

  const listed = memberEntries(cib).flatMap(({ attributes: { id = "", uname = "" } }) => [id, uname]);
  const configured = nodes.flatMap(({ id, name }) => [`${id}`, name]);
  const taken = new Set([...listed, ...configured].map((name) => name.toLowerCase()));
  return names.filter((name) => taken.has(name.toLowerCase()));
}

function addedNameCollision(next: Element, previous: Element, settings: VoteSettings): string | undefined {
  const added = nameCollisions(next, settings).find((name) => !nameCollisions(previous, settings).includes(name));
  return added && `${added} would be both a member and a remote or guest node. Choose another name.`;
}

/** Creates the validator for replacing `previous` by `next`. */
export function createValidator(
  settings: VoteSettings,
  now?: () => Moment,
): (next: Element, previous: Element) => ConfigurationProblem[] {
  const check = createConfigurationCheck();
  return (next, previous) => problemsOf(next, previous, settings, check, now?.());
}

function problemsOf(
  next: Element,
  previous: Element,
  settings: VoteSettings,
  check: ReturnType<typeof createConfigurationCheck>,
  moment: Moment | undefined,
): ConfigurationProblem[] {
  const configuration = childNamed(next, "configuration");
  if (configuration === undefined)
    return [{ code: "empty", text: "There is no <configuration> in it. Give a whole CIB." }];

  const tooMany = overCapacity(next, previous, settings.nodes.length);
  if (tooMany !== undefined) return [{ code: "too-large", text: tooMany }];

  const problems = check(configuration, childNamed(previous, "configuration")).map((problem) => ({
    code: problem.code,
    text: problemText(problem),
  }));

  const excess = excessParameters(next, previous);
  if (excess !== undefined) return [...problems, { code: "too-large", text: excess }];
  const agent = addedRefusedAgent(next, previous);
  if (agent !== undefined) return [...problems, { code: "invalid-value", text: agent }];
  const collision = addedNameCollision(next, previous, settings);
  if (collision !== undefined) return [...problems, { code: "invalid-value", text: collision }];

  // Skip the checks of the quorum rules if this change records new ones: they were checked when they were
  // requested. Also, a file may ask for the mode `fence` before there is a device.
  const recordsNewRules = JSON.stringify(recordedRules(next)) !== JSON.stringify(recordedRules(previous));
  const impossible = recordsNewRules ? undefined : impossibleVotes(next, settings);
  if (impossible !== undefined) return [...problems, { code: "invalid-option", text: impossible }];
  const voters = (recordedRules(previous) ?? settings).acceptLoss
    ? undefined
    : refusedVoterChange(next, previous, wantedVotes(settings));
  if (voters !== undefined) return [...problems, { code: "config-voters", text: voters }];

  const lossy = recordsNewRules ? undefined : refuseLossy(quorumUnder(next, settings, moment));
  // Refuse settings that can lose changes only if this change introduces them. The end of the unfenced mode does not
  // count as that: services/unfenced.ts decides whether the mode may end.
  const unfenced = isUnfenced(previous) && isUnfenced(next);
  const wasLossy = refuseLossy({ ...quorumUnder(previous, settings, moment), unfenced }) !== undefined;
  return lossy === undefined || wasLossy ? problems : [...problems, { code: "config-lossy", text: lossy }];
}
