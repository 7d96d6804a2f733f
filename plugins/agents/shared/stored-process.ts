// Remembers a service's main process in `ctx.state`. Podman and libvirt can forget it while a thread of it hangs.

import { type BaseContext, inspectProcess, type LiveProcess, type Processes, type ProcessIdentity } from "systole/sdk";

const KEY = "main-process";

type Ctx = BaseContext<unknown> & { readonly processes: Processes };

export function identityText({ pid, startTicks, bootId }: ProcessIdentity): string {
  return `${pid} ${startTicks} ${bootId}`;
}

/** Only warns if that fails, because a full disk must fail no monitor and no stop. */
export async function storeProcess({ log, state }: Ctx, { identity }: LiveProcess): Promise<void> {
  await state.set(KEY, identityText(identity)).catch(({ message }: Error) => log.warn(message));
}

/** Undefined once all its threads have exited. */
export async function storedProcess(ctx: Ctx): Promise<LiveProcess | undefined> {
  const stored = (await ctx.state.get(KEY)) ?? "";
  const live = await inspectProcess(ctx, Number.parseInt(stored, 10));
  return live !== undefined && identityText(live.identity) === stored ? live : undefined;
}
