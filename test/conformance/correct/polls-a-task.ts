// A floating IP with a login, retries and asynchronous commands.

import { defineResourceAgent, Type } from "systole/sdk";
import { ACCOUNT, command, holderOf } from "./client.ts";

export default defineResourceAgent({
  name: "polls-a-task",
  summary: "A correct agent",
  parameters: Type.Object({ ...ACCOUNT, address: Type.String() }),
  permissions: { net: ["{api}/login", "{api}/ips/*", "{api}/tasks/*"] },
  timeouts: { monitor: "10s", start: "60s", stop: "60s" },
  async monitor(ctx) {
    try {
      return (await holderOf(ctx, ctx.params.address)) === ctx.node ? "running" : "stopped";
    } catch (error) {
      return { unknown: String(error) };
    }
  },
  start: (ctx) => command(ctx, `ips/${ctx.params.address}`, { holder: ctx.node }),
  async stop(ctx) {
    const { address } = ctx.params;
    if ((await holderOf(ctx, address)) === ctx.node) await command(ctx, `ips/${address}`, { holder: null });
  },
});
