// A correct promotable agent for a sleeping process, into which the parameter `mistake` plants faults.

import { defineResourceAgent, Type } from "systole/sdk";

export default defineResourceAgent({
  name: "roles",
  summary: "A process with a role",
  parameters: Type.Object({ mistake: Type.String({ description: "The planted faults", default: "" }) }),
  permissions: { daemon: ["sleep infinity"] },
  async monitor({ daemon, state }) {
    if ((await daemon.adopt()).identity === undefined) return "stopped";
    return (await state.get("promoted")) === undefined ? "running" : "promoted";
  },
  async start({ daemon, params, state }) {
    const isRunning = (await daemon.adopt()).identity !== undefined;
    if (!isRunning && !params.mistake.includes("keeps its role in a crash")) await state.remove("promoted");
    if (params.mistake.includes("starts promoted")) await state.set("promoted", "yes");
    await daemon.start("sleep", ["infinity"]);
  },
  async stop({ daemon, state }) {
    await daemon.stop();
    await state.remove("promoted");
  },
  promotion: {
    async promote({ daemon, params, state }) {
      const isRunning = (await daemon.adopt()).identity !== undefined;
      if (!isRunning && !params.mistake.includes("promotes nothing")) throw new Error("It is not running.");
      await state.set("promoted", "yes");
    },
    async demote({ params, state }) {
      if (params.mistake.includes("refuses a second demotion") && (await state.get("promoted")) === undefined)
        throw new Error("It is not promoted.");
      await state.remove("promoted");
    },
  },
});
