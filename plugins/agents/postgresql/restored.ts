// Detects a data directory that was restored from a backup. However recent, it may lack commits that this node has
// acknowledged.

import type { Ctx } from "./parameters.ts";

/** State keys: inode and birth time of the control file, and the restore marker. */
const FILE = "control-file";
const RESTORED = "restored";

/** Called before each start. */
export async function checkForRestore({ params, run, state }: Ctx): Promise<void> {
  const { stdout } = await run("stat", ["-c", "%i:%W", `${params.dataDirectory}/global/pg_control`], {
    user: params.user,
  });
  const known = await state.get(FILE);
  if (known === stdout.trim()) return;
  if (known !== undefined) await state.set(RESTORED, "yes");
  await state.set(FILE, stdout.trim());
}

export async function isRestored({ state }: Ctx): Promise<boolean> {
  return (await state.get(RESTORED)) !== undefined;
}

/** Called when the data turns out to lack WAL that it had received. */
export async function distrustData({ state }: Ctx): Promise<void> {
  await state.set(RESTORED, "yes");
}

/** Called when the data is a new copy, has a catch-up target, or was promoted. */
export async function trustData(ctx: Ctx): Promise<void> {
  await checkForRestore(ctx);
  await ctx.state.remove(RESTORED);
}
