// Adopts the successor of a primary that has handed its role over outside the cluster, by Redis's FAILOVER or by
// REPLICAOF. The recorded primary then replicates from the successor, so the successor has all that any copy has.

import { addressOf } from "../shared/replication/parameters.ts";
import { readPeers } from "../shared/replication/peers.ts";
import { adoptionRecord } from "../shared/replication/primary.ts";
import { type ReplicationRecord, updateRecord } from "../shared/replication/record.ts";
import type { Ctx } from "./parameters.ts";
import { currentPosition, isHistoryOf } from "./position.ts";
import type { Reading } from "./server.ts";

/** The node from which the recorded primary replicates, if this server is one of the two. */
async function successorOf(ctx: Ctx, { primary }: ReplicationRecord, reading: Reading): Promise<string | undefined> {
  const { addresses } = ctx.params;
  const { isPrimary, replicas, upstream } = reading;
  if (primary === ctx.node && !isPrimary)
    return (await readPeers(ctx)).find(({ node }) => upstream.startsWith(`${addressOf(addresses, node)} `))?.node;

  const isFollowed = isPrimary && replicas.some(({ address }) => address === addressOf(addresses, primary));
  return isFollowed && primary !== ctx.node ? ctx.node : undefined;
}

/**
 * Records a handover that this server has taken part in. Whichever of the two is monitored first does that. Resolves
 * with whether the record names this server as the primary, in its present history.
 */
export async function recordHandover(ctx: Ctx, reading: Reading): Promise<boolean> {
  const record = await updateRecord(ctx.record, async (last) => {
    if (last === undefined || last.rival !== undefined || !isHistoryOf(reading.former, last.history)) return undefined;
    const successor = await successorOf(ctx, last, reading);
    if (successor === undefined) return undefined;

    // The former primary still knows its old history only if the successor has continued from its last write.
    const { offset } = reading.former;
    const parent = { history: last.history, offset, ...(!reading.isPrimary && { isLossless: true }) };
    return adoptionRecord(last, successor, { ...currentPosition(reading, last), offset }, parent);
  });
  return reading.isPrimary && record?.primary === ctx.node && isHistoryOf(reading, record.history);
}
