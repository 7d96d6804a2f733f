// Remembers what the local server last did, for the times when it cannot be asked.

import type { Ctx } from "./parameters.ts";

/** `unloadable`: it exited before it had loaded its data. `waiting`: a placeholder runs instead of the server. */
export type Phase = "loading" | "unloadable" | "waiting" | "replica" | "primary";

const PHASE = "phase";

export async function recordPhase({ state }: Ctx, phase: Phase): Promise<void> {
  if ((await state.get(PHASE)) !== phase) await state.set(PHASE, phase);
}

export async function isInPhase({ state }: Ctx, phase: Phase): Promise<boolean> {
  return (await state.get(PHASE)) === phase;
}
