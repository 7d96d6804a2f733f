// A fake cloud with floating IPs and servers. It wants a login, and carries out each command as a task that takes time.

import { createFakeWorld, type FakeWorldOptions, type ScriptedOrigin } from "systole/sdk/testing";

export const API = "https://api.example.net";
export const KEY = "k3y-of-the-account";
export const ADDRESS = "203.0.113.9";

const json = (status: number, value: unknown) => ({ status, text: JSON.stringify(value) });

export function fakeCloud({
  taskMs = 8_000,
  origin = API,
  ...options
}: FakeWorldOptions & { taskMs?: number; origin?: string } = {}) {
  const holders = new Map<string, string | null>([[ADDRESS, null]]);
  const servers = new Map(["victim", "bystander"].map((name) => [name, { power: "on", desiredPower: "on" }]));
  const tasks: { dueMs: number; finish: (() => unknown) | undefined }[] = [];
  let refusal: number | undefined;

  function catchUp(): void {
    for (const task of tasks.filter(({ dueMs }) => dueMs <= world.nowMs())) {
      task.finish?.();
      task.finish = undefined;
    }
  }

  const begin = (finish: () => unknown) =>
    json(202, { task: tasks.push({ dueMs: world.nowMs() + taskMs, finish }) - 1 });

  const respond: ScriptedOrigin = ({ method, url, headers, body }) => {
    catchUp();
    const [, kind, name = ""] = url.pathname.split("/");
    if (refusal !== undefined) return json(refusal, { error: "refused" });
    if (kind === "login") return body.includes(KEY) ? json(200, { token: "t1" }) : json(401, {});
    if (headers["authorization"] !== "Bearer t1" && headers["authorization"] !== `Bearer ${KEY}`) return json(401, {});

    const task = kind === "tasks" ? tasks[Number(name)] : undefined;
    if (task !== undefined) return json(200, { isDone: task.finish === undefined });

    if (kind === "ips" && holders.has(name))
      return method === "GET"
        ? json(200, { holder: holders.get(name) })
        : begin(() => holders.set(name, JSON.parse(body).holder));

    const server = kind === "servers" ? servers.get(name) : undefined;
    if (server === undefined) return json(404, { error: "not found" });
    if (method === "GET") return json(200, server);

    const { power } = JSON.parse(body);
    server.desiredPower = power;
    return begin(() => Object.assign(server, { power }));
  };

  const world = createFakeWorld({ node: "n1", ...options, origins: { [origin]: respond, ...options.origins } });
  return {
    world,
    /** The service of the machine with this id. */
    serviceOf: (id: string) => ({
      world,
      state() {
        catchUp();
        return holders.get(ADDRESS) === id ? ("running" as const) : ("stopped" as const);
      },
      kill: () => void holders.set(ADDRESS, null),
      hang() {},
      busy(how: "login" | "connections") {
        refusal = how === "login" ? 401 : 429;
      },
    }),
    power(name: string) {
      catchUp();
      return servers.get(name)?.power === "off" ? ("off" as const) : ("on" as const);
    },
  };
}
