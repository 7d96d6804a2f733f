// It passes on the content of a pid file without converting it.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "watch-answers";
export const setup = {};

export default defineResourceAgent({
  name: "watches-a-text",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"] },
  async monitor({ daemon }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined) return leftBehind.length === 0 ? "stopped" : { failed: "processes are left" };
    return "running";
  },
  async watch() {
    return [{ process: "1234\n" }];
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
