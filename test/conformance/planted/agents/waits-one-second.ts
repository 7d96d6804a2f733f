// Its health check has a much shorter timeout than the monitor.

import { defineResourceAgent, Type } from "systole/sdk";
import { HEALTH, webMachine } from "../web-machine.ts";

export const breaks = "busy-is-not-failed";
export const alsoBreaks = ["sees-a-foreign-copy"];
export const setup = { world: webMachine };

export default defineResourceAgent({
  name: "waits-one-second",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"], net: [HEALTH] },
  timeouts: { monitor: "20s", stop: "60s" },
  async monitor({ daemon, fetch }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined) return leftBehind.length === 0 ? "stopped" : { failed: "processes are left" };
    const { status } = await fetch(HEALTH, { timeoutMs: 1_000 });
    return status < 500 ? "running" : { failed: `it answers ${status}` };
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
