// Lists the programs, configuration files, extensions and the data directories of an instance.

import type { ResourcePaths } from "systole/sdk";
import { namesIn } from "../../shared/file-queries.ts";
import { parentOf, resolvePath } from "../../shared/path-names.ts";
import { hasData } from "../files.ts";
import { findDamage } from "../health/damage.ts";
import { linkedPaths } from "../layout.ts";
import { type Ctx, PASSWORD_FILES } from "../parameters.ts";
import { userFiles } from "../user-files.ts";
import { readConfiguration } from "./configuration.ts";

const PROGRAMS = ["postgres", "psql", "pg_ctl", "pg_isready", "pg_controldata", "pg_rewind", "pg_basebackup"];
const SHARED_DIRECTORIES = ["extension", "timezonesets", "tsearch_data"];
/** Every data directory has these. A standby can run for a long time without some of them. */
const FIXED_ENTRIES = [
  ...["PG_VERSION", "base", "global/pg_control", "global/pg_filenode.map", "pg_commit_ts", "pg_logical/mappings"],
  ...["pg_logical/snapshots", "pg_multixact/members", "pg_multixact/offsets", "pg_notify", "pg_replslot"],
  ...["pg_snapshots", "pg_subtrans", "pg_tblspc", "pg_twophase", "pg_wal/archive_status", "pg_xact"],
];

/**
 * The library and share directories for a program directory, as Debian, RHEL and the PostgreSQL project's RPMs lay them
 * out.
 */
function installationOf(binaries: string): { libraries: string; shared: string } {
  if (binaries === "/usr/bin") return { libraries: "/usr/lib64/pgsql", shared: "/usr/share/pgsql" };

  const prefix = parentOf(binaries);
  const isDebian = prefix.startsWith("/usr/lib/postgresql/");
  return {
    libraries: resolvePath(prefix, "lib"),
    shared: isDebian ? prefix.replace("/lib/", "/share/") : resolvePath(prefix, "share"),
  };
}

/**
 * The installed modules, extensions and time zones. A standby replays without most of these, and misses them only after
 * its promotion.
 */
async function installedFiles(ctx: Ctx, settings: ReadonlyMap<string, string>): Promise<string[]> {
  const { libraries, shared } = installationOf(ctx.params.binaries);
  const modules = (await namesIn(userFiles(ctx), libraries)).filter((name) => /.\.so$/.test(name));
  const zones = ["timezone", "log_timezone"].flatMap((name) => settings.get(name) || []);
  return [
    ...modules.map((name) => `${libraries}/${name}`),
    ...SHARED_DIRECTORIES.map((name) => `${shared}/${name}`),
    ...zones.map((zone) => `/usr/share/zoneinfo/${zone}`),
  ];
}

export async function paths(ctx: Ctx): Promise<ResourcePaths> {
  const { binaries, dataDirectory, user, walDirectory } = ctx.params;
  const { files, optionalFiles, hostCredentials, settings } = await readConfiguration(ctx);
  const isInitialized = await hasData(ctx);

  // The agent writes this file on each node, and the first copy brings the others in the data directory.
  files.delete(`${dataDirectory}/postgresql.auto.conf`);
  const needed = [...files].filter((path) => isInitialized || !path.startsWith(`${dataDirectory}/`));
  const fixed = isInitialized ? FIXED_ENTRIES.map((name) => `${dataDirectory}/${name}`) : [];
  const listed = {
    user,
    programs: PROGRAMS.map((name) => `${binaries}/${name}`),
    configuration: needed.filter((path) => !optionalFiles.has(path) && !hostCredentials.includes(path)),
    individual: [...needed.filter((path) => hostCredentials.includes(path)), ...fixed],
    optional: [...optionalFiles, ...(await installedFiles(ctx, settings)), ...PASSWORD_FILES],
    ...(isInitialized && (await findDamage(ctx))),
  };
  if (isInitialized) return { ...listed, replicated: [dataDirectory, ...(await linkedPaths(ctx)).values()] };

  const replicated = walDirectory === undefined ? [dataDirectory] : [dataDirectory, walDirectory];
  return { ...listed, replicated, incomplete: `${dataDirectory} holds no database yet.` };
}
