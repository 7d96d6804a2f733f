// A floating IP of the machine that the metadata service names. It sends requests in parallel, limits them by a race,
// and leaves the wait for its commands to the cluster.

import { AgentError, defineResourceAgent, Type } from "systole/sdk";
import { ACCOUNT, holderOf, request, type Session } from "./client.ts";

async function machineId(): Promise<string> {
  const response = await fetch("http://169.254.169.254/id");
  if (!response.ok) throw new AgentError("generic", `The metadata service answered ${response.status}.`);
  return await response.text();
}

async function isHere(ctx: Session, address: string): Promise<boolean> {
  const late = ctx.sleep(8_000).then(() => Promise.reject(new AgentError("generic", "The API is slow.")));
  const [id, holder] = await Promise.race([Promise.all([machineId(), holderOf(ctx, address)]), late]);
  return id === holder;
}

export default defineResourceAgent({
  name: "asks-for-its-id",
  summary: "A correct agent",
  parameters: Type.Object({ ...ACCOUNT, address: Type.String() }),
  permissions: { net: ["{api}/login", "{api}/ips/*", "http://169.254.169.254/id"] },
  monitor: (ctx) =>
    isHere(ctx, ctx.params.address).then(
      (isHeld) => (isHeld ? "running" : "stopped"),
      (error: unknown) => ({ unknown: String(error) }),
    ),
  async start(ctx) {
    await request(ctx, `ips/${ctx.params.address}`, { holder: await machineId(), comment: ctx.node });
  },
  async stop(ctx) {
    if (await isHere(ctx, ctx.params.address)) await request(ctx, `ips/${ctx.params.address}`, { holder: null });
  },
});
