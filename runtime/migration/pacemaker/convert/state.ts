// Judges the status of the surveyed cluster, and carries over its tickets and transient attributes.

import { someNames } from "../../../advice/forecast/wording.ts";
import { type CarriedState, type CarriedTicket, transientAttributes } from "../../../client/cib/carried-state.ts";
import { findNodeState } from "../../../formats/simulate/status-edit.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { configuredNodes } from "../../../model/cib/sections.ts";
import { ticketPath } from "../../../model/edits/ticket.ts";
import { isManualGrant, leaseEnd } from "../../../model/records/ticket-record.ts";
import { isTrue } from "../../../model/values/text.ts";
import { blocking, difference, type MigrationNote, note } from "../types.ts";

export interface ClusterNode {
  readonly id: string;
  readonly name: string;
}

/** The nodes of the CIB, without remote nodes. */
export function clusterNodes(cib: Element): ClusterNode[] {
  return configuredNodes(cib)
    .filter(({ attributes }) => attributes["type"] !== "remote")
    .map(({ attributes: { id = "", uname = id } }) => ({ id, name: uname }));
}

export function ticketStateEdits(tickets: readonly CarriedTicket[]): CibEdit[] {
  return tickets.map(({ id, attributes }) => ({ edit: "set", path: ticketPath(id), attributes }));
}

/**
 * Blocks the migration unless Pacemaker has quorum and all nodes online. A node that misses the migration would return
 * with Pacemaker, and run services that Systole runs too.
 */
export function membershipFindings(cib: Element, lost: readonly string[] = []): MigrationNote[] {
  const leaving = transientAttributes(cib)
    .filter(({ name, value }) => (name === "shutdown" || name === "terminate") && !/^(0|false|)$/.test(value))
    .map(({ node }) => node);
  const absent = clusterNodes(cib)
    .map(({ name }) => name)
    .filter((name) => !lost.includes(name))
    .filter((name) => findNodeState(cib, name)?.attributes["join"] !== "member" || leaving.includes(name));

  const findings: MigrationNote[] = [];
  if (absent.length > 0) {
    const text = `Not online, or leaving: ${someNames(absent)}. Such a node would return with Pacemaker, and could run services a second time. Start it, or remove it from the cluster.`;
    findings.push(blocking("node-offline", text));
  }
  if (!isTrue(cib.attributes["have-quorum"]))
    findings.push(blocking("no-quorum", "Pacemaker has no quorum. Restore it first."));
  return findings;
}

function ticketFinding({ id, attributes }: CarriedTicket, epochMs: number): MigrationNote {
  if (!isTrue(attributes["granted"])) return note("ticket", `The ticket ${id} stays revoked.`);

  const leaseMs = (leaseEnd(attributes) ?? Number.POSITIVE_INFINITY) * 1_000 - epochMs;
  const isLeased = Number.isFinite(leaseMs) && !isManualGrant(attributes, leaseMs);
  if (isLeased && leaseMs <= 0) {
    const text = `The ticket ${id} is granted, but its lease has ended, so Systole would stop what needs it. Let booth renew it, or run: crm_ticket --ticket ${id} --delete-attr expires`;
    return blocking("ticket-expired", text);
  }
  if (isLeased) {
    const text = `The ticket ${id} stays granted. It now ends with its lease, in ${Math.ceil(leaseMs / 1_000)} s, unless booth renews it. booth cannot do so while neither cluster manager runs.`;
    return difference("ticket-lease", text);
  }
  const standby = isTrue(attributes["standby"]) ? " and in standby" : "";
  return note("ticket", `The ticket ${id} stays granted${standby}. It now survives a restart of all nodes.`);
}

export function stateFindings({ tickets, attributes }: CarriedState, epochMs: number): MigrationNote[] {
  const findings = tickets.map((ticket) => ticketFinding(ticket, epochMs));

  const names = [...new Set(attributes.map(({ name }) => name))];
  if (names.length > 0)
    findings.push(note("attributes", `The transient attributes are carried over: ${names.join(", ")}.`));

  const failures = attributes.flatMap(({ node, name, value }) => {
    const resource = /^fail-count-([^#]+)/.exec(name)?.[1];
    return resource === undefined || value === "0" ? [] : [`${resource} on ${node}`];
  });
  if (failures.length > 0) {
    const text = `Has failed: ${someNames([...new Set(failures)])}. The fail count is carried over, but not the failed operation, so its on-fail no longer applies.`;
    findings.push(difference("failures", text));
  }
  return findings;
}
