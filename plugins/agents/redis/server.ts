// Starts and queries the local Redis server, and sets its upstream.

import { AgentError } from "systole/sdk";
import { recordRestart } from "../shared/replication/contact.ts";
import { addressOf } from "../shared/replication/parameters.ts";
import type { Notice, Peer } from "../shared/replication/peers.ts";
import { type Position, readRecord } from "../shared/replication/record.ts";
import { type AppendOnlyFile, positionAfter } from "./append-only.ts";
import { type Command, type Connection, errorCode, expectSuccess, withConnection } from "./client.ts";
import { readDirectives, recordApplied } from "./directives.ts";
import { createRuntimeDirectories } from "./files.ts";
import { recordInstallation } from "./installation.ts";
import type { Ctx } from "./parameters.ts";
import { isInPhase, recordPhase } from "./phase.ts";
import { type Data, detachedPosition, parseMarker, READ_MARKER } from "./position.ts";

/**
 * The upstream while there is no primary. Nothing listens there, so the server accepts no writes and serves no replica.
 */
const NO_UPSTREAM = ["127.0.0.1", "1"] as const;
/** State key: whether the local copy had a marker (position.ts) when it last replicated. */
const MARKED = "marked";
/** An idle server answers within milliseconds. */
const BRIEF_MS = 2_000;
/** Replaces the remaining time of a call without a deadline. */
export const DAY_MS = 86_400_000;

/** The state of the local server, from INFO and the marker. */
export interface Reading extends Data {
  readonly majorVersion: number;
  readonly isPrimary: boolean;
  /** Defined while it loads its data from disk, when it refuses most commands. */
  readonly loadedPercent: number | undefined;
  /** For a replica: `HOST PORT`. */
  readonly upstream: string;
  readonly isStreaming: boolean;
  /** Time since the primary's last message. Redis reports a silent link as up for a minute. */
  readonly silenceMs: number;
  /** Defined while it receives a full copy. */
  readonly copiedBytes: number | undefined;
  /** Without a backlog the offset does not advance, and the first replica to connect changes the replication id. */
  readonly hasBacklog: boolean;
  /** For a primary: it has written nothing since it was a replica. */
  readonly isUnwritten: boolean;
  /** For a primary that was a replica: the replication id and the offset that it had then. */
  readonly former: { readonly replicationId: string; readonly offset: number };
  readonly appendOnlyFile: AppendOnlyFile | undefined;
  /** A rewrite of that file runs, is scheduled, or has failed. */
  readonly isRewritePending: boolean;
  readonly canPersist: boolean;
  readonly isRewriting: boolean;
  /** It writes a snapshot in the background. */
  readonly isSaving: boolean;
  readonly hasSaveFailed: boolean;
  /** The number of writes since the snapshot that ended at this time. */
  readonly unsaved: { readonly writes: number; readonly sinceSeconds: number };
  readonly isAboveMaxMemory: boolean;
  /** The number of replicas that count for `min-replicas-to-write`; undefined without that limit. */
  readonly goodReplicas: number | undefined;
  readonly replicas: readonly { readonly address: string; readonly offset: number }[];
}

export function serverArguments({ params, node }: Ctx): string[] {
  const { configuration, port, tlsCa, addresses } = params;
  const ports = tlsCa === undefined ? [`${port}`] : ["0", "--tls-port", `${port}`, "--tls-replication", "yes"];
  const foreground = ["--daemonize", "no", "--supervised", "no"];
  const replica = ["--replica-announce-ip", addressOf(addresses, node), "--replicaof", ...NO_UPSTREAM];
  return [configuration, "--port", ...ports, ...foreground, ...replica];
}

/** Whether the instance's own server runs. */
export async function isAlive(ctx: Ctx): Promise<boolean> {
  return (await ctx.daemon.adopt()).identity !== undefined && !(await isInPhase(ctx, "waiting"));
}

