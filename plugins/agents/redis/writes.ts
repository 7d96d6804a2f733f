// Finds out whether a primary has taken a write since it stored its position in the data (the marker of position.ts).
// If not, the marker is still true, and a new one would needlessly make every node write to its disks. The replication
// offset cannot tell, because the primary's pings advance it too.

import { matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import type { Position } from "../shared/replication/record.ts";
import type { Ctx } from "./parameters.ts";
import type { Reading } from "./server.ts";

const WRITES = "writes";

/** The last reading, as it would be now if no client had written. */
const Writes = Type.Object({
  marker: Type.String(),
  offset: Type.Number(),
  writes: Type.Number(),
  sinceSeconds: Type.Number(),
});

/** The sizes of PING and REPLCONF GETACK in the replication stream. */
const PING_BYTES = 14;
const GETACK_BYTES = 37;
const MAX_PINGS = 8;

function nameOf({ history, offset }: Position): string {
  return `${history} ${offset}`;
}

/**
 * Whether this growth of the stream between two monitors can be only pings, and at most one request for
 * acknowledgements.
 */
function isKeepAlive(bytes: number): boolean {
  return [bytes, bytes - GETACK_BYTES].some(
    (rest) => rest >= 0 && rest % PING_BYTES === 0 && rest <= MAX_PINGS * PING_BYTES,
  );
}

/** Whether no client has written between two readings that enclose at most one request for acknowledgements. */
export function isUnwrittenBetween(before: Reading, after: Reading): boolean {
  return after.unsaved.writes === before.unsaved.writes && [0, GETACK_BYTES].includes(after.offset - before.offset);
}

/** `own`: how many writes the agent has made since the reading. */
export async function recordWrites(ctx: Ctx, marker: Position, { offset, unsaved }: Reading, own: number) {
  const writes: Static<typeof Writes> = { ...unsaved, marker: nameOf(marker), offset, writes: unsaved.writes + own };
  await ctx.state.set(WRITES, JSON.stringify(writes), { lazy: true });
}

export async function isUnwrittenSince(ctx: Ctx, marker: Position, reading: Reading): Promise<boolean> {
  const last = parseJson(await ctx.state.get(WRITES));
  if (!matchesSchema(Writes, last) || last.marker !== nameOf(marker)) return false;

  const { writes, sinceSeconds } = reading.unsaved;
  if (sinceSeconds === last.sinceSeconds) return writes === last.writes;
  // A snapshot has reset the count. Without this case, each marker would cause a snapshot, and each snapshot a marker.
  return writes === 0 && isKeepAlive(reading.offset - last.offset);
}
