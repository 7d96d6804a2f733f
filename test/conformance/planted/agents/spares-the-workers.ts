// Without the main process, there seems to be nothing to stop.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "stops-what-is-left";

export default defineResourceAgent({
  name: "spares-the-workers",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"] },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: "It has left processes behind." };
    if (identity === undefined) return "stopped";
    return "running";
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  async stop({ daemon }) {
    if ((await daemon.adopt()).identity !== undefined) await daemon.stop();
  },
});
