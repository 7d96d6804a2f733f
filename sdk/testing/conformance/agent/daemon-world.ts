// The fake world that follows from the declarations of `defineDaemon`: its files, and a server for its health check.

import { addressesOf, fill, fillUrl } from "../../../daemon/declarations.ts";
import type { AnyDaemonSpec } from "../../../daemon/spec.ts";
import { systemFailure } from "../../fake-pipe.ts";
import type { ScriptedServer } from "../../fake-sockets.ts";
import { createFakeWorld, type FakeWorld } from "../../fakes.ts";
import type { ParameterValues } from "../harness.ts";

/** Undefined unless `defineDaemon` has made the agent. The key is the same in all copies of the SDK. */
export function declarationsOf(agent: object): AnyDaemonSpec | undefined {
  return Reflect.get(agent, Symbol.for("systole.daemon"));
}

/** Whether the declarations promise a search for copies. */
export function declaresSearch(agent: object, params: ParameterValues): boolean {
  const spec = declarationsOf(agent);
  if (spec?.copies === undefined) return spec !== undefined;
  return spec.copies(createFakeWorld().context(params)) !== undefined;
}

export function daemonWorld(agent: object, params: ParameterValues) {
  const spec = declarationsOf(agent);
  if (spec === undefined) return undefined;
  const { health, configuration, data } = spec;
  const ctx = createFakeWorld().context(params);

  let status = 200;
  const serve = () => {
    if (world.daemon() === undefined) throw systemFailure("The connection was refused", "ECONNREFUSED");
    return { status };
  };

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
  const files = [...fill(ctx, configuration), ...fill(ctx, data).map((directory) => `${directory}/data`)];
  const world: FakeWorld = createFakeWorld({
    files: Object.fromEntries(files.map((path) => [path, ""])),
    urls: url === undefined ? {} : { [url]: serve },
    servers,
  });
  return {
    world,
    state: (): "running" | "stopped" => (world.daemon() === undefined ? "stopped" : "running"),
    busy(how: "login" | "connections") {
      status = how === "login" ? 401 : 429;
    },
  };
}
