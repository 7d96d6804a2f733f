// Repeats a stop that Redis has dropped. It ignores SIGTERM while it writes its first append-only file, as after each
// full copy, and does not come back to it.

import { pollUntil } from "systole/sdk";
import type { Ctx } from "./parameters.ts";
import { read, withServerBriefly } from "./server.ts";

/** Most servers have exited by then. */
const PATIENCE_MS = 1_000;
const POLL_MS = 200;

async function shutDownAfterRewrite(ctx: Ctx): Promise<void> {
  await ctx.sleep(PATIENCE_MS);
  await pollUntil(ctx, { interval: POLL_MS }, () =>
    withServerBriefly(ctx, async (redis) => {
      if ((await read(redis)).isRewritePending) return false;
      await redis.attempt("SHUTDOWN");
      return true;
    }),
  );
}

/** Resolves with `stop`, which has signalled the server. A server that exits answers nothing, which is no error here. */
export async function withRepeatedShutdown(ctx: Ctx, stop: Promise<unknown>): Promise<void> {
  await Promise.race([stop, shutDownAfterRewrite(ctx).catch(() => undefined)]);
  await stop;
}
