// The fakes that follow from the declarations of `defineDaemon`: its files, and a server for its health check.

import { addressesOf, fill, fillUrl } from "../../../daemon/declarations.ts";
import type { AnyDaemonSpec } from "../../../daemon/spec.ts";
import { systemFailure } from "../../fake-pipe.ts";
import type { ScriptedServer } from "../../fake-sockets.ts";
import { createFakeWorld, type FakeWorld } from "../../fakes.ts";
import { lackOf } from "../../unscripted.ts";
import type { ParameterValues } from "../harness.ts";
import { type Router, routed } from "../routing.ts";
import type { AgentWorld } from "./service.ts";

/**
 * The declarations of an agent that `defineDaemon` has made; undefined for other agents. `Symbol.for` gives the same
 * key in all copies of the SDK.
 */
export function declarationsOf(agent: object): AnyDaemonSpec | undefined {
  return Reflect.get(agent, Symbol.for("systole.daemon"));
}

/** Whether the declarations promise a search for copies. */
export function declaresSearch(agent: object, params: ParameterValues): boolean {
  const spec = declarationsOf(agent);
  if (spec?.copies === undefined) return spec !== undefined;
  return spec.copies(createFakeWorld().context(params)) !== undefined;
}

/** Adds the declared files that the world lacks. */
export function addDeclaredFiles(
  { configuration, data }: AnyDaemonSpec,
  params: ParameterValues,
  given: AgentWorld,
): void {
  const { files } = "world" in given ? given.world : given;
  const ctx = createFakeWorld().context(params);
  const isLacking = (path: string): boolean =>
    ![...files.keys()].some((known) => `${known}/`.startsWith(path.replace(/\/?$/, "/")));

  for (const path of fill(ctx, configuration).filter(isLacking)) files.set(path, "");
  for (const path of fill(ctx, data).filter(isLacking)) files.set(`${path}/data`, "");
}

/** A world that has only the server of the health check. `serve` returns its HTTP status. */
function healthWorld(spec: AnyDaemonSpec, params: ParameterValues, serve: () => { status: number }): FakeWorld {
  const { health } = spec;
  const ctx = createFakeWorld().context(params);

  const servers: Record<string, ScriptedServer> = {};
  if (typeof health === "object") {
    const converse: ScriptedServer = async ({ read, write }) => {
      if (health.send) await read();
      await write(Buffer.from(`${serve().status === 200 ? health.expect : "(busy)"}\r\n`, "latin1"));
    };
    for (const address of addressesOf(spec, ctx))
      servers[address.protocol === "unix" ? address.path : `${address.host}:${address.port}`] = converse;
  }

  const url = typeof health === "string" ? fillUrl(ctx, health) : undefined;
  return createFakeWorld({ urls: url === undefined ? {} : { [url]: serve }, servers });
}

/** Sends a request to the author's world, and to the derived server only if that world has no fake for it. */
const ifUnscripted: Router = (_request, here, there) =>
  here().catch((error: unknown) => (lackOf(error) === undefined ? Promise.reject(error) : there()));

/** Adds all that follows from the declarations. What the given world fakes itself takes precedence. */
export function withDeclaredFakes(spec: AnyDaemonSpec, params: ParameterValues, given: AgentWorld): AgentWorld {
  const machine = "world" in given ? given.world : given;
  addDeclaredFiles(spec, params, machine);

  let status = 200;
  const servers = healthWorld(spec, params, () => {
    if (machine.daemon() === undefined) throw systemFailure("The connection was refused", "ECONNREFUSED");
    return { status };
  });
  const world: FakeWorld = {
    ...machine,
    context: (values, options) => routed(machine.context(values, options), servers.context({}, options), ifUnscripted),
  };

  // The kit cannot derive the actual state of a promotable daemon, because the fake daemon does not show its role.
  if (!("world" in given) && spec.promotion !== undefined) return world;

  const state = () => (machine.daemon() === undefined ? "stopped" : "running");
  const busy = (how: "login" | "connections"): void => {
    status = how === "login" ? 401 : 429;
  };
  return { state, ...(typeof spec.health !== "function" && { busy }), ...("world" in given && given), world };
}
