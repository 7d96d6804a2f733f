// Finds the instance behind a target. While a zone is disrupted, EC2 fails every search by name, and every description
// of an instance in that zone. So a name falls back on the ID that it had, and a stop needs no description.

import { AgentError } from "systole/sdk";
import { KnownIds } from "../shared/known-ids.ts";
import { type Api, type Context, Ec2Error } from "./api.ts";
import { elementsAt, textAt, type XmlElement } from "./xml.ts";

export const INSTANCE_ID = /^i-([0-9a-f]{8}|[0-9a-f]{17})$/;
/** Keeps a page below the size limit of a response. */
export const PAGE = { MaxResults: "50" };

function instanceOf(item: XmlElement) {
  const tag = elementsAt(item, "tagSet/item").find((one) => textAt(one, "key") === "Name");
  return {
    id: textAt(item, "instanceId"),
    name: textAt(tag, "value"),
    state: textAt(item, "instanceState/name"),
    reason: textAt(item, "stateReason/code"),
  };
}

export type Instance = ReturnType<typeof instanceOf>;

/** Reads all pages of DescribeInstances. A page can be empty although more follow. */
export async function describe(api: Api, fields: Readonly<Record<string, string>>): Promise<Instance[]> {
  const instances: Instance[] = [];
  let NextToken = "";
  do {
    const page = await api.call("DescribeInstances", NextToken === "" ? fields : { ...fields, NextToken });
    instances.push(...elementsAt(page, "reservationSet/item/instancesSet/item").map(instanceOf));
    NextToken = textAt(page, "nextToken");
  } while (NextToken !== "");
  return instances;
}

export async function describeId(api: Api, id: string): Promise<Instance> {
  const instance = (await describe(api, { "InstanceId.1": id })).find((candidate) => candidate.id === id);
  if (instance !== undefined) return instance;
  throw new AgentError("not-configured", `EC2 has no instance "${id}". Check region and pcmk_host_map.`);
}

/**
 * A terminated instance does not count: it stays listed for an hour, while the node may run on a replacement that lacks
 * the tag.
 */
function hasName({ name, state }: Instance, wanted: string): boolean {
  return name === wanted && state !== "terminated";
}

async function search(api: Api, name: string): Promise<Instance[]> {
  const found = await describe(api, { ...PAGE, "Filter.1.Name": "tag:Name", "Filter.1.Value.1": name });
  // Compare again, because * and ? are wildcards in a filter.
  return found.filter((instance) => hasName(instance, name));
}

async function mayRun(api: Api, id: string): Promise<boolean> {
  try {
    const instances = await describe(api, { "InstanceId.1": id });
    return instances.some(({ state }) => state !== "stopped" && state !== "terminated");
  } catch (error) {
    if (error instanceof Ec2Error && error.ec2Code === "InvalidInstanceID.NotFound") return false;
    throw error;
  }
}

async function uniqueAmong(found: readonly Instance[], api: Api, name: string, known: KnownIds): Promise<Instance> {
  const [instance] = found;
  if (instance === undefined)
    throw new AgentError(
      "not-configured",
      `EC2 has no instance "${name}". Check region and pcmk_host_map. A terminated instance counts only by its ID.`,
    );
  if (found.length > 1) {
    await known.write(found.map(({ id }) => id));
    throw new AgentError("not-configured", `Several instances are named "${name}". Write the ID in pcmk_host_map.`);
  }

  await known.adopt(instance.id, (id) => mayRun(api, id));
  return instance;
}

/**
 * Resolves a target, which is an ID or a name. A name is searched for. If exactly one ID is remembered for it, the
 * search is brief, and that ID is used if the search fails. `readId` describes an instance, or stands in for a
 * description.
 */
async function resolve(api: Api, target: string, ctx: Context, readId: (id: string) => Promise<Instance>) {
  if (INSTANCE_ID.test(target)) return await readId(target);

  const known = new KnownIds(ctx, ctx.params.region, target);
  const [id, ...namesakes] = await known.read();
  if (id !== undefined && namesakes.length === 0) {
    // `api.brief` times out soon, and does not retry.
    const found = await search(api.brief, target).catch(() => undefined);
    if (found !== undefined) return await uniqueAmong(found, api, target, known);

    const instance = await readId(id);
    if (hasName(instance, target)) return instance;
  }

  return await uniqueAmong(await search(api, target), api, target, known);
}

export function findInstance(api: Api, target: string, ctx: Context): Promise<Instance> {
  return resolve(api, target, ctx, (id) => describeId(api, id));
}

/** Like `findInstance`, but the state is "unknown" if EC2 does not describe the instance at once. */
export function findInstanceToStop(api: Api, target: string, ctx: Context): Promise<Instance> {
  return resolve(api, target, ctx, (id) =>
    describeId(api.brief, id).catch(() => ({ id, name: target, state: "unknown", reason: "" })),
  );
}
