// The exit code of a timeout is among those that count as stopped.

import { defineResourceAgent, Type } from "systole/sdk";
import { machine } from "../machine.ts";

export const breaks = "silence-is-not-stopped";
export const setup = { world: machine };

export default defineResourceAgent({
  name: "silent-is-stopped",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { run: ["serverctl"] },
  async monitor({ run }) {
    const { code } = await run("serverctl", ["status", "--timeout=5"], { allowFailure: true });
    if (code === 0) return "running";
    return code >= 3 ? "stopped" : { failed: `serverctl ended with ${code}` };
  },
  async start({ run }) {
    if ((await run("serverctl", ["status"], { allowFailure: true })).code !== 0) await run("serverctl", ["start"]);
  },
  async stop({ run }) {
    if ((await run("serverctl", ["status"], { allowFailure: true })).code !== 3) await run("serverctl", ["stop"]);
  },
});
