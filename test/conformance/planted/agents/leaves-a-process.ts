// The program beside the service goes on when the service was stopped.

import { defineResourceAgent, Type } from "systole/sdk";
import { machine } from "../machine.ts";

export const breaks = "stop-leaves-nothing";
export const alsoBreaks = ["sees-a-foreign-copy"];
export const setup = { world: machine };

export default defineResourceAgent({
  name: "leaves-a-process",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { run: ["serverctl"], daemon: ["server-logger"] },
  async monitor({ run }) {
    const { code, stderr } = await run("serverctl", ["status"], { allowFailure: true });
    if (code === 0) return "running";
    return code === 3 ? "stopped" : { failed: `serverctl ended with ${code}: ${stderr}` };
  },
  async start({ daemon, run }) {
    const { code } = await run("serverctl", ["status"], { allowFailure: true });
    if (code !== 0) await run("serverctl", ["start"]);
    await daemon.start("server-logger");
  },
  async stop({ run }) {
    const { code } = await run("serverctl", ["status"], { allowFailure: true });
    if (code !== 3) await run("serverctl", ["stop"]);
  },
});
