// Any response counts as healthy.

import { defineResourceAgent, findCopies, Type } from "systole/sdk";
import { HEALTH, webMachine } from "../web-machine.ts";

export const breaks = "sees-errors";
export const setup = { world: webMachine };

export default defineResourceAgent({
  name: "ignores-the-status",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"], net: [HEALTH] },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: "It has left processes behind." };
    if (identity === undefined)
      return (await findCopies(ctx, "server", [])).length > 0 ? { failed: "A copy runs." } : "stopped";
    await ctx.fetch(HEALTH);
    return "running";
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  stop: ({ daemon }) => daemon.stop(),
});
