// What was started counts as running, whatever became of it.

import { defineResourceAgent, Type } from "systole/sdk";
import { machine } from "../machine.ts";

export const breaks = "sees-its-death";
export const alsoBreaks = ["sees-a-foreign-copy"];
export const setup = { world: machine };

export default defineResourceAgent({
  name: "running-after-a-kill",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { run: ["serverctl"] },
  async monitor({ state }) {
    return (await state.get("started")) === undefined ? "stopped" : "running";
  },
  async start({ run, state }) {
    if ((await state.get("started")) === undefined) await run("serverctl", ["start"]);
    await state.set("started", "yes");
  },
  async stop({ run, state }) {
    if ((await state.get("started")) !== undefined) await run("serverctl", ["stop"]);
    await state.remove("started");
  },
});