export async function launch(ctx: Ctx, overrides: readonly string[] = []): Promise<void> {
  if (await isInPhase(ctx, "waiting")) await ctx.daemon.stop();
  await createRuntimeDirectories(ctx);
  await recordInstallation(ctx);
  await recordApplied(ctx, (await readDirectives(ctx)) ?? new Map());
  await recordRestart(ctx);
  await recordPhase(ctx, "loading");
  await ctx.daemon.start(ctx.params.program, [...serverArguments(ctx), ...overrides], { user: ctx.params.user });
}

/** `timeLeftMs`: see Session. */
export async function withServer<Result>(
  ctx: Ctx,
  work: (redis: Connection) => Promise<Result>,
  timeLeftMs?: () => number,
): Promise<Result> {
  const { port, aclUser, password, tlsCa } = ctx.params;
  const ca = tlsCa === undefined ? undefined : await ctx.fs.readText(tlsCa);
  if (tlsCa !== undefined && ca === undefined) throw new AgentError("not-installed", `tlsCa: ${tlsCa} does not exist.`);
  const peer = { host: "127.0.0.1", port, ...(ca === undefined ? {} : { tls: { ca } }) };
  return await withConnection(ctx, { peer, aclUser, password, timeLeftMs }, work);
}

/** A `timeLeftMs` that ends after `limitMs`, or after this share of the call's remaining time if that is earlier. */
export function timeLimit(ctx: Ctx, limitMs: number, share: number): () => number {
  const allMs = Math.min(ctx.remainingMs(), DAY_MS);
  return () => ctx.remainingMs() - allMs + Math.min(limitMs, allMs * share);
}

/** Like `withServer`, with a short timeout, for a caller that can do without an answer. */
export function withServerBriefly<Result>(ctx: Ctx, work: (redis: Connection) => Promise<Result>): Promise<Result> {
  return withServer(ctx, work, timeLimit(ctx, BRIEF_MS, 0.5));
}

async function readMarker(redis: Connection): Promise<Position | undefined> {
  const reply = await redis.attempt(...READ_MARKER);
  // BUSY says nothing about the marker, so throw.
  if (errorCode(reply) === "BUSY") expectSuccess("FUNCTION", [reply]);
  if (errorCode(reply) !== "MASTERDOWN") return parseMarker(reply.text);
  // With `replica-serve-stale-data no`, a detached replica refuses the command. Lift that within one pipeline.
  const serveStale = (value: string): Command => ["CONFIG", "SET", "replica-serve-stale-data", value];
  const [, library] = await redis.pipeline(serveStale("yes"), READ_MARKER, serveStale("no"));
  return parseMarker(library?.text ?? "");
}

/** A field of the INFO reply; empty if it is missing. */
export function infoValue(info: string, name: string): string {
  return new RegExp(`^${name}:(.*?)\\r?$`, "m").exec(info)?.[1] ?? "";
}

