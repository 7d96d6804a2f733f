// Its preflight writes a file to find out whether it can.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "preflight-changes-nothing";
export const setup = {};

export default defineResourceAgent({
  name: "prepares-in-preflight",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { daemon: ["server"], write: ["/srv/trial"] },
  async monitor({ daemon }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined) return leftBehind.length === 0 ? "stopped" : { failed: "processes are left" };
    return "running";
  },
  async preflight({ fs }) {
    await fs.writeText("/srv/trial", "");
    await fs.remove("/srv/trial");
    return "ready";
  },
  async start({ daemon }) {
    await daemon.start("server");
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
