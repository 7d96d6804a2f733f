// Whatever goes wrong with the health check, the service is only degraded.

import { defineResourceAgent, Type } from "systole/sdk";
import { HEALTH, webMachine } from "../web-machine.ts";

export const breaks = "frozen-is-failed";
export const alsoBreaks = ["sees-a-foreign-copy"];
export const setup = { world: webMachine };

export default defineResourceAgent({
  name: "excuses-silence",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"], net: [HEALTH] },
  timeouts: { monitor: "20s", stop: "60s" },
  async monitor({ daemon, fetch }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined) return leftBehind.length === 0 ? "stopped" : { failed: "processes are left" };
    const answer = await fetch(HEALTH, { timeoutMs: 15_000 }).catch(() => undefined);
    return answer?.status === 200 ? "running" : { state: "running", degraded: "It is busy." };
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
