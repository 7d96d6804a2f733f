// Fills in the program, configuration file, user and port where the parameters leave them open.

import { matchesSchema, parseJson } from "systole/sdk";
import { firstExisting } from "../shared/locations.ts";
import { readConfiguration } from "./configuration.ts";
import { type Configured, type Ctx, Installation, PROGRAM_FILES } from "./parameters.ts";

/** State key: what the running server was started with. Its files may have changed since. */
const STARTED_WITH = "started-with";

const DEFAULTS: Installation = {
  program: "redis-server",
  configuration: "/etc/redis/redis.conf",
  user: "redis",
  port: 6379,
};
const REDIS_FILES = [DEFAULTS.configuration, "/etc/redis.conf"];
const VALKEY_FILE = "/etc/valkey/valkey.conf";

async function findInstallation(ctx: Configured): Promise<Installation> {
  const { params } = ctx;
  const find = (paths: readonly string[]) => firstExisting(ctx, paths).catch(() => undefined);
  const prefersValkey = (params.program ?? (await find(PROGRAM_FILES)))?.endsWith("valkey-server") === true;
  const candidates = prefersValkey ? [VALKEY_FILE, ...REDIS_FILES] : [...REDIS_FILES, VALKEY_FILE];
  const configuration = params.configuration ?? (await find(candidates)) ?? DEFAULTS.configuration;

  const { settings } = await readConfiguration(ctx, configuration);
  const tlsPort = params.tlsCa === undefined ? 0 : Number(settings.get("tls-port"));
  const port = tlsPort || Number(settings.get("port")) || DEFAULTS.port;

  const isValkey = configuration.startsWith("/etc/valkey/") || (prefersValkey && params.program === undefined);
  return { ...DEFAULTS, ...(isValkey && { program: "valkey-server", user: "valkey" }), configuration, port };
}

async function defaultsOf(ctx: Configured): Promise<Installation> {
  if (!ctx.params.siteDefaults) return DEFAULTS;

  const started = parseJson(await ctx.state.get(STARTED_WITH));
  if (matchesSchema(Installation, started) && (await ctx.daemon.adopt()).identity !== undefined) return started;
  return await findInstallation(ctx);
}

export async function recordInstallation({ state, params }: Ctx): Promise<void> {
  const { program, configuration, user, port } = params;
  await state.set(STARTED_WITH, JSON.stringify({ program, configuration, user, port }));
}

/** Gives a function of the agent complete parameters. */
export function withDefaults<Rest extends readonly unknown[], Result>(
  operation: (ctx: Ctx, ...rest: Rest) => Promise<Result>,
): (ctx: Configured, ...rest: Rest) => Promise<Result> {
  return async (ctx, ...rest) => operation({ ...ctx, params: { ...(await defaultsOf(ctx)), ...ctx.params } }, ...rest);
}
