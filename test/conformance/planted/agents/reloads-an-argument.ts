// The port is declared reloadable, but the server reads it only from its command line.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "reloadable-needs-no-restart";
export const setup = { sibling: false };

export default defineResourceAgent({
  name: "reloads-an-argument",
  summary: "A planted mistake",
  parameters: Type.Object({ port: Type.Integer({ default: 8080 }) }),
  reloadable: ["port"],
  permissions: { daemon: ["server"] },
  async monitor({ daemon }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity !== undefined) return "running";
    return leftBehind.length === 0 ? "stopped" : { failed: "It has left processes behind." };
  },
  async start({ daemon, params }) {
    await daemon.start("server", [`${params.port}`]);
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
