// The demotion of a primary whose virtual IP has lost its carrier. Replication may use the same cable, and then no replica can get the last writes. Closing the
// record would leave this node as the only candidate, so the rules for a crash apply instead.

import type { Notification } from "systole/sdk";
import type { Instance } from "./peers.ts";
import type { Measurement } from "./primary.ts";
import { updateRecord } from "./record.ts";

/** State key: the announced demotion is for a lost carrier. */
const LINK_LOST = "link-lost";

/** Called before each demotion of this node. Resolves with whether it is for a lost carrier. */
export async function recordDemotionCause({ node, state }: Instance, { cutOff = [] }: Notification): Promise<boolean> {
  const isLinkLost = cutOff.some((instance) => instance.node === node);
  if (isLinkLost) await state.set(LINK_LOST, "yes");
  else if ((await state.get(LINK_LOST)) !== undefined) await state.remove(LINK_LOST);
  return isLinkLost;
}

/** Called by the demotion. The cause holds only once. */
export async function takeLinkLoss({ state }: Instance): Promise<boolean> {
  if ((await state.get(LINK_LOST)) === undefined) return false;
  await state.remove(LINK_LOST);
  return true;
}

/** Whether no replica has received anything during a measurement. It must have begun with a write: an idle replica has nothing to confirm. */
export function reachesNoReplica({ first, last, caughtUp }: Measurement): boolean {
  const hasAdvanced = last.links.some(({ node, offset }) =>
    first.links.some((link) => link.node === node && link.offset < offset),
  );
  return caughtUp.length === 0 && !hasAdvanced;
}

/** Takes the place of `closeRecord`, after the primary's last write. */
export async function recordCutOff(ctx: Instance, history: string): Promise<void> {
  ctx.log.warn("No replica can be reached, so one may be promoted without the last writes, as after a crash.");
  await updateRecord(ctx.record, (record) =>
    record?.primary === ctx.node && record.history === history ? { ...record, cutOffAtMs: Date.now() } : undefined,
  ).catch((error: unknown) => ctx.log.warn(`That was not recorded: ${String(error)}`));
}
