import { defineResourceAgent, Type } from "systole/sdk";

export default defineResourceAgent({
  name: "worker",
  summary: "A worker that runs in the foreground",
  strict: true,
  parameters: Type.Object({ queue: Type.String({ description: "The queue that it serves", default: "mail" }) }),
  permissions: { daemon: ["shop-worker {queue}"] },
  timeouts: { monitor: "5s", start: "10s", stop: "20s" },

  async monitor({ daemon }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (leftBehind.length > 0) return { failed: "Processes are left." };
    return identity === undefined ? "stopped" : "running";
  },
  async start({ daemon, params }) {
    await daemon.start("shop-worker", [params.queue]);
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
