// Writes the beginning of an era into the configuration. An era is a period in the history of the configuration, which
// begins with a restore or with a recovery from a lost majority. The founders are the members of its first view. This
// is the only change that may remove several votes at once. See runtime/kernel/quorum/eras.md.

import { assert } from "../../kernel/assert.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { EraRecords, Founding } from "../../kernel/cib/founding.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { CibEdit, QuorumState } from "../../kernel/messages.ts";
import { eraId } from "../../kernel/quorum/era.ts";
import { CRM_CONFIG, configSection, RECORD_SET } from "../../model/cib/sections.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { entryOf, mergeLists, type NodeList } from "../../model/node-list.ts";
import { erasEdit, erasOf } from "../../model/records/eras.ts";
import { withoutExpectedVotes } from "../../model/records/quorum.ts";
import { type Roster, rosterEdit, rosterOf } from "../../model/records/roster.ts";
import { clusterRecordEdit } from "../../model/records/safety-state.ts";
import { sharedRecordRemovals } from "../../model/records/shared-record.ts";
import { ARBITER, committedVoters, formatVoters, hasMajority, VOTERS } from "../controller/voters.ts";
import { mayRunAnything } from "../footprint.ts";
import { commanded } from "./node-changes.ts";

/** The properties that were set for the former voters. */
const VOTING_RULES = [ARBITER, "systole-pair", "systole-expected-votes"];

/** How the kernel reads and founds eras. `knownNodes` has an entry for every node that this node talks to. */
export function eraRecords(knownNodes: () => NodeList): EraRecords {
  return {
    read: erasOf,
    found(document, founding) {
      const founders = knownNodes().filter(({ id }) => founding.members.includes(id));
      const edited = applyEdits(document, [
        ...foundingEdits(document, founding),
        ...founderEdits(document, founders),
        // Delete the agents' shared records, which the lost nodes may have changed. The agents then go by their data,
        // as after a restore.
        ...(founding.isRecovery ? sharedRecordRemovals(document) : []),
      ]);
      assert(edited.ok, "the records of an era do not fit the configuration");
      return edited.cib;
    },
  };
}

function founderEdits(cib: Element, founders: NodeList): CibEdit[] {
  const roster = rosterOf(cib);
  if (roster === undefined) return [];

  const missedEra = roster.nodes.map(({ id }) => id).filter((id) => entryOf(founders, id) === undefined);
  return [rosterEdit({ ...withFounders(roster, founders), missedEra })];
}

/**
 * Adds the founders that the roster lacks, because the winning log may be older than their addition. Such a member may
 * run services, so it is not marked `unstarted`.
 */
function withFounders(roster: Roster, founders: NodeList): Roster {
  const nodes = mergeLists(
    roster.nodes,
    founders.filter(({ id }) => entryOf(roster.removed, id) === undefined),
  );
  const added = nodes.map(({ id }) => id).filter((id) => entryOf(roster.nodes, id) === undefined);
  if (added.length === 0) return roster;

  const grown = { ...roster, version: roster.version + 1, nodes, lastId: Math.max(roster.lastId, ...added) };
  return added.reduce<Roster>(commanded, grown);
}

/**
 * Begins an era in which only the surviving half has votes, once the operator has removed a node of the other half and
 * all of that half are down. A half that has won a tie has no majority, so it cannot change the voters step by step.
 */
export function survivingHalfEdits(cib: Element, { view, primaryNumber }: QuorumState): CibEdit[] {
  const voters = committedVoters(cib);
  const survivors = view.members.map(({ id }) => id);
  if (voters === undefined || hasMajority(voters, survivors)) return [];

  const absent = [...voters.keys()].filter((id) => !survivors.includes(id));
  const isRemoved = (id: NodeId) => entryOf(rosterOf(cib)?.removed ?? [], id) !== undefined;
  const isOff = (id: NodeId) => (nodeState(cib, `${id}`) === undefined ? isRemoved(id) : !mayRunAnything(cib, `${id}`));
  if (!absent.some(isRemoved) || !absent.every(isOff)) return [];

  // This view may have founded the present era, too.
  const id = `${eraId({ promisedPrimary: primaryNumber, promisedMembers: view.members })}.1`;
  return foundingEdits(cib, { eras: [...erasOf(cib), id], survivors, isRegistered: false });
}

/**
 * Records the eras. If `survivors` are given, only they keep their votes, or get one each if none of them had any; the
 * settings made for the former voters are then deleted. Otherwise the voters stay, and the arbiter keeps its vote only
 * if `isRegistered`.
 */
function foundingEdits(cib: Element, { eras, survivors, isRegistered }: Omit<Founding, "members">): CibEdit[] {
  if (survivors === undefined) return [erasEdit(cib, eras), ...deletions(cib, isRegistered ? [] : [ARBITER])];

  const kept = [...(committedVoters(cib) ?? [])].filter(([id, votes]) => votes > 0 && survivors.includes(id));
  const voters = formatVoters(new Map(kept.length > 0 ? kept : survivors.map((id) => [id, 1])));
  const votersEdit = clusterRecordEdit(cib, VOTERS, voters, `${RECORD_SET}-voters`);
  return [erasEdit(cib, eras), votersEdit, ...deletions(cib, VOTING_RULES), ...withoutExpectedVotes(cib)];
}

function deletions(cib: Element, properties: readonly string[]): CibEdit[] {
  return (configSection(cib, "crm_config")?.children ?? []).flatMap((set) =>
    set.children
      .filter(({ attributes }) => properties.includes(attributes["name"] ?? ""))
      .map((pair): CibEdit => ({ edit: "delete", path: [...CRM_CONFIG, stepOf(set), stepOf(pair)] })),
  );
}
