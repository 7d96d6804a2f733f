// A query of the role that fails counts as unpromoted.

import { defineResourceAgent, Type } from "systole/sdk";
import { machine } from "../machine.ts";

export const breaks = "unseen-is-not-demoted";
export const setup = { world: machine };

export default defineResourceAgent({
  name: "blind-is-demoted",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { run: ["serverctl"] },
  async monitor({ run }) {
    const { code } = await run("serverctl", ["status"], { allowFailure: true });
    if (code !== 0) return code === 3 ? "stopped" : { failed: `serverctl ended with ${code}` };
    const { stdout } = await run("serverctl", ["status", "--role"], { allowFailure: true });
    return stdout.trim() === "promoted" ? "promoted" : "running";
  },
  async start({ run }) {
    if ((await run("serverctl", ["status"], { allowFailure: true })).code !== 0) await run("serverctl", ["start"]);
  },
  async stop({ run }) {
    if ((await run("serverctl", ["status"], { allowFailure: true })).code !== 3) await run("serverctl", ["stop"]);
  },
  promotion: {
    async promote({ run }) {
      await run("serverctl", ["promote"]);
    },
    async demote({ run }) {
      await run("serverctl", ["demote"]);
    },
  },
});
