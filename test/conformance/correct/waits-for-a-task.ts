// A driver whose `setPower` polls the task of its command.

import { defineFenceDevice, Type } from "systole/sdk";
import { ACCOUNT, command, request } from "./client.ts";

export default defineFenceDevice({
  name: "waits-for-a-task",
  summary: "A correct driver",
  parameters: Type.Object(ACCOUNT),
  permissions: { net: ["{api}/login", "{api}/servers/*", "{api}/tasks/*"] },
  async power(target, ctx) {
    const { power } = await request(ctx, `servers/${target}`);
    return power === "on" || power === "off" ? power : "unknown";
  },
  async setPower(target, power, ctx) {
    await command(ctx, `servers/${target}`, { power });
  },
});
