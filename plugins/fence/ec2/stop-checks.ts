// Checks whether EC2 would stop an instance, and whether this node may ask for it. Only a clear answer counts: a check
// that cannot be made prevents nothing.

import { AgentError } from "systole/sdk";
import { type Api, briefContext, type Context, Ec2Error, openMetadata } from "./api.ts";
import { describeId, INSTANCE_ID } from "./instances.ts";
import { textAt } from "./xml.ts";

/** On the Nitro system, this file has the ID of the instance. */
export const ASSET_TAG = "/sys/devices/virtual/dmi/id/board_asset_tag";

const DENIALS = ["UnauthorizedOperation", "AccessDenied"];

/** Resolves with EC2's error code, which is DryRunOperation if the action is allowed. */
function dryRun(api: Api, action: string, id: string): Promise<string> {
  return api.call(action, { "InstanceId.1": id, DryRun: "true" }).then(
    () => "",
    (error) => (error instanceof Ec2Error ? error.ec2Code : ""),
  );
}

async function isStopDenied(api: Api, id: string): Promise<boolean> {
  // An imitation of EC2 that ignores DryRun would stop the node.
  const hasDryRun = (await dryRun(api, "DescribeInstances", id)) === "DryRunOperation";
  return hasDryRun && DENIALS.includes(await dryRun(api, "StopInstances", id));
}

async function isProtected(api: Api, id: string): Promise<boolean> {
  const fields = { InstanceId: id, Attribute: "disableApiStop" };
  const response = await api.call("DescribeInstanceAttribute", fields).catch(() => undefined);
  return textAt(response, "disableApiStop/value") === "true";
}

/**
 * Throws if the instance could not be stopped, so that the regular power readings reveal that before the node must be
 * fenced.
 */
export async function requireStoppable({ brief }: Api, id: string): Promise<void> {
  const [isDenied, hasProtection] = await Promise.all([isStopDenied(brief, id), isProtected(brief, id)]);
  if (isDenied)
    throw new AgentError("not-configured", `${id} cannot be fenced with these credentials. Allow ec2:StopInstances.`);
  if (hasProtection) throw new AgentError("not-configured", `${id} cannot be fenced. Disable its stop protection.`);
}

async function callerId(ctx: Context): Promise<string | undefined> {
  const { metadataEndpoint } = ctx.params;
  if (metadataEndpoint === undefined) return (await ctx.fs.readText(ASSET_TAG))?.trim();

  const read = await openMetadata(briefContext(ctx), metadataEndpoint);
  return await read("meta-data/instance-id");
}

/**
 * Throws if this node's own instance is being stopped. An instance runs on for a while after its stop was accepted. It
 * has then lost the fence race, and must not stop the winner.
 */
export async function requireRunningCaller({ brief }: Api, targetId: string, ctx: Context): Promise<void> {
  const id = await callerId(ctx).catch(() => undefined);
  if (id === undefined || id === targetId || !INSTANCE_ID.test(id)) return;

  const state = (await describeId(brief, id).catch(() => undefined))?.state;
  if (state === "stopping" || state === "shutting-down")
    throw new AgentError("generic", `${targetId} was not stopped, because this node's instance ${id} is ${state}.`);
}
