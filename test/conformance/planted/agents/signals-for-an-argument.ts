// With `reload`, every parameter is reloadable. But a signal does not change the command line.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "applies-new-parameters";

export default defineResourceAgent({
  name: "signals-for-an-argument",
  summary: "A planted mistake",
  parameters: Type.Object({ port: Type.Integer({ default: 8080 }) }),
  permissions: { daemon: ["server"] },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: "It has left processes behind." };
    if (identity === undefined) return "stopped";
    return "running";
  },
  async start({ daemon, params }) {
    await daemon.start("server", [`${params.port}`]);
  },
  stop: ({ daemon }) => daemon.stop(),
  reload: ({ daemon }) => daemon.signal("SIGHUP"),
});
