// Adds and removes nodes, as pure functions from one roster (the replicated node list) to the next. See
// docs/internals/roster.md.
//
// A command changes the roster at once, and marks the entry as outdated in every node's configuration file until the
// node has rewritten it. Edited files change the roster only when all members agree on an entry, and none has it
// marked. So an old file is never mistaken for an edit.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { configuredNodes } from "../../model/cib/sections.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import {
  caseTwinOf,
  collide,
  entryOf,
  isSameEntry,
  isSameList,
  MAX_NODES,
  mergeLists,
  type NodeEntry,
  type NodeList,
  votesOf,
} from "../../model/node-list.ts";
import { linksIn, outdatedEntries, type Roster } from "../../model/records/roster.ts";
import { sameText } from "../../model/values/text.ts";
import { committedVoters, hasMajority, votesIn } from "../controller/voters.ts";
import { keptServicesOf, mayRunAnything } from "../footprint.ts";
import { isUnstarted } from "./admission.ts";
import type { Refusal, RosterCommand } from "./contract.ts";

/** Older removals are remembered by `lastId` alone. */
const MAX_REMOVED = 64;

export interface ClusterFacts {
  /** Including uncommitted status. */
  readonly cib: Element;
  readonly members: readonly NodeId[];
  /** The list in each member's file. */
  readonly files: ReadonlyMap<NodeId, NodeList>;
  readonly expectedVotes: number | undefined;
}

/** The first roster: the nodes that all files list, and those that the CIB knows and any file lists. */
export function firstRoster({ cib, files }: ClusterFacts): Roster {
  const lists = [...files.values()];
  const counts = (node: NodeEntry) => isListed(cib, node) || lists.every((list) => entryOf(list, node.id));
  const nodes = mergeLists(...lists.map((list) => list.filter(counts)));
  const known = [...configuredNodes(cib).map(({ attributes }) => Number(attributes["id"])), ...voterIds(cib)];
  const lastId = Math.max(...[...nodes.map(({ id }) => id), ...known].filter(isNodeId));
  return { version: 1, nodes, lastId, removed: [], unstarted: [], outdated: [] };
}

/** Adding an existing node changes nothing, in particular not whether it counts as down. */
export function addNode(
  roster: Roster,
  { node }: Extract<RosterCommand, { command: "add" }>,
  facts: ClusterFacts,
): Roster | Refusal {
  const present = roster.nodes.find(({ name }) => name === node.name);
  const added: NodeEntry = { ...present, ...node, id: node.id ?? present?.id ?? idFor(roster, node.name, facts.cib) };
  if (present !== undefined) {
    if (isSameEntry(present, added)) return roster;
    if (!isSameEntry(present, { ...added, votes: votesOf(present) }))
      return { refused: `There is a node ${node.name} already, with another id or address.` };
    return commanded(withNodes(roster, mergeLists([added], roster.nodes), facts.cib), added.id);
  }

  const moved = roster.nodes.map((entry) => ({
    ...entry,
    links: linksIn(roster.pendingLinks, entry.id) ?? entry.links,
  }));
  const other = [...roster.nodes, ...moved].find((entry) => collide(entry, added));
  if (other !== undefined) return { refused: `${other.name} has the same id or address as ${node.name}.` };

  const remote = [...remoteNodes(facts.cib).values()].find(({ name }) => sameText(name, node.name));
  if (remote !== undefined)
    return { refused: `There is a ${remote.kind} node ${remote.name} already. Give the member another name.` };
  const twin = caseTwinOf([...roster.nodes, ...listedNames(facts.cib)], added);
  if (twin !== undefined)
    return { refused: `There is a node ${twin.name} already, and names must differ in more than case.` };

  if (isRetired(roster, added))
    return { refused: `The id ${added.id} belonged to another node. Ids are never reused.` };
  if (roster.nodes.length >= MAX_NODES) return { refused: `A cluster has at most ${MAX_NODES} nodes.` };
  if (!isNodeId(added.id)) return { refused: "The highest id is taken. Name a free one." };

  const next = commanded(withNodes(roster, mergeLists(roster.nodes, [added]), facts.cib), added.id);
  // A node that is added again may return with its old file, from which its removal has taken its vote. Mark that entry
  // as outdated.
  const hadOtherVotes = votesOf(entryOf(roster.removed, added.id) ?? added) !== votesOf(added);
  if (!hadOtherVotes || outdatedEntries(next, added.id).length > 0) return next;
  return { ...next, outdated: [...next.outdated, { node: added.id, entries: [added.id] }] };
}

/** Removes a node that is known to be down. A running node that the others need for quorum loses its vote instead. */
export function removeNode(roster: Roster, name: string, facts: ClusterFacts): Roster | Refusal {
  const { cib, members } = facts;
  const node = roster.nodes.find((entry) => entry.name === name);
  if (node === undefined) return roster;
  if (members.includes(node.id)) {
    if (!isNeeded(node.id, roster, facts)) return { refused: `${name} runs. Run "systole stop" there first.` };
    if (votesOf(node) === 0) return roster;
    return commanded(withNodes(roster, mergeLists([{ ...node, votes: 0 }], roster.nodes), cib), node.id);
  }
  // A new node has no state if the CIB has refused its name.
  const isUnused = isUnstarted(cib, roster, node.id) && nodeState(cib, `${node.id}`) === undefined;
  const obstacle = isUnused ? undefined : whyNotDown(cib, node);
  if (obstacle !== undefined) return { refused: obstacle };
  const nodes = roster.nodes.filter((entry) => entry !== node);
  return commanded(withNodes(roster, nodes, cib), node.id);
}

