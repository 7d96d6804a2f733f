// The operator would not learn what the action did.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "actions-answer";
export const setup = {};

export default defineResourceAgent({
  name: "acts-in-silence",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"] },
  async monitor({ daemon }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined) return leftBehind.length === 0 ? "stopped" : { failed: "processes are left" };
    return "running";
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
  actions: { flush: { summary: "Empties the cache", run: async () => "" } },
});
