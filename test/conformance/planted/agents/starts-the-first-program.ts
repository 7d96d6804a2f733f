// The program is read once, when the process is new. Its permission names the parameter, which has another value by
// then.

import { defineResourceAgent, Type } from "systole/sdk";

export const breaks = "takes-new-parameters";
export const setup = { parameters: { program: "/usr/bin/shop-server" } };

let program: string | undefined;

export default defineResourceAgent({
  name: "starts-the-first-program",
  summary: "A planted mistake",
  parameters: Type.Object({ program: Type.String() }),
  permissions: { daemon: ["{program}"] },
  async monitor({ daemon }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (leftBehind.length > 0) return { failed: `processes are left: ${leftBehind.join(", ")}` };
    return identity === undefined ? "stopped" : "running";
  },
  async start({ daemon, params }) {
    program ??= params.program;
    await daemon.start(program);
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});
