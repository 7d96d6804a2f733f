// Fences virtual machines through the REST API of their provider. example-cloud.mock.ts serves that API. Replace the requests by those of yours.

import { AgentError, defineFenceDevice, Secret, type Static, Type } from "systole/sdk";

const parameters = Type.Object({
  url: Type.String({ description: "Address of the API, such as https://api.example.net", pattern: "^https?://[^/]+$" }),
  token: Secret("API token that may read and switch the servers"),
});
type Params = Static<typeof parameters>;

interface Server {
  readonly id: string;
  readonly name: string;
  readonly status: string;
}

/** The standard `fetch`, limited to `permissions.net`. It ends at the deadline of the call. */
async function request({ url, token }: Params, path: string, body?: object): Promise<Response> {
  const response = await fetch(`${url}/v1/${path}`, {
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    ...(body === undefined ? {} : { method: "POST", body: JSON.stringify(body) }),
  });
  // An error says nothing about the power. Not even 404 means "off": the token may belong to another account.
  if (!response.ok) throw new AgentError("generic", `The API answered ${response.status} for /v1/${path}.`);
  return response;
}

function isServer(value: unknown): value is Server {
  if (typeof value !== "object" || value === null) return false;
  return ["id", "name", "status"].every((member) => typeof Reflect.get(value, member) === "string");
}

async function listServers(params: Params): Promise<Server[]> {
  const servers: unknown = await (await request(params, "servers")).json();
  if (Array.isArray(servers) && servers.every(isServer)) return servers;
  throw new AgentError("generic", "The API answered with something other than a list of servers.");
}

/** By its whole name: "n1" must not find "n10". */
async function findServer(params: Params, name: string): Promise<Server> {
  const [server, ...others] = (await listServers(params)).filter((one) => one.name === name);
  if (server === undefined) throw new AgentError("generic", `There is no server ${name}. Check pcmk_host_map.`);
  if (others.length > 0) throw new AgentError("generic", `Several servers are named ${name}. Rename all but one.`);
  return server;
}

export default defineFenceDevice({
  name: "example-cloud",
  summary: "Switches virtual machines through a REST API",
  parameters,
  permissions: { net: ["{url}/v1/servers", "{url}/v1/servers/*/power"] },
  timeouts: { power: "10s", setPower: "20s", check: "10s" },

  // Only the one state that means "off" is "off". A paused machine can resume and write to the shared disk.
  async power(target, { params }) {
    const { status } = await findServer(params, target);
    return status === "off" ? "off" : status === "running" ? "on" : "unknown";
  },

  // Cut the power; never ask for a clean shutdown. No need to wait: the cluster reads the power afterwards.
  async setPower(target, want, { params }) {
    const { id } = await findServer(params, target);
    await request(params, `servers/${encodeURIComponent(id)}/power`, { state: want });
  },

  async list({ params }) {
    return (await listServers(params)).map(({ name }) => ({ target: name }));
  },

  // Called regularly, so that an expired token shows before a node must be fenced.
  async check({ params }) {
    await listServers(params);
  },
});
