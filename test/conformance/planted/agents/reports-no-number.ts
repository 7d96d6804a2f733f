// A figure is not a number.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "monitor-answers";
export const setup = {};

export default defineResourceAgent({
  name: "reports-no-number",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"] },
  async monitor({ daemon }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined) return leftBehind.length === 0 ? "stopped" : { failed: "processes are left" };
    return { state: "running", figures: { lagMs: Number("unknown") } };
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
