// Reads a PostgreSQL data directory without its server: the control file, the lock file, the WAL and the free space.

import { freeBytesOf } from "../shared/disks.ts";
import { bytesAt, hexAt } from "../shared/file-queries.ts";
import type { Ctx } from "./parameters.ts";
import { userFiles } from "./user-files.ts";
import { contentAt, endOfRecord, type Geometry, historyOf, offsetOf, type Point, segmentOf } from "./wal.ts";

/** State key, set while a rewind or a copy has left the data directory without a valid database. */
export const HALF_COPIED = "half-copied";
/** The environment for programs whose output is parsed. */
export const ENGLISH = { LC_ALL: "C" } as const;

/** The content of the control file, as pg_controldata prints it. */
export interface Control extends Geometry {
  /** The system identifier, which all copies of a database share. */
  readonly database: string;
  /** It is a primary, or last ran as one. */
  readonly isPrimary: boolean;
  /** When a server last wrote the control file, in whole seconds. A copy of the file has the same time. */
  readonly writtenAtMs: number;
  /** It was a primary and shut down cleanly. */
  readonly isShutDown: boolean;
  /** It is a standby that runs, or has not shut down cleanly. */
  readonly isInRecovery: boolean;
  readonly checkpoint: Point;
  /** How far a standby has to replay before it is consistent. */
  readonly needed: Point;
  /** The primary's values of the settings that must not be lower on a standby. */
  readonly limits: ReadonlyMap<string, number>;
}

/** The settings of `Control.limits`, with their labels in the control file. */
const LIMITS = {
  max_connections: "max_connections",
  max_worker_processes: "max_worker_processes",
  max_wal_senders: "max_wal_senders",
  max_prepared_transactions: "max_prepared_xacts",
  max_locks_per_transaction: "max_locks_per_xact",
} as const;
const PRIMARY_STATES = ["in production", "shutting down", "shut down", "in crash recovery"];
/** The line of postmaster.pid that has the server's status. */
export const STATUS_LINE = 7;

export async function hasFile({ fs, params }: Ctx, name: string): Promise<boolean> {
  return (await fs.readText(`${params.dataDirectory}/${name}`)) !== undefined;
}

export async function hasData(ctx: Ctx): Promise<boolean> {
  return (await ctx.state.get(HALF_COPIED)) === undefined && (await hasFile(ctx, "PG_VERSION"));
}

/** The major version. */
export async function dataVersion({ fs, params }: Ctx): Promise<number | undefined> {
  return Number.parseInt((await fs.readText(`${params.dataDirectory}/PG_VERSION`)) ?? "", 10) || undefined;
}

export async function isStandby(ctx: Ctx): Promise<boolean> {
  return await hasFile(ctx, "standby.signal");
}

/** `starting`, `ready` or `stopping`. Undefined if the lock file is not this instance's. */
export async function postmasterStatus({ daemon, fs, params }: Ctx): Promise<string | undefined> {
  const lines = (await fs.readText(`${params.dataDirectory}/postmaster.pid`))?.split("\n") ?? [];
  return lines[0] === `${(await daemon.adopt()).identity?.pid}` ? lines[STATUS_LINE]?.trim() : undefined;
}

/** Whether the server has begun to accept connections. */
export async function isReady(ctx: Ctx): Promise<boolean> {
  return (await postmasterStatus(ctx)) === "ready";
}

export async function readControl({ params, run }: Ctx): Promise<Control> {
  const { binaries, dataDirectory, user } = params;
  const { stdout } = await run(`${binaries}/pg_controldata`, [dataDirectory], { user, env: { ...ENGLISH, TZ: "UTC" } });
  const field = (label: string): string => new RegExp(`^${label}: *(.*)$`, "m").exec(stdout)?.[1] ?? "";
  const point = (timeline: string, lsn: string) => ({
    history: historyOf(Number(field(timeline))),
    offset: offsetOf(field(lsn)),
  });
  return {
    database: field("Database system identifier"),
    isPrimary: PRIMARY_STATES.includes(field("Database cluster state")),
    writtenAtMs: Date.parse(`${field("pg_control last modified")} UTC`),
    isShutDown: field("Database cluster state") === "shut down",
    isInRecovery: field("Database cluster state") === "in archive recovery",
    checkpoint: point("Latest checkpoint's TimeLineID", "Latest checkpoint location"),
    needed: point("Min recovery ending loc's timeline", "Minimum recovery ending location"),
    pageBytes: Number(field("WAL block size")),
    segmentBytes: Number(field("Bytes per WAL segment")),
    limits: new Map(Object.entries(LIMITS).map(([name, label]) => [name, Number(field(`${label} setting`))])),
  };
}

/** The end of the WAL record at a position, by the length with which each record begins. Undefined if there is none. */
export async function readRecordEnd(ctx: Ctx, start: Point, geometry: Geometry): Promise<number | undefined> {
  const file = `${ctx.params.dataDirectory}/pg_wal/${segmentOf(start, geometry.segmentBytes)}`;
  const position = contentAt(start.offset, geometry) % geometry.segmentBytes;
  const length = new Uint32Array(1);
  new Uint8Array(length.buffer).set(await bytesAt(userFiles(ctx), file, position, length.byteLength));

  const [recordBytes = 0] = length;
  return recordBytes > 0 ? endOfRecord(start.offset, recordBytes, geometry) : undefined;
}

/** The WAL from a position on, within its segment, in hexadecimal. Empty if the segment is missing. */
export async function readWal(ctx: Ctx, start: Point, bytes: number, segmentBytes: number): Promise<string> {
  const file = `${ctx.params.dataDirectory}/pg_wal/${segmentOf(start, segmentBytes)}`;
  return await hexAt(userFiles(ctx), file, start.offset % segmentBytes, bytes);
}

/** The sizes of the files with this suffix in a directory below pg_wal, by name without the suffix, sorted. */
export async function listWalFiles(ctx: Ctx, directory: string, suffix: string): Promise<ReadonlyMap<string, number>> {
  const { dataDirectory, user } = ctx.params;
  const args = [`${dataDirectory}/pg_wal/${directory}`, "-maxdepth", "1", "-name", `*${suffix}`, "-printf", "%f/%s\\n"];
  const { stdout } = await ctx.run("find", args, { user, allowFailure: true });

  const files = [...stdout.matchAll(/^(.+)\/(\d+)$/gm)].sort();
  return new Map(files.map(([, name = "", bytes]) => [name.slice(0, -suffix.length), Number(bytes)]));
}

/** The minimum over these directories' disks. Default: those of the data and the WAL. */
export async function freeBytes(ctx: Ctx, directories?: readonly string[]): Promise<number> {
  const { dataDirectory } = ctx.params;
  return Math.min(...(await freeBytesOf(ctx, directories ?? [dataDirectory, `${dataDirectory}/pg_wal`])));
}