/**
 * Reconciles the roster with the files and the view. Returns the same object if nothing changes.
 *
 * Bookkeeping comes first, as a change of its own: an entry stops being outdated once the file has it right, and a
 * member leaves the lists `unstarted` and `missedEra`. Only if none of that is due does the roster adopt the edits on
 * which all files agree.
 */
export function followFiles(roster: Roster, facts: ClusterFacts): Roster {
  const outdated = roster.outdated.flatMap((marks) => {
    const file = facts.files.get(marks.node);
    if (file === undefined) return [marks];
    const entries = marks.entries.filter((id) => !isSameEntry(entryOf(file, id), entryOf(roster.nodes, id)));
    return entries.length === marks.entries.length ? [marks] : entries.length === 0 ? [] : [{ ...marks, entries }];
  });

  const isAbsent = (id: NodeId) => !facts.members.includes(id);
  const { unstarted, missedEra } = roster;
  if (![...unstarted, ...(missedEra ?? [])].every(isAbsent) || !isSameItems(outdated, roster.outdated))
    return {
      ...roster,
      outdated,
      unstarted: unstarted.filter(isAbsent),
      ...given({ missedEra: missedEra?.filter(isAbsent) }),
    };

  const nodes = agreedNodes(roster, facts);
  if (isSameList(nodes, roster.nodes) || !hasVotes(nodes) || isAgreedByAbsence(roster, nodes, facts)) return roster;
  return withNodes(roster, nodes, facts.cib);
}

/**
 * True if the files agree on a new node or on other votes only because a node that disagrees has gone offline. A node
 * that the files remove does not count.
 */
function isAgreedByAbsence(
  { nodes, differingLists = [] }: Roster,
  agreed: NodeList,
  { members }: ClusterFacts,
): boolean {
  const hasDiffered = (id: NodeId) => differingLists.includes(id);
  const isListedAlike = (node: NodeEntry) =>
    nodes.some((listed) => listed.id === node.id && votesOf(listed) === votesOf(node));
  const hasDissenter = nodes.some(({ id }) => !hasDiffered(id) && entryOf(agreed, id) !== undefined);
  return members.every(hasDiffered) && hasDissenter && !agreed.every(isListedAlike);
}

/**
 * Records the nodes whose files list other nodes or votes than the roster. Addresses are not compared, because a node
 * uses those of all sources. Returns the same object if nothing changes.
 */
export function markDifferingLists(roster: Roster, files: ClusterFacts["files"]): Roster {
  const { nodes, differingLists: before = [] } = roster;
  const differs = (id: NodeId) => {
    const file = files.get(id);
    if (file === undefined) return before.includes(id);

    const outdated = outdatedEntries(roster, id);
    const summary = (list: NodeList) =>
      list.flatMap((node) => (outdated.includes(node.id) ? [] : `${node.id}:${votesOf(node)}`)).sort();
    return !isSameItems(summary(file), summary(nodes));
  };

  const differingLists = nodes.map(({ id }) => id).filter(differs);
  return isSameItems(differingLists, before) ? roster : { ...roster, differingLists };
}

/** A list without votes could never have quorum, and no node would start with it in its file. */
export function hasVotes(nodes: NodeList): boolean {
  return nodes.some((node) => votesOf(node) > 0);
}

/** True if this id belongs to a removed node with another name. */
export function isRetired({ removed }: Roster, { id, name }: Pick<NodeEntry, "id" | "name">): boolean {
  return removed.some((entry) => entry.id === id && entry.name !== name);
}

/**
 * The roster's nodes, with the changes on which the files of all members agree. An entry keeps its present form if a
 * member's file is outdated for it, or if its new name differs from another only in case.
 */
function agreedNodes(roster: Roster, { cib, members, files }: ClusterFacts): NodeList {
  const [first = [], ...others] = files.values();
  const outdated = new Set(members.flatMap((id) => outdatedEntries(roster, id)));
  const named = [...roster.nodes, ...first, ...listedNames(cib)];
  const newTwins = first.filter(
    (node) => entryOf(roster.nodes, node.id)?.name !== node.name && caseTwinOf(named, node),
  );
  const isAgreed = (id: NodeId) =>
    !outdated.has(id) &&
    entryOf(newTwins, id) === undefined &&
    others.every((list) => isSameEntry(entryOf(list, id), entryOf(first, id)));
  const agreed = first.filter((node) => isAgreed(node.id) && !isRetired(roster, node));
  // A node that no file lists stays until it is known to be down.
  const kept = roster.nodes.filter(
    (node) => !isAgreed(node.id) || members.includes(node.id) || whyNotDown(cib, node) !== undefined,
  );
  // An agreed entry replaces a colliding one, such as the same name under a new id: it is the same machine.
  return mergeLists(agreed, kept);
}

