// Fills in the parameters that a resource leaves open, from the installation on this node.

import { matchesSchema, parseJson } from "systole/sdk";
import { firstExisting } from "../../shared/locations.ts";
import { primaryOf, readPeers } from "../../shared/replication/peers.ts";
import { REPLACE } from "../copy.ts";
import { dataVersion } from "../files.ts";
import { currentJob } from "../jobs.ts";
import { type Ctx, FIXED_DEFAULTS, type GivenCtx, Installation, versionDirectories } from "../parameters.ts";
import { LAUNCHED_WITH } from "../server.ts";
import { readSettings } from "./configuration.ts";

function filled(given: GivenCtx, defaults: Partial<Installation>): Ctx {
  return { ...given, params: { ...FIXED_DEFAULTS, ...defaults, ...given.params } };
}

/** Newest first. */
async function installedVersions({ fs }: Ctx): Promise<number[]> {
  const entries = [...((await fs.list("/usr/lib/postgresql")) ?? []), ...((await fs.list("/usr")) ?? [])];
  return entries.flatMap(({ name }) => Number(name.replace("pgsql-", "")) || []).sort((left, right) => right - left);
}

async function findBinaries(ctx: Ctx, version: number | undefined): Promise<string> {
  const fallbacks = [FIXED_DEFAULTS.binaries, "/usr/bin"];
  const directories =
    version === undefined
      ? [...fallbacks, ...(await installedVersions(ctx)).flatMap(versionDirectories)]
      : [...versionDirectories(version), ...fallbacks];

  const servers = directories.map((directory) => `${directory}/postgres`);
  return (await firstExisting(ctx, servers))?.replace(/\/postgres$/, "") ?? directories[0] ?? FIXED_DEFAULTS.binaries;
}

/** Finds a postgresql.conf outside the data directory, where Debian and Ubuntu keep it. */
async function findConfiguration({ fs, params }: Ctx): Promise<Pick<Installation, "configuration">> {
  const [, cluster] = /^\/var\/lib\/postgresql\/(\d+\/[^/]+)$/.exec(params.dataDirectory) ?? [];
  const exists = async (path: string) => (await fs.stat(path, { followLinks: false })) !== undefined;
  if (cluster === undefined || (await exists(`${params.dataDirectory}/postgresql.conf`))) return {};

  const configuration = `/etc/postgresql/${cluster}/postgresql.conf`;
  return (await exists(configuration)) ? { configuration } : {};
}

async function detect(given: GivenCtx): Promise<Partial<Installation>> {
  const ctx = filled(given, {});
  // The version and the port that the primary has published.
  const upstream = async () => primaryOf(await readPeers(ctx).catch(() => []))?.notice?.server;
  // Data that is about to be replaced by a copy needs the primary's version.
  const version = async () =>
    (await ctx.state.get(REPLACE)) === undefined
      ? ((await dataVersion(ctx)) ?? (await upstream())?.version)
      : ((await upstream())?.version ?? (await dataVersion(ctx)));
  const binaries = given.params.binaries ?? (await findBinaries(ctx, await version()));
  if (!given.params.siteDefaults) return { binaries };

  const file = await findConfiguration(ctx);
  const { settings } = await readSettings(filled(given, file));
  // All nodes use one port, and a node without data may have no configuration yet.
  const port = (await upstream())?.port ?? (Number(settings.get("port")) || FIXED_DEFAULTS.port);
  const [socket = FIXED_DEFAULTS.socket] =
    /(?<=^|[\s,"])\/[^\s,"]*/.exec(settings.get("unix_socket_directories") ?? "") ?? [];
  return { ...file, binaries, port, socket };
}

/** A running server keeps the values of its start, and its disk is not touched for them. */
async function resolve(given: GivenCtx, mayGuess: boolean): Promise<Ctx> {
  const stored = parseJson(await given.state.get(LAUNCHED_WITH));
  const launched = filled(given, matchesSchema(Installation, stored) ? stored : {});
  if ((await given.daemon.adopt()).identity !== undefined && (await currentJob(launched)) === undefined)
    return launched;

  try {
    return filled(given, await detect(given));
  } catch (error) {
    if (mayGuess) return launched;
    throw error;
  }
}

/**
 * Gives a function of the agent complete parameters. `mayGuess`: it must also work without the user or a readable disk,
 * and then gets the values of the last start.
 */
export function withDefaults<Args extends readonly unknown[], Result>(
  call: (ctx: Ctx, ...args: Args) => Promise<Result>,
  { mayGuess = false } = {},
): (given: GivenCtx, ...args: Args) => Promise<Result> {
  return async (given, ...args) => await call(await resolve(given, mayGuess), ...args);
}
