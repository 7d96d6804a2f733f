// Applies the roster (the replicated node list, docs/internals/roster.md) to the controller: which nodes it manages,
// and the CIB entries of added and removed ones.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configuredNode, NODES } from "../../model/cib/sections.ts";
import { nodeState, nodeStatePath } from "../../model/cib/status-section.ts";
import { entryOf } from "../../model/node-list.ts";
import { isVacant, type Roster, rosterOf } from "../../model/records/roster.ts";
import { type ConfiguredNode, downEdits, isDown, missingNodes } from "../controller/status/node-states.ts";
import { committedVoters } from "../controller/voters.ts";

/** The nodes whose states follow the view. A new node stays down until it reports a state or its start is committed. */
export function admittedNodes(cib: Element, nodes: readonly ConfiguredNode[]): readonly ConfiguredNode[] {
  const roster = rosterOf(cib);
  if (roster === undefined) return nodes;

  const hasAppeared = (id: NodeId) => {
    const state = nodeState(cib, `${id}`);
    return state !== undefined && !isDown(state);
  };
  return nodes.filter(
    ({ id }) => entryOf(roster.nodes, id) !== undefined && (!isUnstarted(cib, roster, id) || hasAppeared(id)),
  );
}

/** Reconciles <nodes> and the node states with the roster. Nothing is planned for a removed node, not even a fence. */
export function admissionEdits(cib: Element, nodes: readonly ConfiguredNode[]): CibEdit[] {
  const roster = rosterOf(cib);
  if (roster === undefined) return missingNodes(cib, nodes);
  const unstarted = roster.nodes.filter(
    ({ id }) => isUnstarted(cib, roster, id) && nodeState(cib, `${id}`) === undefined,
  );
  return [
    ...roster.removed.flatMap((node) => removalEdits(cib, node)),
    ...missingNodes(cib, roster.nodes),
    ...unstarted.flatMap((node) => downEdits(cib, node)),
  ];
}

/**
 * True if the node has not been a member since it was added, or since its machine was replaced.
 *
 * The mark `unstarted` alone does not prove that: in a store of an earlier release, a node that has been a member can
 * have the mark together with a vote. That test does not work for a replaced node, which keeps its vote.
 */
export function isUnstarted(cib: Element, roster: Roster, id: NodeId): boolean {
  return isVacant(roster, id) || (roster.unstarted.includes(id) && committedVoters(cib)?.has(id) !== true);
}

/** Deletes what the CIB has of a removed node. A restored configuration may bring its <node> back at any time. */
function removalEdits(cib: Element, { id }: ConfiguredNode): CibEdit[] {
  const edits: CibEdit[] = [];
  if (configuredNode(cib, `${id}`) !== undefined)
    edits.push({ edit: "delete", path: [...NODES, { name: "node", id: `${id}` }] });
  if (nodeState(cib, `${id}`) !== undefined) edits.push({ edit: "delete", path: nodeStatePath(`${id}`) });
  return edits;
}
