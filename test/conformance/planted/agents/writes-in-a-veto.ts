// It takes the question for a decision.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "veto-changes-nothing";
export const setup = {};

export default defineResourceAgent({
  name: "writes-in-a-veto",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"], record: true },
  async monitor({ daemon, state }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined) return leftBehind.length === 0 ? "stopped" : { failed: "processes are left" };
    return { state: (await state.get("role")) === "promoted" ? "promoted" : "running", detail: "serving" };
  },
  async start({ daemon, state }) {
    await state.remove("role");
    await daemon.start("server");
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
  promotion: {
    async promote({ daemon, state }) {
      if ((await daemon.adopt()).identity === undefined) throw new Error("The server does not run.");
      await state.set("role", "promoted");
    },
    async demote({ state }) {
      await state.remove("role");
    },
    async veto({ record }, { target }) {
      await record.replace(await record.get(), `primary ${target}`);
      return undefined;
    },
  },
});
