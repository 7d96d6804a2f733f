// Dummy resource agent for trials and tests. Its service is a real sleeping process, which survives a restart of
// Systole and dies by fencing.

import { checkDaemon, Duration, defineResourceAgent, Type } from "systole/sdk";

export default defineResourceAgent({
  name: "dummy",
  summary: "A sleeping process as a dummy service",
  traits: { stateless: true, passive: true, supplies: "service" },
  parameters: Type.Object({
    delay: Duration("How long each start and stop takes", { defaultMs: 0 }),
  }),
  permissions: { daemon: ["sleep infinity"] },
  timeouts: { monitor: "5s", start: "10s", stop: "10s" },
  async monitor({ daemon }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity !== undefined) return "running";
    return leftBehind.length === 0 ? "stopped" : { failed: `It exited, and left pids ${leftBehind.join(", ")} behind` };
  },
  preflight: (ctx) => checkDaemon(ctx, "sleep", ["infinity"]),
  async start({ daemon, params, sleep }) {
    await sleep(params.delay);
    await daemon.start("sleep", ["infinity"]);
  },
  async stop({ daemon, params, sleep }) {
    await sleep(params.delay);
    await daemon.stop();
  },
});
