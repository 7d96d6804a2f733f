// Makes the running server reread its files. The agent's own settings stay, because postgresql.auto.conf and the command
// line outrank those files.

import { AgentError, checkAll, pollUntil } from "systole/sdk";
import type { Unapplied } from "../shared/reload.ts";
import { isServing } from "./jobs.ts";
import type { Ctx } from "./parameters.ts";
import { checkAuthentication, checkSettings } from "./preflight.ts";
import { sql } from "./session.ts";

const POLL_MS = 50;
/** A new session inherits this time from the postmaster. */
const LOAD_TIME = "SELECT extract(epoch FROM pg_conf_load_time())";

async function pendingSettings(ctx: Ctx, condition: string): Promise<string[]> {
  const names = await sql(ctx, `SELECT name FROM pg_settings WHERE pending_restart AND ${condition} ORDER BY name`);
  return names.match(/.+/g) ?? [];
}

/** The files are checked first, because the server reports their errors only in its log. */
export async function reread(ctx: Ctx): Promise<Unapplied | undefined> {
  if (!(await isServing(ctx))) return undefined;

  const checked = await checkAll(
    () => checkSettings(ctx),
    () => checkAuthentication(ctx),
  );
  if (checked !== "ready") throw new AgentError("generic", "notReady" in checked ? checked.notReady : checked.unknown);

  const loadedBefore = await sql(ctx, LOAD_TIME);
  await ctx.daemon.signal("SIGHUP");
  await pollUntil(ctx, { interval: POLL_MS }, async () => (await sql(ctx, LOAD_TIME)) !== loadedBefore);
  return {
    needRestart: await pendingSettings(ctx, "source <> 'command line'"),
    overridden: await pendingSettings(ctx, "source = 'command line'"),
  };
}
