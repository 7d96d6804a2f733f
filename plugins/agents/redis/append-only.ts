// Finds the replication offset that the append-only file of a crashed primary reaches. The marker in the data
// (position.ts) holds the offset only as of a monitor. But the file grows by the same commands as the replication
// stream, so its growth since then is a lower bound of what the primary wrote: only pings and acknowledgements are not
// in the file. The file's timestamps are not in the stream, and are subtracted. A file that has not grown at all, on a
// primary or a replica, also gives an upper bound.

import { systemCalls } from "systole/sdk";
import { bytesAt, statusOf, textOf } from "../shared/file-queries.ts";
import { parentOf, resolvePath } from "../shared/path-names.ts";
import type { Position } from "../shared/replication/record.ts";
import { dataFiles, readConfiguration } from "./configuration.ts";
import type { Ctx } from "./parameters.ts";

/**
 * State key: five words. The history and the offset of the last marker that this node wrote; then the file's size, the
 * time in seconds and the offset at the last reading since.
 */
const MARKED_SIZE = "marked-size";
/**
 * State key: four words. The history and the offset at the first reading with the file's present size; then that size,
 * and the time in seconds of the last reading.
 */
const FILE_END = "file-end";
/** The annotation that `aof-timestamp-enabled` puts before the first write of each second. */
const TIMESTAMP = { pattern: /#TS:\d{10}\r\n/g, bytes: 16 };
/** Bounds the work of a monitor. */
const SEARCHED_BYTES = 1024 * 1024;

export interface AppendOnlyFile {
  /** The size of all its parts, including what the server has yet to write. */
  readonly bytes: number;
  /** The time just before the size was read. */
  readonly readAtMs: number;
}

interface Server {
  readonly appendOnlyFile: AppendOnlyFile | undefined;
  readonly hasBacklog: boolean;
}

/**
 * Called after the primary has written a marker for this reading. `idleOffset`: the reading's offset, if the marker was
 * left as it is.
 */
export async function recordFileSize(ctx: Ctx, server: Server, marker: Position, idleOffset?: number): Promise<void> {
  // Without a backlog, the offset does not count bytes.
  if (server.appendOnlyFile === undefined || !server.hasBacklog) return;
  const { bytes, readAtMs } = server.appendOnlyFile;
  const words = [marker.history, marker.offset, bytes, Math.floor(readAtMs / 1_000), idleOffset ?? marker.offset];
  await ctx.state.set(MARKED_SIZE, words.join(" "), { lazy: idleOffset !== undefined });
}

/**
 * Whether the file was rewritten since that time, which changes its size and its manifest. True if that is not known.
 */
async function isRewrittenSince(ctx: Ctx, manifest: string, epochSeconds: number): Promise<boolean> {
  const status = await statusOf(systemCalls(ctx, ctx.params.user), manifest, { followLinks: false });
  return status === undefined || Math.floor(status.modifiedAtMs / 1_000) >= epochSeconds;
}

/** Called while the server is the primary or streams from it. */
export async function recordFileEnd({ state }: Ctx, { appendOnlyFile, hasBacklog }: Server, now: Position) {
  if (appendOnlyFile === undefined || !hasBacklog) return;

  const { bytes, readAtMs } = appendOnlyFile;
  const [history, offset, lastBytes] = (await state.get(FILE_END))?.split(" ") ?? [];
  const isUnchanged = history === now.history && Number(lastBytes) === bytes;
  const words = [now.history, isUnchanged ? offset : now.offset, bytes, Math.floor(readAtMs / 1_000)];
  // A lazy write is safe: an earlier value proves less.
  await state.set(FILE_END, words.join(" "), { lazy: true });
}

/** Whether the file is known to have no write after this point. */
export async function isUnwrittenAfter(
  ctx: Ctx,
  { appendOnlyFile }: Server,
  point: Pick<Position, "history" | "offset">,
): Promise<boolean> {
  const [history, offset, bytes, epochSeconds] = (await ctx.state.get(FILE_END))?.split(" ") ?? [];
  if (appendOnlyFile === undefined || history !== point.history) return false;
  if (Number(offset) > point.offset || appendOnlyFile.bytes > Number(bytes)) return false;

  const { manifest } = dataFiles(await readConfiguration(ctx, ctx.params.configuration));
  return !(await isRewrittenSince(ctx, manifest, Number(epochSeconds)));
}

/**
 * An upper bound of the timestamps in the last bytes of the file, which were written since that time. The file is
 * asked, because the crashed server may have had another setting than this one.
 */
async function countTimestamps(ctx: Ctx, manifest: string, tailBytes: number, epochSeconds: number): Promise<number> {
  const files = systemCalls(ctx, ctx.params.user);
  const name = [...(await textOf(files, manifest)).matchAll(/^file ([^\s"]+) .*type i/gm)].at(-1)?.[1];
  const path = name === undefined ? undefined : resolvePath(parentOf(manifest), name);
  const tail = path && tailBytes <= SEARCHED_BYTES ? await bytesAt(files, path, -tailBytes, tailBytes) : undefined;
  if (tail?.length === tailBytes) return new TextDecoder().decode(tail).match(TIMESTAMP.pattern)?.length ?? 0;

  const writtenAtMs = (path ? await statusOf(files, path) : undefined)?.modifiedAtMs ?? Date.now();
  return Math.max(0, Math.floor(writtenAtMs / 1_000) - epochSeconds) + 1;
}

/**
 * The position of a server that has restarted with this marker: the offset at the last reading, plus what the file has
 * grown by since. It is just the marker's if the stored size belongs to another marker, or the file was rewritten.
 */
export async function positionAfter(ctx: Ctx, marker: Position, { appendOnlyFile }: Server): Promise<Position> {
  const [history, offset, bytes, epochSeconds, readOffset = offset] =
    (await ctx.state.get(MARKED_SIZE))?.split(" ") ?? [];
  if (appendOnlyFile === undefined || history !== marker.history || Number(offset) !== marker.offset) return marker;

  const tailBytes = appendOnlyFile.bytes - Number(bytes);
  const { manifest } = dataFiles(await readConfiguration(ctx, ctx.params.configuration));
  if (tailBytes < 0 || (await isRewrittenSince(ctx, manifest, Number(epochSeconds)))) return marker;

  const timestamps = tailBytes === 0 ? 0 : await countTimestamps(ctx, manifest, tailBytes, Number(epochSeconds));
  return { ...marker, offset: Number(readOffset) + Math.max(0, tailBytes - timestamps * TIMESTAMP.bytes) };
}
