// The operator action `reinit`: keeps a snapshot of a replica's data, then replaces it with a full copy.

import { AgentError } from "systole/sdk";
import { SCORES } from "../shared/replication/election.ts";
import { recordHighWater } from "../shared/replication/follower.ts";
import type { Connection } from "./client.ts";
import { dataFiles } from "./configuration.ts";
import { keptName } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { liveConfiguration } from "./paths.ts";
import { follow } from "./replica.ts";
import { read, withServer } from "./server.ts";
import { primaryToCopy } from "./upstream.ts";

/** Resolves with the name of the kept file. A hard link suffices, because Redis replaces its snapshot by renaming. */
async function keepSnapshot(ctx: Ctx, redis: Connection): Promise<string> {
  const { user } = ctx.params;
  const file = dataFiles(await liveConfiguration(ctx, redis)).snapshot;
  const begin = new Date();
  const { isError, text } = await redis.attempt("SAVE");
  if (isError)
    throw new AgentError("generic", `Nothing was replaced: Redis could not save ${file} (${text}). Is the disk full?`);
  const { stdout } = await ctx.run("stat", ["-c", "%Y", file], { user, allowFailure: true });
  if (Number(stdout) < Math.floor(begin.getTime() / 1_000) - 1)
    throw new AgentError(
      "generic",
      `Nothing was replaced: the snapshot is not in ${file}. Set \`dir\` and \`dbfilename\` in ${ctx.params.configuration}.`,
    );
  const kept = keptName(file, begin);
  await ctx.run("ln", ["-T", file, kept], { user });
  return kept;
}

export async function reinit(ctx: Ctx): Promise<string> {
  const primary = await primaryToCopy(ctx);
  if (primary === undefined) throw new AgentError("generic", "No other node is the primary to copy from.");
  return await withServer(ctx, async (redis) => {
    const kept = (await read(redis)).hasKeys ? ` Its old data is kept in ${await keepSnapshot(ctx, redis)}.` : "";
    await ctx.promotionScore(SCORES.never);
    await recordHighWater(ctx, undefined);
    // This gives it a new replication id, which rules out a partial resynchronization.
    await follow(ctx, redis, primary, ["REPLICAOF", "NO", "ONE"]);
    await ctx.schedule.recheck(100);
    return `${ctx.node} is being copied from ${primary.node}.${kept}`;
  });
}
