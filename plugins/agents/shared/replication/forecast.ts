// Predicts which replicas could be promoted if the running primary crashed now, with the rules of the real election.
//
// The node only reads the result, so there is one copy of the rules. The primary reports it, because only it measures
// the replicas, and because its report ends with its role.

import type { FailoverReport } from "systole/sdk";
import { mayFollow, type Peer } from "./peers.ts";
import type { ReplicationRecord } from "./record.ts";
import { refusalOf } from "./rules.ts";

export function forecastElection(record: ReplicationRecord, peers: readonly Peer[]): FailoverReport {
  const { primary, database, history, floor, acks, inSync, followers } = record;
  const replicas = peers.filter((peer) => mayFollow(peer) && !peer.notice?.isUnfit).map(({ node }) => node);
  // The final positions are not known yet, so make some up: the record's floor, plus 1 for a replica in sync, which
  // will be among the newest. Real offsets would change the report at every monitor.
  const positions = new Map(
    replicas.map((node) => [node, { database, history, offset: floor + Number(inSync.includes(node)) }]),
  );
  const refusals = replicas.map((node) => refusalOf(record, node, positions));

  const qualified = replicas.filter((_, at) => refusals[at] === undefined);
  const conditions = new Map(peers.map(({ node, notice }) => [node, notice?.condition]));
  // An unreachable replica wins if it alone has the last write, because no other replica can fetch that write.
  const unreachable = qualified.find((node) => conditions.get(node) === "unreachable");
  if (unreachable !== undefined)
    return { candidates: [], reason: `clients cannot connect to the replica on ${unreachable}` };

  const candidates = qualified.filter((node) => conditions.get(node) !== "damaged");
  if (candidates.length === 0 && qualified.length > 0)
    return { candidates, reason: `the data on ${qualified.join(", ")} is damaged` };

  // `acks` is the number of replicas that confirm each commit. If there are any, the election also needs the followers,
  // the replicas that may have confirmed the last one.
  if (candidates.length > 0 && acks === 0) return { candidates, isAsynchronous: true };
  if (candidates.length > 0) return { candidates, dependsOn: followers.filter((node) => positions.has(node)) };

  const [refusal] = refusals;
  if (refusal === undefined) return { candidates, cause: "no-replica", reason: "no replica with its data is running" };
  if (refusal.code === "followers-absent") return { candidates, cause: refusal.code, reason: refusal.reason };
  return { candidates, cause: "out-of-sync", reason: `no replica is in sync with ${primary}` };
}
