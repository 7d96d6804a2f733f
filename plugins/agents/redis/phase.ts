// Remembers what the local server last did, for the times when it cannot be asked.

import { readRecord } from "../shared/replication/record.ts";
import type { Ctx } from "./parameters.ts";

/** `unloadable`: it exited before it had loaded its data. */
export type Phase = "loading" | "unloadable" | "replica" | "primary";

const PHASE = "phase";

export async function recordPhase({ state }: Ctx, phase: Phase): Promise<void> {
  if ((await state.get(PHASE)) !== phase) await state.set(PHASE, phase);
}

export async function isInPhase(ctx: Ctx, phase: Phase): Promise<boolean> {
  const known = await ctx.state.get(PHASE);
  if (known !== undefined || phase !== "primary") return known === phase;

  // An earlier release has started the server.
  const record = await readRecord(ctx.record);
  return record?.primary === ctx.node && !record.isClosed;
}