export async function read(redis: Connection): Promise<Reading> {
  // The marker comes first: if a full copy arrives in between, the older marker understates the position.
  const marker = await readMarker(redis);
  const readAtMs = Date.now();
  const info = await redis.call("INFO");

  const value = (name: string): string => infoValue(info, name);
  const isPrimary = value("role") === "master";
  const offset = Number(value(isPrimary ? "master_repl_offset" : "slave_repl_offset"));
  const isLoading = value("loading") === "1";
  const hasKeys = /^db\d+:keys=[1-9]/m.test(info);
  const bytes = Number(value("aof_current_size")) + Number(value("aof_buffer_length"));
  const replicas = [...info.matchAll(/^slave\d+:ip=([^,]*),.*state=online,offset=([1-9]\d*)/gm)];

  return {
    majorVersion: Number.parseInt(value("redis_version"), 10),
    isPrimary,
    replicationId: value("master_replid"),
    // A replica without replication state reports 1.
    offset: offset > 1 ? offset : 0,
    hasKeys,
    // Loading may have ended between the two commands.
    marker: marker ?? (isLoading ? undefined : await readMarker(redis)),
    loadedPercent: isLoading ? Math.floor(Number(value("loading_loaded_perc"))) : undefined,
    upstream: `${value("master_host")} ${value("master_port")}`,
    isStreaming: value("master_link_status") === "up",
    silenceMs: 1_000 * Number(value("master_last_io_seconds_ago")),
    copiedBytes: value("master_sync_in_progress") === "1" ? Number(value("master_sync_read_bytes")) : undefined,
    hasBacklog: value("repl_backlog_active") === "1",
    isUnwritten: offset === Number(value("second_repl_offset")) - 1,
    former: { replicationId: value("master_replid2"), offset: Number(value("second_repl_offset")) - 1 },
    appendOnlyFile: value("aof_enabled") === "1" ? { bytes, readAtMs } : undefined,
    isRewritePending: /^aof_(rewrite_(in_progress|scheduled):1|last_bgrewrite_status:err)/m.test(info),
    canPersist: value("rdb_last_bgsave_status") !== "err" && value("aof_last_write_status") !== "err",
    isRewriting: value("aof_rewrite_in_progress") === "1",
    hasSaveFailed: value("rdb_last_bgsave_status") === "err",
    isSaving: value("rdb_bgsave_in_progress") === "1",
    unsaved: {
      writes: Number(value("rdb_changes_since_last_save")),
      sinceSeconds: Number(value("rdb_last_save_time")),
    },
    isAboveMaxMemory: Number(value("maxmemory")) > 0 && Number(value("used_memory")) >= Number(value("maxmemory")),
    goodReplicas: value("min_slaves_good_slaves") === "" ? undefined : Number(value("min_slaves_good_slaves")),
    replicas: replicas.map(([, address = "", acknowledged]) => ({ address, offset: Number(acknowledged) })),
  };
}

/** What a primary publishes for its replicas, whose own port may differ. */
export function serverNotice({ params: { port } }: Ctx): Pick<Notice, "server"> {
  return { server: { port } };
}

function upstreamOf({ params }: Ctx, primary: Peer | undefined, defaultPort = `${params.port}`): Command {
  if (primary === undefined) return NO_UPSTREAM;
  return [addressOf(params.addresses, primary.node), `${primary.notice?.server?.port ?? defaultPort}`];
}

/** `primary`: undefined to detach. */
export function replicaOf(ctx: Ctx, primary: Peer | undefined): Command {
  return ["REPLICAOF", ...upstreamOf(ctx, primary)];
}

/** A working link stays while the primary's notice is missing, as after a restart of Systole. */
export function isFollowing(ctx: Ctx, { upstream, isStreaming }: Reading, primary: Peer | undefined): boolean {
  const workingPort = isStreaming && primary?.notice === undefined ? upstream.split(" ")[1] : undefined;
  return upstream === upstreamOf(ctx, primary, workingPort).join(" ");
}

/** Called while the server is the primary or streams from it. */
export async function recordMembership({ state }: Ctx, isMarked: boolean): Promise<void> {
  if ((await state.get(MARKED)) !== `${isMarked}`) await state.set(MARKED, `${isMarked}`);
}

/**
 * Whether a server on this node has ever been the primary or streamed from it. Release 5ee2072 recorded that in the
 * state key `generation`.
 */
export async function hasBeenMember({ state }: Ctx): Promise<boolean> {
  return ((await state.get(MARKED)) ?? (await state.get("generation"))) !== undefined;
}

/**
 * The position of a detached server, which follows no primary; undefined if it is empty. Data without a marker counts
 * as this resource's only if the node is known to have replicated without one. If the marker is all that is known, the
 * growth of the append-only file since then is added (append-only.ts).
 */
export async function ownPosition(ctx: Ctx, reading: Reading): Promise<Position | undefined> {
  const marked = await ctx.state.get(MARKED);
  // Release 5ee2072 recorded a generation on each node that had replicated.
  const generation = await ctx.state.get("generation");
  const isUnmarkedCopy = marked === undefined ? generation !== undefined : marked === "false";
  const record = await readRecord(ctx.record);

  const position = detachedPosition(reading, record, isUnmarkedCopy ? Number(generation ?? 0) : undefined);
  return position !== undefined && position === reading.marker ? await positionAfter(ctx, position, reading) : position;
}
