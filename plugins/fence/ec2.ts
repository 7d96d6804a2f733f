// Fence device for instances of Amazon EC2. A target is the ID of an instance, or its tag Name.
// Source: the EC2 API reference (DescribeInstances, StopInstances, StartInstances), and the user guide on instance
// metadata.

import { AgentError, defineFenceDevice, type Power } from "systole/sdk";
import { type Api, type Context, connect, Ec2Error, parameters } from "./ec2/api.ts";
import { describe, findInstance, findInstanceToStop, type Instance, PAGE } from "./ec2/instances.ts";
import { ASSET_TAG, requireRunningCaller, requireStoppable } from "./ec2/stop-checks.ts";
import { PROXY_GRANT } from "./shared/https.ts";

/** The power for each state. "stopping" and "shutting-down" are unknown, because the instance may still run. */
const POWERS: ReadonlyMap<string, Power> = new Map([
  ["pending", "on"],
  ["running", "on"],
  ["stopped", "off"],
  ["terminated", "off"],
]);

function powerOf({ id, state, reason }: Instance): Power {
  if (state === "stopped" && reason.includes("Hibernate"))
    throw new AgentError(
      "generic",
      `${id} does not count as off: it is hibernated, and would resume with its services. Terminate it, or start it cut off from the network and stop it.`,
    );
  return POWERS.get(state) ?? "unknown";
}

async function stop(api: Api, { id, state }: Instance, ctx: Context): Promise<void> {
  if (state === "shutting-down" || state === "terminated") return;
  await requireRunningCaller(api, id, ctx);

  // Force alone first waits minutes for the operating system.
  const forced = { "InstanceId.1": id, Force: "true" };
  try {
    await api.call("StopInstances", { ...forced, SkipOsShutdown: "true" });
  } catch (error) {
    if (!(error instanceof Ec2Error && error.ec2Code === "UnknownParameter")) throw error;
    await api.call("StopInstances", forced);
  }
}

async function start(api: Api, instance: Instance): Promise<void> {
  if (instance.state === "shutting-down" || instance.state === "terminated")
    throw new AgentError("unimplemented", `${instance.id} is ${instance.state}, and cannot be started again.`);
  // `powerOf` also throws for a hibernated instance, which a start would resume.
  const power = powerOf(instance);
  if (power === "unknown")
    throw new AgentError("generic", `${instance.id} is ${instance.state}, and cannot be started yet.`);
  if (power === "off") await api.call("StartInstances", { "InstanceId.1": instance.id });
}

export default defineFenceDevice({
  name: "ec2",
  summary: "Stops and starts instances of Amazon EC2",
  parameters,
  permissions: {
    net: [
      "https://ec2.{region}.amazonaws.com/",
      "{endpoint}/",
      PROXY_GRANT,
      "{metadataEndpoint}/latest/api/token",
      "{metadataEndpoint}/latest/meta-data/iam/security-credentials/*",
      "{metadataEndpoint}/latest/meta-data/instance-id",
    ],
    read: [ASSET_TAG],
  },
  timeouts: { power: "30s", setPower: "60s", check: "30s" },
  // AWS states no limit. If a stop takes longer, `requireRunningCaller` decides the fence race.
  traits: { switchTime: "60s", failsWith: "zone" },

  async power(target, ctx) {
    const api = await connect(ctx);
    const instance = await findInstance(api, target, ctx);
    if (instance.state === "running") await requireStoppable(api, instance.id);
    return powerOf(instance);
  },

  async setPower(target, want, ctx) {
    const api = await connect(ctx);
    if (want === "on") await start(api, await findInstance(api, target, ctx));
    else await stop(api, await findInstanceToStop(api, target, ctx), ctx);
  },

  async list(ctx) {
    const instances = await describe(await connect(ctx), PAGE);
    return instances.map(({ id, name }) => ({ target: id, ...(name === "" ? {} : { name }) }));
  },

  async check(ctx) {
    await (await connect(ctx)).call("DescribeInstances", { MaxResults: "5" });
  },
});
