// Predicts the election of the bundled replicated agents (PostgreSQL, Redis) from their shared record.
//
// Their replicas set the deciding promotion scores only after the primary is gone, so the present scores may be wrong either way. This follows the rules
// for a crash in plugins/agents/shared/replication/rules.ts, which the runtime cannot import; a test compares the two.

import * as Type from "typebox";
import { Check } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { sharedRecord } from "../../model/records/shared-record.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { attributeEdit, transientAttribute } from "../../services/attributes/edits.ts";
import type { Service } from "./services.ts";
import type { NamedNode } from "./survivors.ts";
import type { Finding } from "./types.ts";

const names = Type.Array(Type.String());
const recordSchema = Type.Object({
  primary: Type.String(),
  inSync: names,
  /** The number of `followers` that each acknowledged commit is on; 0 for asynchronous replication. */
  acks: Type.Integer(),
  followers: names,
  rival: Type.Optional(Type.String()),
});
export type ReplicationRecord = Type.Static<typeof recordSchema>;

const replicaNoticeSchema = Type.Object({ role: Type.Literal("replica"), isUnfit: Type.Optional(Type.Literal(false)) });

/** Of the node attribute in which an instance describes its copy. */
export const NOTICE_PREFIX = "replication-";

/** Whether the notice is that of a replica with usable data. A replica of release 5ee2072 publishes none. */
export function holdsData(notice: string | undefined): boolean {
  return notice === undefined || Check(replicaNoticeSchema, tryParseJson(notice));
}

export interface Replicated {
  readonly service: Service;
  readonly record: ReplicationRecord;
  /** The nodes that run a replica with data. */
  readonly replicas: readonly string[];
}

/** The services that have such a record, and a running primary. */
export function replicatedServices(
  cib: Element,
  services: Iterable<Service>,
  nodes: readonly NamedNode[],
): Replicated[] {
  return [...services].flatMap((service) => {
    if (service.promoted.size === 0) return [];
    const record = tryParseJson(sharedRecord(cib, service.id) ?? "");
    if (!Check(recordSchema, record) || !service.promoted.has(record.primary)) return [];
    const hasData = ({ id, name }: NamedNode): boolean => {
      if (!service.running.has(name) || name === record.primary) return false;
      return holdsData(transientAttribute(cib, `${id}`, `${NOTICE_PREFIX}${service.id}`));
    };
    return [{ service, record, replicas: nodes.filter(hasData).map(({ name }) => name) }];
  });
}

export interface Election {
  /** The replicas that may succeed the primary. */
  readonly qualified: readonly string[];
  /** Why there is none. */
  readonly refusal?: Finding;
}

export function elect({ record, replicas }: Pick<Replicated, "record" | "replicas">): Election {
  const { primary, acks, followers, rival } = record;
  const refused = (code: string, text: string): Election => ({ qualified: [], refusal: { code, text } });
  if (replicas.length === 0) return refused("no-replica", "no replica with its data is running");
  if (rival !== undefined) return refused("rival", `${rival} was promoted manually, and may have other writes`);
  const inSync = replicas.filter((node) => record.inSync.includes(node));
  if (acks === 0) {
    return inSync.length > 0 ? { qualified: inSync } : refused("out-of-sync", `no replica is in sync with ${primary}`);
  }
  const absent = followers.filter((node) => !replicas.includes(node));
  const present = followers.filter((node) => replicas.includes(node));
  if (absent.length >= acks || present.length === 0)
    return refused("followers-absent", `acknowledged commits may be only on ${[primary, ...absent].join(", ")}`);
  // The newest follower has every acknowledged commit, even if it is not in sync.
  const likely = present.filter((node) => inSync.includes(node));
  return { qualified: likely.length > 0 ? likely : present };
}

/** Sets the promotion scores that the replicas will have after the election. */
export function scoreEdits(cib: Element, id: string, { qualified }: Election, nodes: readonly NamedNode[]): CibEdit[] {
  return nodes.flatMap(
    (node) =>
      attributeEdit(cib, `${node.id}`, `master-${id}`, qualified.includes(node.name) ? "100" : "-INFINITY") ?? [],
  );
}

/** Whether commits wait forever with so many replicas. */
export function isStalled({ service, record }: Replicated, replicas: number): boolean {
  return replicas < record.acks && service.parameters().get("synchronous") !== "preferred";
}
