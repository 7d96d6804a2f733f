// Tracks a replica's last contact with the primary. The list of replicas in sync, in the cluster's record, is only as
// fresh as the primary's last monitor, and none runs in maintenance. So a replica removes itself from that list if the
// primary may have written unmonitored for longer than `maxLag` since their last contact.

import { matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import type { Instance, Peer } from "./peers.ts";
import { resetWait } from "./precedence.ts";
import { readRecord, updateRecord } from "./record.ts";

const Contact = Type.Object({
  term: Type.Integer(),
  /** When the primary's last message arrived. */
  heardMs: Type.Number(),
  /** The primary's node was in maintenance, as after `stop --keep-services`, or its agent could not query it. */
  isInMaintenance: Type.Boolean(),
  /**
   * When this replica's next monitor is due. If that passes, monitors were suspended, so probably the primary's too.
   */
  dueMs: Type.Optional(Type.Number()),
});
type Contact = Static<typeof Contact>;

const CONTACT = "contact";
const RECHECK_MS = 1_000;
/** Assumed time since a node was lost, if the cluster does not report it, as under Pacemaker. */
const FENCE_ALLOWANCE_MS = 120_000;

async function readContact({ state }: Instance): Promise<Contact | undefined> {
  const value = parseJson(await state.get(CONTACT));
  return matchesSchema(Contact, value) ? value : undefined;
}

/**
 * Takes this replica out of the record's `inSync`, so that it is not promoted, if the primary was unmonitored and lived
 * on for more than `maxLag` after their last contact. Silence alone is no reason: a crashed primary is silent too, and
 * leaving then would block the failover. With synchronous replication (`acks` above 0), elections do not use that list.
 */
async function leaveSyncIfSilent(ctx: Instance, { term, heardMs, isInMaintenance, dueMs }: Contact): Promise<void> {
  const nowMs = Date.now();
  const isRecentAt = (atMs: number): boolean => Math.abs(atMs - heardMs) <= ctx.params.maxLag;
  if (isRecentAt(nowMs)) return;

  // Compare with the time at which the primary was lost. A failover cancels this replica's monitor before the fence,
  // however long that takes, so a late monitor alone proves nothing.
  const primary = (await readRecord(ctx.record))?.primary;
  const node = (await ctx.cluster.nodes()).find(({ name }) => name === primary);
  const lostAtMs = node?.lostAtMs ?? (node?.online === false ? nowMs - FENCE_ALLOWANCE_MS : nowMs);
  const isUnmonitored = isInMaintenance || lostAtMs > (dueMs ?? Number.POSITIVE_INFINITY);
  // The time that the fence of a lost primary takes is no lag.
  if (!isUnmonitored || isRecentAt(node?.lostAtMs ?? nowMs)) return;

  await updateRecord(ctx.record, (record) => {
    if (record?.term !== term || record.acks > 0 || !record.inSync.includes(ctx.node)) return undefined;
    const outOfSync = [...(record.outOfSync ?? []), { node: ctx.node, sinceMs: heardMs, offset: record.floor }];
    return { ...record, inSync: record.inSync.filter((node) => node !== ctx.node), outOfSync };
  });
}

/**
 * Called by each monitor of a follower. `silenceMs`: time since the primary's last message; undefined unless it
 * streams.
 */
export async function recordContact(ctx: Instance, primary: Peer, silenceMs: number | undefined): Promise<void> {
  const term = (await readRecord(ctx.record))?.term;
  if (term === undefined) return;

  const nowMs = Date.now();
  const stored = await readContact(ctx);
  const last = stored?.term === term ? stored : { term, heardMs: nowMs, isInMaintenance: false };
  const heardMs = silenceMs === undefined ? last.heardMs : nowMs - silenceMs;
  const isInMaintenance =
    primary.notice?.isUnmonitored === true ||
    (await ctx.cluster.nodes()).some((node) => node.name === primary.node && node.maintenance);

  await leaveSyncIfSilent(ctx, { ...last, heardMs, isInMaintenance: isInMaintenance || last.isInMaintenance });

  const dueMs = nowMs + Math.max(ctx.params.maxLag, 2 * (await ctx.schedule.intervalMs()));
  // While all is well only the times change, and earlier ones never keep a replica in sync for longer.
  const lazy = silenceMs !== undefined && !isInMaintenance && stored?.term === term && !stored.isInMaintenance;
  await ctx.state.set(CONTACT, JSON.stringify({ term, heardMs, isInMaintenance, dueMs } satisfies Contact), { lazy });
  if (isInMaintenance) await ctx.schedule.recheck(RECHECK_MS);
}

/** Called when the server starts: no monitor was due while it was down. */
export async function recordRestart(ctx: Instance): Promise<void> {
  const { dueMs, ...contact } = (await readContact(ctx)) ?? {};
  if (dueMs !== undefined) await ctx.state.set(CONTACT, JSON.stringify(contact));
  await resetWait(ctx);
}

/** Called when the primary is gone. It writes no more, so this is evaluated only once. */
export async function endContact(ctx: Instance): Promise<void> {
  const contact = await readContact(ctx);
  if (contact === undefined) return;
  await leaveSyncIfSilent(ctx, contact);
  await ctx.state.remove(CONTACT);
}
