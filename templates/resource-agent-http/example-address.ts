// Example agent for a resource behind an HTTP API: a floating IP, which a cloud assigns to the server that is named as
// the node. GET and PUT both answer { "server": NAME or null }. Replace the request with that of your provider.

import { type Context, checkTimeMs, defineResourceAgent, pollUntil, Secret, type Static, Type } from "systole/sdk";

const parameters = Type.Object({
  url: Type.String({ description: "Address of the API, such as https://api.example.net", pattern: "^https?://[^/]+$" }),
  address: Type.String({ description: "The floating IP", pattern: "^[0-9a-f.:]+$" }),
  token: Secret("API token that may read and assign the address"),
});
const permissions = { net: ["{url}/v1/floating-ips/{address}"] } as const;
type Ctx = Context<Static<typeof parameters>, typeof permissions>;

/** Returns the state on this node, after the change if there is one. No error is a state, not even 401 or 404. */
async function request({ params, node, remainingMs, signal }: Ctx, change?: { server: string | null }) {
  try {
    const response = await fetch(`${params.url}/v1/floating-ips/${params.address}`, {
      ...(change && { method: "PUT", body: JSON.stringify(change) }),
      headers: { authorization: `Bearer ${params.token}`, "content-type": "application/json" },
      // Give up before the call times out: a monitor that times out has failed.
      signal: AbortSignal.timeout(checkTimeMs(Math.min(remainingMs(), 20_000))),
    });
    if (!response.ok) return { unknown: `The API answered ${response.status}.` };

    const { server }: { server?: unknown } = JSON.parse(await response.text());
    if (server !== null && typeof server !== "string") return { unknown: "The API's answer names no server." };
    return server === node ? "running" : "stopped";
  } catch (error) {
    signal.throwIfAborted();
    return { unknown: `The API gave no usable answer: ${error}` };
  }
}

/** Reads first, so that a stop leaves another node's address alone. Retries, because a failed stop fences the node. */
async function changeTo(ctx: Ctx, wanted: "running" | "stopped"): Promise<void> {
  const change = { server: wanted === "running" ? ctx.node : null };
  await pollUntil(ctx, { interval: 3_000 }, async () => {
    const before = await request(ctx);
    const after = before === wanted || typeof before === "object" ? before : await request(ctx, change);
    if (typeof after === "object") ctx.log.warn(after.unknown);
    return after === wanted;
  });
}

export default defineResourceAgent({
  name: "example-address",
  summary: "A floating IP that a cloud's API assigns to the node",
  strict: true,
  parameters,
  permissions,
  timeouts: { monitor: "20s", start: "2min", stop: "2min" },
  exclusive: { reason: "The address belongs to one server at a time" },
  // A new token needs no restart.
  reloadable: ["token"],

  monitor: (ctx) => request(ctx),
  // Takes the address from any server: a fenced node could not release it.
  start: (ctx) => changeTo(ctx, "running"),
  stop: (ctx) => changeTo(ctx, "stopped"),
});
