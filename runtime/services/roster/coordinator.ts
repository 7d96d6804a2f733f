// Decides the next change of the roster, the quorum mode or the key on the coordinator, from a command or from the
// members' files. The roster is the replicated node list (docs/internals/roster.md).

import type { NodeId } from "../../kernel/membership/view.ts";
import { endpointsOf, entryOf, isSameEntry, mergeLists } from "../../model/node-list.ts";
import {
  isUnderWay,
  type KeyChange,
  type KeyState,
  keyStateEdit,
  type Roster,
  rosterEdit,
} from "../../model/records/roster.ts";
import { followRoutes, formatPending, requestAddresses } from "./address-changes.ts";
import type { Decision, NodeFiles, Refusal, RosterCommand } from "./contract.ts";
import { beginKeyChange, dropKeyChange, keyChangeUnderWay, nextPhase } from "./key-changes.ts";
import { followRules, type ModeFacts, requestMode } from "./mode-changes.ts";
import {
  addNode,
  type ClusterFacts,
  firstRoster,
  followFiles,
  hasVotes,
  markDifferingLists,
  removeNode,
} from "./node-changes.ts";
import { replaceNode } from "./replacement.ts";

/** The inputs of a decision. The records are the committed ones. */
export interface DecisionInput {
  readonly roster: Roster | undefined;
  readonly keys: KeyState;
  readonly facts: ClusterFacts;
  readonly files: ReadonlyMap<NodeId, NodeFiles>;
  readonly voting: ModeFacts;
  /** False if the network backend has its own node list. */
  readonly takesPeers: boolean;
  /** A new key has not reached all nodes in time. */
  readonly isKeyOverdue: boolean;
  /** Describes a conflict with the nodes of another era. */
  readonly rivalry?: string | undefined;
  readonly isFencing: (node: string) => boolean;
}

const PHASE_TEXTS: Readonly<Record<KeyChange["phase"], string>> = {
  learn: "begins",
  use: "has reached all nodes",
  forget: "is in effect on all nodes",
  done: "is complete",
  dropped: "is rolled back, and the old key stays",
};

/** The next change that needs no command, if any. */
export function automaticChange(situation: DecisionInput): Decision | undefined {
  const { roster, facts, voting, files } = situation;
  const change = rosterOrKeyChange(situation);
  if (roster !== undefined) return change ?? followRules(voting, roster, files);

  // A new cluster records its nodes and its rules at once.
  const rules = change && followRules(voting, firstRoster(facts), files);
  return change && { ...change, edits: [...change.edits, ...(rules?.edits ?? [])] };
}

/**
 * The first of these changes that is due: the first roster, one that follows the files, the record of differing files,
 * a step of an address change, the next phase of a key change.
 */
function rosterOrKeyChange(situation: DecisionInput): Decision | undefined {
  const { roster, keys, facts, files, isKeyOverdue } = situation;
  if (roster === undefined) {
    const first = firstRoster(facts);
    if (!hasVotes(first.nodes)) return undefined;
    return { edits: [rosterEdit(first)], why: "the cluster records its nodes", isRoutine: true };
  }
  const next = followFiles(roster, facts);
  if (next.version !== roster.version) return { edits: [rosterEdit(next)], why: describeFollowing(roster, next) };

  const marked = next === roster ? markDifferingLists(roster, facts.files) : next;
  if (marked !== roster)
    return { edits: [rosterEdit(marked)], why: "the cluster keeps its own records", isRoutine: true };

  const moved = followRoutes(roster, files);
  if (moved !== roster) return addressDecision(roster, moved);
  const { change } = keys;
  if (!isUnderWay(change)) return undefined;
  const phase = nextPhase(change, roster, files, isKeyOverdue);
  return phase === change.phase ? undefined : keyDecision(keys, { ...keys, change: { ...change, phase } });
}

export function commandedChange(command: RosterCommand, situation: DecisionInput): Decision | Refusal {
  const { roster, keys, facts } = situation;
  if (roster === undefined) return { refused: "The cluster has not recorded its nodes yet. Try again in a moment." };
  if ("invitation" in command && command.command !== "invite" && command.invitation !== keys.invitation)
    return {
      refused: "This token was revoked by a newer invitation or a new key. Make a new one: systole cluster invite.",
    };

  switch (command.command) {
    case "add":
      return add(command, roster, situation);
    case "remove": {
      const refusal = refuseListChange(situation) ?? refuseEndOfPair(command.node, roster, situation);
      const next = refusal ?? removeNode(roster, command.node, facts);
      if ("refused" in next) return next;
      const stays = next.nodes.some(({ name }) => name === command.node);
      const why = `${command.node} ${stays ? "gives up its vote" : "is taken out of the cluster"}`;
      return refuseDuringFence(command.node, situation) ?? rosterDecision(next, why, situation);
    }
    case "address":
      return address(command, roster, situation);
    case "replace": {
      const refusal = isUnderWay(keys.change) ? keyChangeUnderWay(keys.change) : refuseListChange(situation);
      const next = refusal ?? replaceNode(roster, command, facts);
      const what = command.links === undefined ? "waits for a new machine" : "has a new machine";
      if ("refused" in next) return next;
      return refuseDuringFence(command.node, situation) ?? rosterDecision(next, `${command.node} ${what}`, situation);
    }
    case "mode":
      return requestMode(command, situation.voting, situation.files);
    case "invite":
      return {
        edits: [keyStateEdit({ ...keys, invitation: command.invitation })],
        why: "new machines are invited",
        isRoutine: true,
      };
    case "change-key": {
      // A node that only some files list so far has the old key too.
      const proposed = [...facts.files.values()].flat().filter(({ id }) => entryOf(roster.removed, id) === undefined);
      const absent = mergeLists(roster.nodes, proposed)
        .filter(({ id }) => !facts.members.includes(id))
        .map(({ name }) => name);
      const next = beginKeyChange(keys, command, absent, [...situation.files.values()]);
      return "refused" in next ? next : keyDecision(keys, next);
    }
    case "drop-key":
      return keyDecision(keys, dropKeyChange(keys, command.fingerprint));
  }
}

