// The system calls of the agent. They are made as the server's user, who controls the links in the data directory.

import { type SystemCalls, systemCalls } from "systole/sdk";
import type { Ctx } from "./parameters.ts";

export function userFiles(ctx: Ctx): SystemCalls {
  return systemCalls(ctx, ctx.params.user);
}
