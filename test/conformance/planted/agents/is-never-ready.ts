// The checker reports its success on stderr, which is taken for an error.

import { defineResourceAgent, Type } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";

export const breaks = "preflight-says-ready";
export const setup = {
  world: () => createFakeWorld({ commands: { check: () => ({ stderr: "Syntax OK" }) } }),
};

export default defineResourceAgent({
  name: "is-never-ready",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"], run: ["check"] },
  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: "It has left processes behind." };
    if (identity === undefined) return "stopped";
    return "running";
  },
  async preflight({ run }) {
    const { stderr } = await run("check", []);
    return stderr === "" ? "ready" : { notReady: stderr };
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  stop: ({ daemon }) => daemon.stop(),
});
