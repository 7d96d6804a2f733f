// Fence device for instances of Amazon EC2. A target is the ID of an instance, or its tag Name.
// Source: the EC2 API reference (DescribeInstances, StopInstances, StartInstances), and the user guide on instance
// metadata.

import { AgentError, defineFenceDevice, type Power } from "systole/sdk";
import { type Api, connect, Ec2Error, parameters } from "./api.ts";
import { elementsAt, textAt, type XmlElement } from "./xml.ts";

/** Not "stopping" and "shutting-down": the instance may still run. */
const POWERS: ReadonlyMap<string, Power> = new Map([
  ["pending", "on"],
  ["running", "on"],
  ["stopped", "off"],
  ["terminated", "off"],
]);
/** Keeps a page below the size limit of a response. */
const PAGE = { MaxResults: "50" };

function instanceOf(item: XmlElement) {
  const tag = elementsAt(item, "tagSet/item").find((one) => textAt(one, "key") === "Name");
  return {
    id: textAt(item, "instanceId"),
    name: textAt(tag, "value"),
    state: textAt(item, "instanceState/name"),
    reason: textAt(item, "stateReason/code"),
  };
}

type Instance = ReturnType<typeof instanceOf>;

/** Reads all pages. One can be empty although more follow. */
async function describe(api: Api, fields: Readonly<Record<string, string>>): Promise<Instance[]> {
  const instances: Instance[] = [];
  let NextToken = "";
  do {
    const page = await api.call("DescribeInstances", NextToken === "" ? fields : { ...fields, NextToken });
    instances.push(...elementsAt(page, "reservationSet/item/instancesSet/item").map(instanceOf));
    NextToken = textAt(page, "nextToken");
  } while (NextToken !== "");
  return instances;
}

async function findInstance(api: Api, target: string): Promise<Instance> {
  const isId = /^i-([0-9a-f]{8}|[0-9a-f]{17})$/.test(target);
  const query = isId
    ? { "InstanceId.1": target }
    : { ...PAGE, "Filter.1.Name": "tag:Name", "Filter.1.Value.1": target };
  // In a filter, * and ? are wildcards.
  const found = (await describe(api, query)).filter(({ id, name }) => (isId ? id : name) === target);

  // A terminated instance stays listed for a while, beside its replacement.
  const alive = found.filter(({ state }) => state !== "terminated");
  const [instance] = [...alive, ...found];
  if (instance === undefined)
    throw new AgentError("not-configured", `EC2 has no instance "${target}". Check region and pcmk_host_map.`);
  if (alive.length > 1)
    throw new AgentError("not-configured", `Several instances are named "${target}". Write the ID in pcmk_host_map.`);
  return instance;
}

function powerOf({ id, state, reason }: Instance): Power {
  if (state === "stopped" && reason.includes("Hibernate"))
    throw new AgentError(
      "generic",
      `${id} does not count as off: it is hibernated, and would resume with its services. Terminate it, or start it cut off from the network and stop it.`,
    );
  return POWERS.get(state) ?? "unknown";
}

async function stop(api: Api, { id, state }: Instance): Promise<void> {
  if (state === "shutting-down" || state === "terminated") return;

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
  // The reading also rejects for a hibernated instance, which a start would resume.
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
      "{metadataEndpoint}/latest/api/token",
      "{metadataEndpoint}/latest/meta-data/iam/security-credentials/*",
    ],
  },
  timeouts: { power: "30s", setPower: "60s", check: "30s" },

  power: async (target, ctx) => powerOf(await findInstance(await connect(ctx), target)),

  async setPower(target, want, ctx) {
    const api = await connect(ctx);
    await (want === "on" ? start : stop)(api, await findInstance(api, target));
  },

  async list(ctx) {
    const instances = await describe(await connect(ctx), PAGE);
    return instances.map(({ id, name }) => ({ target: id, ...(name === "" ? {} : { name }) }));
  },

  async check(ctx) {
    await (await connect(ctx)).call("DescribeInstances", { MaxResults: "5" });
  },
});
