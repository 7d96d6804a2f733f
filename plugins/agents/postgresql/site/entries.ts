// Classifies the entries of a data directory for a rewind or a copy (a "transfer"). The database's entries come from
// the primary. All others, such as configuration files, belong to the node; local-files.ts keeps them.

import { forEachPath, ifFailed } from "../../shared/file-queries.ts";
import { resolvePath } from "../../shared/path-names.ts";
import { entriesOf, linkedPaths, realPath } from "../layout.ts";
import type { Ctx } from "../parameters.ts";
import { userFiles } from "../user-files.ts";
import { readConfiguration } from "./configuration.ts";

/** These always come from the primary, even if they are links or hold a configuration file. */
const DATABASE_ENTRIES = [
  /^pg_(commit_ts|dynshmem|logical|multixact|notify|replslot|serial|snapshots|stat|stat_tmp|subtrans|tblspc|twophase|wal|xact)$/,
  /^(base|global|PG_VERSION|backup_manifest|(backup_label|tablespace_map)(\.old)?|(standby|recovery)\.signal)$/,
  /^(postmaster\.(pid|opts)|current_logfiles|promote|logrotate|recovery\.conf|\.s\.PGSQL\..*)$/,
  // Of extensions.
  /^(pg_tde|orioledb_\w+|cstore_fdw)$/,
];
/** The limit for all entries that the configuration does not name, together. They must be copied within one monitor. */
const MAX_UNNAMED = { sizeKib: 32 * 1024, entries: 64 };

export interface LocalEntries {
  /** The entries that are restored after a transfer. */
  readonly names: string[];
  /** Those of `names` that hold settings or authentication rules, and no certificates. */
  readonly settingNames: string[];
  /** Optional includes, which the node must not inherit if it lacks them. */
  readonly optionalNames: string[];
  /** The entries that are not restored: logs, large or unreadable entries, and what may be the data of an extension. */
  readonly otherNames: string[];
  /** The log directory, if it is an entry of the data directory. */
  readonly logName: string | undefined;
}

export function below(directory: string, names: readonly string[]): string[] {
  return names.map((name) => `${directory}/${name}`);
}

/** Searches as far as the user can read. */
export async function find(ctx: Ctx, path: string, ...expression: readonly string[]): Promise<string[]> {
  const { stdout } = await ctx.run("find", [path, ...expression], { user: ctx.params.user, allowFailure: true });
  return stdout.match(/.+/g) ?? [];
}

/** The smallest of these paths that fit into the limit together. */
async function smallest(ctx: Ctx, paths: readonly string[]): Promise<string[]> {
  const usage = await forEachPath(paths, (path) => userFiles(ctx).treeSize(path).catch(ifFailed));
  const sizes = [...usage].flatMap(([path, size]) =>
    size ? { path, sizeKib: Math.ceil(size.allocatedBytes / 1024) } : [],
  );

  const fitting: string[] = [];
  let totalKib = 0;
  for (const { path, sizeKib } of sizes.sort((left, right) => left.sizeKib - right.sizeKib)) {
    totalKib += sizeKib;
    if (totalKib <= MAX_UNNAMED.sizeKib && fitting.length < MAX_UNNAMED.entries) fitting.push(path);
  }
  return fitting;
}

/** The entries in which a tablespace or the WAL lies. They are part of the database. */
export async function linkedEntries(ctx: Ctx): Promise<string[]> {
  const root = `${await realPath(ctx, ctx.params.dataDirectory)}/`;
  const inside = [...(await linkedPaths(ctx)).values()].filter((path) => path.startsWith(root));
  return inside.flatMap((path) => path.slice(root.length).split("/", 1));
}

/**
 * Sorts the node's own entries of the data directory. Those that the configuration names are always restored. The
 * others are restored, smallest first, as far as `MAX_UNNAMED` allows. Excepted are the log directory, entries with
 * unreadable files, and directories `pg_*`, which may be the data of an extension.
 */
export async function localEntries(ctx: Ctx): Promise<LocalEntries> {
  const { dataDirectory } = ctx.params;
  const data = await realPath(ctx, dataDirectory);
  const linked = await linkedEntries(ctx);
  const isLocal = (name: string) => !linked.includes(name) && !DATABASE_ENTRIES.some((pattern) => pattern.test(name));
  // The node's own top-level entries that contain these paths, with or without resolving links.
  const entriesWith = async (paths: readonly string[]): Promise<string[]> => {
    const resolved = [...paths, ...(await forEachPath(paths, (path) => realPath(ctx, path))).values()];
    const within = (root: string) =>
      resolved.flatMap((path) => (path.startsWith(`${root}/`) ? path.slice(root.length + 1).split("/", 1) : []));
    return [data, dataDirectory].flatMap(within).filter(isLocal);
  };

  const { settings, files, directories, optionalFiles, credentials } = await readConfiguration(ctx);
  const all = (await entriesOf(ctx, data)).filter(isLocal);
  const named = await entriesWith([...files, ...directories]);
  const credentialNames = await entriesWith(credentials);
  const logs = await realPath(ctx, resolvePath(data, settings.get("log_directory") ?? "log"));

  const unnamed = all.filter((name) => !named.includes(name)).map((name) => `${data}/${name}`);
  const excluded = [logs, ...(await find(ctx, data, "-maxdepth", "1", "-type", "d", "-name", "pg_*"))];
  const eligible = unnamed.filter((path) => !excluded.includes(path));
  const carried: string[] = [];
  for (const path of await smallest(ctx, eligible))
    if ((await find(ctx, path, "!", "-type", "l", "!", "-readable")).length === 0) carried.push(path);

  const names = all.filter((name) => named.includes(name) || carried.includes(`${data}/${name}`));
  return {
    names,
    settingNames: names.filter((name) => named.includes(name) && !credentialNames.includes(name)),
    optionalNames: await entriesWith([...optionalFiles]),
    otherNames: all.filter((name) => !names.includes(name)),
    logName: all.find((name) => `${data}/${name}` === logs),
  };
}
