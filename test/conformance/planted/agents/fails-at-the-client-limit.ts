// Too many clients restart the service.

import { defineResourceAgent, Type } from "systole/sdk";
import { HEALTH, webMachine } from "../web-machine.ts";

export const breaks = "busy-is-not-failed";
export const alsoBreaks = ["sees-a-foreign-copy"];
export const setup = { world: webMachine };

export default defineResourceAgent({
  name: "fails-at-the-client-limit",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"], net: [HEALTH] },
  timeouts: { monitor: "20s", stop: "60s" },
  async monitor({ daemon, fetch }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined) return leftBehind.length === 0 ? "stopped" : { failed: "processes are left" };
    const { status } = await fetch(HEALTH);
    return status === 200 || status === 401 ? "running" : { failed: `it answers ${status}` };
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
