// The exception to its exclusivity names a parameter that it does not have.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "is-well-defined";
export const setup = {};

export default defineResourceAgent({
  name: "exempts-no-parameter",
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
  exclusive: { reason: "It has one disk.", unless: { shared: ["true"] } },
});
