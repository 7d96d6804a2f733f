// SQL for the agent's replication slots: one for each standby on the primary, and one on every server for the WAL that
// is not archived yet.

import { createHash } from "node:crypto";

const MAX_NAME_LENGTH = 63;
const HASH_DIGITS = 16;

/** No node's slot has this name. */
export const ARCHIVE_SLOT = "systole__archive";

const IS_MANAGED = "starts_with(slot_name, 'systole_') AND slot_type = 'physical'";

/** SQL for the rows of the standbys' slots. */
export const STANDBY_SLOTS = `pg_replication_slots WHERE ${IS_MANAGED} AND slot_name <> '${ARCHIVE_SLOT}'`;

/** SQL for the rows of the slots that users have created on this server. */
export const USER_SLOTS = `pg_replication_slots s WHERE NOT (${IS_MANAGED}) AND NOT temporary
  AND (to_jsonb(s) ->> 'synced' = 'true' AND current_setting('sync_replication_slots', true) = 'on') IS NOT TRUE`;

/** Drops the unused slots for standbys. On a former primary, they would only retain WAL. */
export const DROP_SLOTS = `SELECT pg_drop_replication_slot(slot_name) FROM ${STANDBY_SLOTS} AND NOT active`;

/** Slot names allow fewer characters than node names. An escape is `_` and two digits, so `__` never occurs. */
function fullSlotName(node: string): string {
  return `systole_${node.replace(/[^a-z0-9]/g, (character) => `_${character.charCodeAt(0).toString(16)}`)}`;
}

/** The replication slot of a node. A name that would be too long ends in a hash instead. */
export function slotOf(node: string): string {
  const name = fullSlotName(node);
  if (name.length <= MAX_NAME_LENGTH) return name;

  const suffix = `__${createHash("sha256").update(node).digest("hex").slice(0, HASH_DIGITS)}`;
  return name.slice(0, MAX_NAME_LENGTH - suffix.length) + suffix;
}

/**
 * The unused slots that belong to none of these standbys, such as that of a removed node. A stored slot may have a
 * standby's name merely cut to length. It retains that standby's WAL until the standby streams through its own slot.
 */
export function orphanedSlots(
  slots: readonly { readonly name: string; readonly isActive: boolean }[],
  standbys: readonly string[],
): string[] {
  const active = slots.filter(({ isActive }) => isActive).map(({ name }) => name);
  const needed = standbys
    .filter((node) => !active.includes(slotOf(node)))
    .flatMap((node) => [slotOf(node), fullSlotName(node).slice(0, MAX_NAME_LENGTH)]);
  return slots.map(({ name }) => name).filter((name) => !active.includes(name) && !needed.includes(name));
}

/** Slot names need no quoting: they have only letters, digits and underscores. */
function arrayOf(names: readonly string[]): string {
  return `ARRAY[${names.map((name) => `'${name}'`).join(", ")}]::name[]`;
}

/** Drops those of these slots that are not in use. */
export function dropSlotsSql(names: readonly string[]): string {
  return `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = ANY (${arrayOf(names)}) AND NOT active`;
}

/** Creates these slots, and replaces those that have exceeded `max_slot_wal_keep_size`. */
export function createSlotsSql(names: readonly string[]): string {
  return `${dropSlotsSql(names)} AND wal_status = 'lost';
SELECT pg_create_physical_replication_slot(name, true) FROM unnest(${arrayOf(names)}) name WHERE name NOT IN (SELECT slot_name FROM pg_replication_slots)`;
}

/** Drops the slots of absent standbys that retain more WAL than this. */
export function dropSlotsBeyondSql(bytes: number): string {
  return `${DROP_SLOTS} AND pg_current_wal_flush_lsn() - restart_lsn > ${bytes}`;
}
