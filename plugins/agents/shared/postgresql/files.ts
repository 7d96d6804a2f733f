// Reads the control file and the free space of a PostgreSQL data directory.

import type { Ctx } from "./parameters.ts";
import { ENGLISH } from "./server.ts";

/** State key for data in the middle of a rewind, which is not a valid database. */
export const HALF_COPIED = "half-copied";

export interface Control {
  readonly database: string;
  /** It was a primary and shut down cleanly. */
  readonly isShutDown: boolean;
  readonly checkpoint: { readonly history: string; readonly offset: number };
  /** How far a standby has to replay before it is consistent. */
  readonly needed: { readonly history: string; readonly offset: number };
  /** The primary's values of the settings that must not be lower on a standby. */
  readonly limits: ReadonlyMap<string, number>;
}

/** Those settings, with their labels in the control file. */
const LIMITS = {
  max_connections: "max_connections",
  max_worker_processes: "max_worker_processes",
  max_wal_senders: "max_wal_senders",
  max_prepared_transactions: "max_prepared_xacts",
  max_locks_per_transaction: "max_locks_per_xact",
} as const;

/** `16/B374D848` in bytes. */
export function offsetOf(lsn: string): number {
  const [high = "0", low = "0"] = lsn.split("/");
  return Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16);
}

/** A timeline as in the names of WAL files. */
export function historyOf(timeline: number): string {
  return timeline.toString(16).toUpperCase().padStart(8, "0");
}

export async function hasData({ fs, params, state }: Ctx): Promise<boolean> {
  if ((await state.get(HALF_COPIED)) !== undefined) return false;
  return (await fs.readText(`${params.dataDirectory}/PG_VERSION`)) !== undefined;
}

export async function readControl({ params, run }: Ctx): Promise<Control> {
  const { binaries, dataDirectory, user } = params;
  const { stdout } = await run(`${binaries}/pg_controldata`, [dataDirectory], { user, env: ENGLISH });
  const field = (label: string): string => new RegExp(`^${label}: *(.*)$`, "m").exec(stdout)?.[1] ?? "";
  const point = (timeline: string, lsn: string) => ({
    history: historyOf(Number(field(timeline))),
    offset: offsetOf(field(lsn)),
  });
  return {
    database: field("Database system identifier"),
    isShutDown: field("Database cluster state") === "shut down",
    checkpoint: point("Latest checkpoint's TimeLineID", "Latest checkpoint location"),
    needed: point("Min recovery ending loc's timeline", "Minimum recovery ending location"),
    limits: new Map(Object.entries(LIMITS).map(([name, label]) => [name, Number(field(`${label} setting`))])),
  };
}

/** The minimum over these directories' disks. Default: those of the data and the WAL. */
export async function freeBytes({ params, run }: Ctx, directories?: readonly string[]): Promise<number> {
  const { dataDirectory, user } = params;
  const args = ["--output=avail", "-B1", ...(directories ?? [dataDirectory, `${dataDirectory}/pg_wal`])];
  const { stdout } = await run("df", args, { user });
  return Math.min(...(stdout.match(/^ *\d+$/gm) ?? []).map(Number));
}