function add(
  command: Extract<RosterCommand, { command: "add" }>,
  roster: Roster,
  situation: DecisionInput,
): Decision | Refusal {
  const { keys, facts } = situation;
  const { name } = command.node;
  // An absent node could not talk to a new one that has only the new key.
  if (isUnderWay(keys.change)) return keyChangeUnderWay(keys.change);

  const present = roster.nodes.find((node) => node.name === name);
  const refusal = present ? undefined : refuseListChange(situation);
  const next = refusal ?? addNode(roster, command, facts);
  if ("refused" in next) return next;

  return rosterDecision(next, `${name} is added to the cluster`, situation);
}

function address(
  command: Extract<RosterCommand, { command: "address" }>,
  roster: Roster,
  situation: DecisionInput,
): Decision | Refusal {
  const next = refuseListChange(situation) ?? requestAddresses(roster, command, situation.files);
  if ("refused" in next) return next;
  if (next === roster) return { edits: [], why: formatPending(roster, situation.files) };
  const changes = command.nodes.map((node) => `${node.name} is to have ${endpointsOf(node).join(" and ")}`);
  return rosterDecision(next, changes.join(", "), situation);
}

function addressDecision(before: Roster, next: Roster): Decision {
  const edits = [rosterEdit(next)];
  const moved = next.nodes.filter((node) => !isSameEntry(node, entryOf(before.nodes, node.id)));
  if (moved.length === 0) return { edits, why: "old addresses are no longer used", isRoutine: true };
  return { edits, why: moved.map((node) => `${node.name} has ${endpointsOf(node).join(" and ")} now`).join(", ") };
}

function refuseListChange({ takesPeers, rivalry }: DecisionInput): Refusal | undefined {
  // The other side would miss the change, lose contact, and then act on its own quorum.
  if (rivalry !== undefined) return { refused: `The nodes cannot be changed during a conflict of eras. ${rivalry}` };
  if (takesPeers) return undefined;
  const how = `Add or remove the node there, then change "nodes" in the configuration files and restart the nodes one after the other`;
  return { refused: `The backend of this cluster has its own list of nodes. ${how}.` };
}

/**
 * Refuses to remove or replace a node that is being fenced. The fence goes on even after its target has left cleanly,
 * and would hit a machine that is no longer in the cluster.
 */
function refuseDuringFence(name: string, { isFencing }: DecisionInput): Refusal | undefined {
  if (!isFencing(name)) return undefined;
  return { refused: `${name} is being fenced. Try again when "systole status" shows that this has ended.` };
}

/**
 * Refuses to remove a running node of a pair in the mode `fence`. The other node keeps quorum when this one stops, so
 * this one need not give up its vote first.
 */
function refuseEndOfPair(name: string, roster: Roster, { voting, facts }: DecisionInput): Refusal | undefined {
  const isOnline = roster.nodes.some((node) => node.name === name && facts.members.includes(node.id));
  if (voting.quorum.mode !== "fence" || roster.nodes.length > 2 || !isOnline) return undefined;
  return { refused: `${name} runs. Run "systole stop" there first.` };
}

function rosterDecision(next: Roster, why: string, situation: DecisionInput): Decision | Refusal {
  if (next === situation.roster) return { edits: [], why };
  if (!hasVotes(next.nodes)) {
    const how = `First give another node a vote: "systole member add NAME --address ADDRESS --votes 1"`;
    return { refused: `No node would have a vote, so the cluster could never have quorum again. ${how}.` };
  }
  return { edits: [rosterEdit(next)], why };
}

function keyDecision(before: KeyState, next: KeyState): Decision {
  if (next === before || next.change === undefined) return { edits: [], why: "the key stays as it is" };
  const { fingerprint, phase } = next.change;
  return { edits: [keyStateEdit(next)], why: `the change to the cluster key ${fingerprint} ${PHASE_TEXTS[phase]}` };
}

function describeFollowing(before: Roster, next: Roster): string {
  const changes = [
    ...next.nodes
      .filter((node) => !isSameEntry(node, entryOf(before.nodes, node.id)))
      .map(({ id, name }) => `${name} is ${entryOf(before.nodes, id) === undefined ? "added" : "changed"}`),
    ...before.nodes.filter(({ id }) => entryOf(next.nodes, id) === undefined).map(({ name }) => `${name} is removed`),
  ];
  return `${changes.join(", ")}, as the configuration files of all members say`;
}
