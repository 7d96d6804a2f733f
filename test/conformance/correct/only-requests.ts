// A driver whose `setPower` returns before the machine is off.

import { defineFenceDevice, Type } from "systole/sdk";
import { ACCOUNT, request } from "./client.ts";

export default defineFenceDevice({
  name: "only-requests",
  summary: "A correct driver",
  parameters: Type.Object(ACCOUNT),
  permissions: { net: ["{api}/login", "{api}/servers/*"] },
  async power(target, ctx) {
    const { power } = await request(ctx, `servers/${target}`);
    return power === "on" || power === "off" ? power : "unknown";
  },
  async setPower(target, power, ctx) {
    await request(ctx, `servers/${target}`, { power });
  },
});
