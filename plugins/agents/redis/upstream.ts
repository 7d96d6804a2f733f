// Decides when a primary may be followed. Following it replaces the local data, so its promotion must have been
// verified.

import { isAdmitted } from "../shared/replication/follower.ts";
import { type Peer, primaryOf, readPeers } from "../shared/replication/peers.ts";
import { type ReplicationRecord, readRecord } from "../shared/replication/record.ts";
import type { Ctx } from "./parameters.ts";

/**
 * Whether the promotion of this primary is not confirmed yet. The cluster also lists an instance as promoted whose
 * promotion has failed, until it is demoted.
 */
export function isUnverified(record: ReplicationRecord | undefined, { node }: Peer): boolean {
  return record?.primary === node && record.isUnverified === true;
}

/** The primary on another node, if the local data may be replaced from it. */
export async function primaryToCopy(ctx: Ctx): Promise<Peer | undefined> {
  const primary = primaryOf(await readPeers(ctx));
  const record = await readRecord(ctx.record);
  return primary !== undefined && isAdmitted(record, primary) ? primary : undefined;
}
