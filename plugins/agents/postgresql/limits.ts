// Handles the limits, such as `max_connections`, that the agent has raised above a server's configuration because a
// standby cannot run with lower ones than its primary.

import { resourceId } from "../shared/replication/peers.ts";
import { readControl } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import type { Reading } from "./reading.ts";

export function raisedLimitsProblem(ctx: Ctx, { raised, isPrimary }: Reading): string | undefined {
  if (raised.length === 0) return undefined;
  const values = raised.map(({ name, value }) => `${name} = ${value}`).join(", ");
  const why = isPrimary ? "it had that as a standby" : "a standby cannot have less than its primary";
  return `It runs with ${values} instead of the lower configured value, because ${why}. To apply a lower value, stop and start ${resourceId(ctx)}.`;
}

/** Whether the primary has since lowered a raised limit, so that a restart would lower it here too. */
export async function canLowerLimits(ctx: Ctx, { raised }: Reading): Promise<boolean> {
  if (raised.length === 0) return false;
  const { limits } = await readControl(ctx);
  return raised.some(({ name, value }) => (limits.get(name) ?? value) < value);
}
