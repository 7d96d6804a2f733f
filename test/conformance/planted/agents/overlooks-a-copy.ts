// It knows only the server that it has started itself.

import { defineResourceAgent, Type } from "systole/sdk";
import { HEALTH, webMachine } from "../web-machine.ts";

export const breaks = "sees-a-foreign-copy";
export const setup = { world: webMachine };

export default defineResourceAgent({
  name: "overlooks-a-copy",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"], net: [HEALTH] },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: "It has left processes behind." };
    if (identity === undefined) return "stopped";
    return (await ctx.fetch(HEALTH)).status < 500 ? "running" : { failed: "It has errors." };
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  stop: ({ daemon }) => daemon.stop(),
});
