// Predicts which replica of a database would succeed its primary. Each agent has its own rules of election, so this
// reads what the primary's agent reports about its own loss (`FailoverReport` of the SDK).
//
// A report is as old as the primary's last monitor, and a replica may have stopped or restarted since. So a candidate
// counts only if its node still runs a replica. It is relied on only while that replica has a positive promotion score,
// because every stop removes the score.

import type { FailoverReport } from "../../../sdk/failover-report.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { baseId } from "../../model/cib/resources.ts";
import { oneLine } from "../../model/one-line.ts";
import { reportAttribute } from "../../model/records/resource-report.ts";
import { sharedRecord } from "../../model/records/shared-record.ts";
import type { Fault } from "../../model/status/readiness-schema.ts";
import { parseScore } from "../../model/values/score.ts";
import { reportedFailover } from "../../protocol/failover-report.ts";
import { attributeEdit, transientAttribute } from "../../services/attributes/edits.ts";
import { vetoesIn } from "../standbys/vetoes.ts";
import type { ServiceChange } from "./changes.ts";
import type { Service } from "./services.ts";
import type { NamedNode } from "./survivors.ts";
import { isOutage, type Remark } from "./types.ts";
import { someNames } from "./wording.ts";

export interface Replicated {
  readonly service: Service;
  readonly primary: string;
  readonly failover: FailoverReport | undefined;
  /** The other nodes that run the service. */
  readonly replicas: readonly string[];
  /** The `replicas` with a positive promotion score. */
  readonly ready: readonly string[];
}

/**
 * The services with one primary whose failover cannot be predicted from promotion scores alone: their agent publishes a
 * report, or elects by a record that its instances share.
 */
export function replicatedServices(
  cib: Element,
  services: Iterable<Service>,
  nodes: readonly NamedNode[],
): Replicated[] {
  return [...services].flatMap((service) => {
    const { id, promoted, running } = service;
    const primary = nodes.find(({ name }) => promoted.has(name));
    if (primary === undefined || promoted.size > 1 || baseId(id) !== id) return [];

    const failover = reportedFailover(transientAttribute(cib, `${primary.id}`, reportAttribute(id)));
    if (failover === undefined && sharedRecord(cib, id) === undefined) return [];

    const others = nodes.filter((node) => node !== primary && running.has(node.name));
    const hasScore = (node: NamedNode): boolean =>
      (parseScore(transientAttribute(cib, `${node.id}`, `master-${id}`) ?? "0") ?? 0) > 0;
    const replicas = others.map(({ name }) => name);
    const ready = others.filter(hasScore).map(({ name }) => name);
    return [{ service, primary: primary.name, failover, replicas, ready }];
  });
}

/** Why no replica would succeed the primary. */
export function refusalOf({ failover, replicas }: Replicated): Remark | undefined {
  if (failover === undefined) return undefined;

  const { candidates, dependsOn = [], cause = "no-candidate", reason = "its agent names no candidate" } = failover;
  if (replicas.length === 0) return { code: "no-replica", text: "no replica is running" };
  if (candidates.length === 0) return { code: cause, text: oneLine(reason) };
  if (!candidates.some((node) => replicas.includes(node)))
    return { code: "no-replica", text: "no replica that could take over is running" };

  const absent = dependsOn.filter((node) => !replicas.includes(node));
  if (absent.length === 0) return undefined;
  return { code: "followers-absent", text: oneLine(`the election needs a replica on ${someNames(absent)}`) };
}

/**
 * The edits that set the promotion scores as they will be after the loss of the primary. Ready candidates keep their
 * scores, which rank them. If none is ready, all candidates get a positive score. Every other node is excluded.
 */
export function scoreEdits(cib: Element, replicated: Replicated, nodes: readonly NamedNode[]): CibEdit[] {
  const { service, failover, ready } = replicated;
  if (failover === undefined) return [];

  const candidates = refusalOf(replicated) === undefined ? failover.candidates : [];
  const kept = candidates.filter((node) => ready.includes(node));
  return nodes.flatMap(({ id, name }) => {
    if (kept.includes(name)) return [];
    const score = kept.length === 0 && candidates.includes(name) ? "100" : "-INFINITY";
    return attributeEdit(cib, `${id}`, `master-${service.id}`, score) ?? [];
  });
}

/** How many of `counted` are replicas after the change. One of the remaining copies is the primary. */
function replicasAfter({ primary }: Replicated, { running }: ServiceChange, counted: readonly string[]): number {
  return running.filter((node) => node === primary || counted.includes(node)).length - 1;
}

/** Whether the change leaves too few replicas to confirm writes. */
export function isStalledBy(replicated: Replicated, change: ServiceChange): boolean {
  const { count = 0, nodes = [] } = replicated.failover?.writeQuorum ?? {};
  if (count === 0 || isOutage(change) || replicated.replicas.length < count) return false;

  // Only the replicas in the write quorum confirm writes. After a promotion all count: a replica that does not follow
  // this primary may follow the next.
  const counted = replicated.replicas.filter((node) => change.kind === "promoted" || nodes.includes(node));
  return replicasAfter(replicated, change, counted) < count;
}

/** What is not verified about a change that is no outage. */
export function replicaDoubts(replicated: Replicated, change: ServiceChange, lost: string): Remark[] {
  const { service, primary, failover, replicas, ready } = replicated;
  if (failover === undefined) {
    const text = `The agent of ${service.id} on ${primary} has not reported which replicas could take over.`;
    return [{ code: "candidates-unknown", text }];
  }

  const { candidates, dependsOn = [], writeQuorum } = failover;
  const unready = new Set<string>();
  // One ready candidate suffices. Without any, the election depends on all candidates.
  if (lost === primary) {
    const needed = candidates.some((node) => ready.includes(node)) ? dependsOn : [...candidates, ...dependsOn];
    for (const node of needed) if (!ready.includes(node)) unready.add(node);
  }

  // If too few ready replicas would be left to confirm writes, the service depends on the unready ones too.
  const confirming = ready.filter((node) => writeQuorum?.nodes.includes(node));
  if (writeQuorum !== undefined && replicasAfter(replicated, change, confirming) < writeQuorum.count)
    for (const node of replicas) if (node !== lost && !confirming.includes(node)) unready.add(node);

  const names = replicas.filter((node) => unready.has(node));
  if (names.length === 0) return [];
  return [
    { code: "replica-unready", text: `${service.id} would depend on ${someNames(names)}, where it is not ready.` },
  ];
}

/**
 * The doubts about promotions that a primary would veto as a switchover. A failover ignores vetoes, but runs into their
 * causes. Every veto counts, because the agent may elect any of its candidates.
 */
export function vetoDoubts(cib: Element, changes: readonly ServiceChange[]): Remark[] {
  const promoted = changes.filter(({ kind }) => kind === "promoted").map(({ service }) => baseId(service.id));
  return vetoesIn(cib)
    .filter(({ resource }) => promoted.includes(resource))
    .map(({ fault: { code, text } }) => ({ code, text }));
}

export function vetoFaults(cib: Element): Fault[] {
  return vetoesIn(cib).flatMap(({ isStanding, fault }) => (isStanding ? fault : []));
}
