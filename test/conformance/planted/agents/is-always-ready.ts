// The preflight does not look for the program.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "preflight-sees-a-lack";

export default defineResourceAgent({
  name: "is-always-ready",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"] },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: "It has left processes behind." };
    if (identity === undefined) return "stopped";
    return "running";
  },
  preflight: async () => "ready",
  async start({ daemon }) {
    await daemon.start("server");
  },
  stop: ({ daemon }) => daemon.stop(),
});