function withNodes(roster: Roster, nodes: NodeList, cib: Element): Roster {
  const has = (id: NodeId) => entryOf(nodes, id) !== undefined;
  const stays = ({ node }: { readonly node: NodeId }) => has(node);
  const added = nodes.filter((node) => entryOf(roster.nodes, node.id) === undefined);
  // A renumbered node is not removed.
  const gone = roster.nodes.filter(({ id, name }) => !has(id) && !nodes.some((node) => node.name === name));
  const unused = added.filter((node) => runsNothing(roster, node, cib)).map(({ id }) => id);
  return {
    ...roster,
    version: roster.version + 1,
    nodes,
    lastId: Math.max(roster.lastId, ...nodes.map(({ id }) => id)),
    removed: [...roster.removed.filter(({ id }) => !has(id)), ...gone].slice(-MAX_REMOVED),
    unstarted: [...roster.unstarted.filter(has), ...unused],
    outdated: roster.outdated.filter(stays),
    ...given({
      missedEra: roster.missedEra?.filter(has),
      pendingLinks: roster.pendingLinks?.filter(stays),
      formerLinks: roster.formerLinks?.filter(stays),
      replaced: roster.replaced?.filter(stays),
    }),
  };
}

/**
 * Records that a command has changed an entry: marks it as outdated in all files. The entry's own node is left out if
 * it has not started yet, because it gets a fresh file.
 */
export function commanded(roster: Roster, entry: NodeId): Roster {
  const outdated = roster.nodes
    .filter(({ id }) => id !== entry || !roster.unstarted.includes(id))
    .map(({ id }) => {
      const entries = outdatedEntries(roster, id).filter((other) => other !== entry);
      return { node: id, entries: [...entries, entry] };
    });
  return { ...roster, outdated };
}

/** True if an added node is new to the cluster, or was down when it was removed. */
function runsNothing(roster: Roster, node: NodeEntry, cib: Element): boolean {
  if (roster.nodes.some((entry) => collide(entry, node))) return false;
  if (nodeState(cib, `${node.id}`) !== undefined) return whyNotDown(cib, node) === undefined;
  return entryOf(roster.removed, node.id) !== undefined || !(isListed(cib, node) || voterIds(cib).includes(node.id));
}

export function whyNotDown(cib: Element, { id, name }: NodeEntry): string | undefined {
  if (mayRunAnything(cib, `${id}`)) {
    const what = nodeState(cib, `${id}`) === undefined ? "has not been seen since the cluster started" : "is lost";
    const how = `Run "systole fence ${name}", or make sure that it is off and run "systole fence confirm ${name}"`;
    return `${name} ${what}, and services may still run there. ${how}.`;
  }
  const left = keptServicesOf(cib, `${id}`);
  if (left.length === 0) return undefined;
  const how = `Start ${name}, end any maintenance, and stop it without --keep-services. If it cannot come back, run "systole fence ${name}"`;
  return `${name} has stopped, but ${left.join(", ")} may still run there. ${how}.`;
}

/** True if the other members would lose quorum without this node. */
function isNeeded(id: NodeId, roster: Roster, { cib, members, expectedVotes }: ClusterFacts): boolean {
  const votes = committedVoters(cib) ?? votesIn(roster);
  const others = members.filter((each) => each !== id);
  return (votes.get(id) ?? 0) > 0 && !hasMajority(votes, others, expectedVotes);
}

/** The name's previous id, or one that was never used. */
function idFor(roster: Roster, name: string, cib: Element): NodeId {
  const before = roster.removed.findLast((entry) => entry.name === name)?.id;
  if (before !== undefined) return before;
  const listed = listedNames(cib);
  const own = listed.find((entry) => entry.name === name)?.id;
  const isFree = (id: NodeId) => entryOf([...roster.nodes, ...roster.removed], id) === undefined;
  if (own !== undefined && isNodeId(own) && isFree(own)) return own;
  return Math.max(roster.lastId, ...voterIds(cib), ...listed.map(({ id }) => id).filter(isNodeId)) + 1;
}

function listedNames(cib: Element): Pick<NodeEntry, "id" | "name">[] {
  return configuredNodes(cib).map(({ attributes }) => ({
    id: Number(attributes["id"]),
    name: attributes["uname"] ?? "",
  }));
}

function isListed(cib: Element, { id, name }: NodeEntry): boolean {
  return configuredNodes(cib).some(({ attributes }) => attributes["id"] === `${id}` || attributes["uname"] === name);
}

function voterIds(cib: Element): NodeId[] {
  return [...(committedVoters(cib)?.keys() ?? [])];
}

function isNodeId(id: number): boolean {
  return Number.isInteger(id) && id >= 1 && id < 2 ** 31;
}

function isSameItems<Item>(a: readonly Item[], b: readonly Item[]): boolean {
  return a.length === b.length && a.every((item, index) => item === b[index]);
}
