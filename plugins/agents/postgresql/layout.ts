// Plans and installs a copy of a database's directories: data, WAL and tablespaces. Each is staged next to its target,
// and renamed into place when the copy is complete.

import { AgentError, matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import { exists, isAccessible, isDone } from "../shared/file-queries.ts";
import { CannotKeep, expectKeptCopy, keptSuffix } from "../shared/kept-copies.ts";
import { parentOf } from "../shared/path-names.ts";
import type { Ctx } from "./parameters.ts";
import { sql } from "./session.ts";
import { userFiles } from "./user-files.ts";

const STAGING = ".systole-copy";
const WAL = "pg_wal";
const MIB = 1024 * 1024;
/** The database grows during the copy, which holds WAL too. */
const SPACE_FACTOR = 1.1;

const Directory = Type.Object({
  /** Its symbolic link, relative to the data directory; empty for the data directory itself. */
  link: Type.String(),
  location: Type.String(),
  bytes: Type.Number(),
  /** `location` without symbolic links. */
  path: Type.String(),
  /** Where the copy is written: beside `path`, or into it if it is empty and cannot be renamed. */
  target: Type.String(),
});
type Directory = Static<typeof Directory>;
type Source = Pick<Directory, "link" | "location" | "bytes">;

export const CopyPlan = Type.Object({ data: Directory, linked: Type.Array(Directory) });
export type CopyPlan = Static<typeof CopyPlan>;

const Tablespaces = Type.Array(Type.Object({ link: Type.String(), location: Type.String(), bytes: Type.Number() }));
/** Adding up the files of a large database takes long. */
const TABLESPACES = `SET statement_timeout = 0; SELECT json_agg(json_build_object('link', 'pg_tblspc/' || oid, 'location', pg_tablespace_location(oid),
'bytes', pg_tablespace_size(oid))) FROM pg_tablespace`;

export function directoriesOf({ data, linked }: CopyPlan): readonly Directory[] {
  return [data, ...linked];
}

export async function succeeds({ params, run }: Ctx, program: string, ...args: readonly string[]): Promise<boolean> {
  return (await run(program, args, { user: params.user, allowFailure: true })).code === 0;
}

export async function entriesOf(ctx: Ctx, path: string): Promise<readonly string[]> {
  return (await exists(userFiles(ctx), path)) ? ((await userFiles(ctx).listNames(path)) ?? []) : [];
}

export async function realPath(ctx: Ctx, path: string): Promise<string> {
  return await userFiles(ctx).realPath(path);
}

/** Maps the links for the WAL and the tablespaces on this node to their targets. */
export async function linkedPaths(ctx: Ctx): Promise<ReadonlyMap<string, string>> {
  const data = await realPath(ctx, ctx.params.dataDirectory);
  const links = [WAL, ...(await entriesOf(ctx, `${data}/pg_tblspc`)).map((oid) => `pg_tblspc/${oid}`)];
  const paths = new Map<string, string>();
  for (const link of links) {
    const path = await realPath(ctx, `${data}/${link}`);
    if (path !== `${data}/${link}`) paths.set(link, path);
  }
  return paths;
}

/** Finds a tablespace that is missing or empty, as on an unmounted disk. PostgreSQL would start without its tables. */
export async function missingTablespace(ctx: Ctx): Promise<string | undefined> {
  const { params, run } = ctx;
  const tests = ["-mindepth", "1", "-maxdepth", "1", "(", "-type", "l", "-o", "-empty", ")"];
  const args = ["-L", `${params.dataDirectory}/pg_tblspc`, ...tests];
  const { stdout } = await run("find", args, { user: params.user, allowFailure: true });
  const [link = ""] = stdout.split("\n");
  return link === "" ? undefined : await realPath(ctx, link);
}

export async function canWrite(ctx: Ctx, path: string): Promise<boolean> {
  return await isAccessible(userFiles(ctx), path, "write");
}

/** Finds a tablespace of the primary whose directory this node lacks. */
export async function absentLocation(ctx: Ctx, primary: string): Promise<string | undefined> {
  const locations = (await sql(ctx, "SELECT pg_tablespace_location(oid) FROM pg_tablespace", primary)).split("\n");
  for (const location of locations) if (location.startsWith("/") && !(await canWrite(ctx, location))) return location;
  return undefined;
}

export async function renameProblem(ctx: Ctx, path: string): Promise<string | undefined> {
  if (await succeeds(ctx, "mountpoint", "-q", path)) return `${path} is a mount point. Use a directory below it.`;
  if (await canWrite(ctx, parentOf(path))) return undefined;
  return `${ctx.params.user} cannot write to ${parentOf(path)}. Create that directory, owned by this user.`;
}

/**
 * Chooses where the copy of one directory is written. `ownPaths`: the directories that the data on this node uses. Only
 * these may be replaced; any other must be empty.
 */
async function place(ctx: Ctx, source: Source, ownPaths: readonly string[]): Promise<Directory> {
  const path = await realPath(ctx, source.location);
  const problem = await renameProblem(ctx, path);
  // The WAL or a tablespace. An empty directory that cannot be renamed, such as a mount point, is filled in place.
  if (source.link !== "") {
    const entries = await entriesOf(ctx, path);
    if (problem !== undefined && entries.length === 0 && (await canWrite(ctx, path)))
      return { ...source, path, target: path };
    // Servers of different versions can share the location of a tablespace, with one entry each.
    const isOwn = ownPaths.includes(path) && (source.link === WAL || entries.length === 1);
    if (entries.length > 0 && !isOwn)
      throw new CannotKeep(`${path} holds files that are not part of this database. Move them away.`);
  }
  if (problem !== undefined) throw new CannotKeep(problem);
  return { ...source, path, target: `${path}${STAGING}` };
}

/**
 * Why the disks have too little room for the copy. `walBytes`: the room that must be left for the WAL of the new
 * server.
 */
export async function spaceProblem(ctx: Ctx, plan: CopyPlan, walBytes: number): Promise<string | undefined> {
  const walLink = plan.linked.some(({ link }) => link === WAL) ? WAL : "";
  const neededBytes = new Map<string, number>();
  for (const { link, path, target, bytes } of directoriesOf(plan)) {
    const directory = target === path ? path : parentOf(path);
    const free = await userFiles(ctx).freeBytes(directory);
    const disk = (await userFiles(ctx).status(directory))?.device ?? "";
    const needed = (neededBytes.get(disk) ?? 0) + bytes * SPACE_FACTOR + (link === walLink ? walBytes : 0);
    neededBytes.set(disk, needed);
    if (free < needed)
      return `${Math.ceil(needed / MIB)} MiB are needed and ${Math.floor(free / MIB)} are free beside ${path}. Free disk space.`;
  }
  return undefined;
}

/**
 * Chooses a place for each directory of the primary, or rejects with the obstacle. It removes only an unfinished copy.
 */
export async function planCopy(ctx: Ctx, primary: string): Promise<CopyPlan> {
  const { dataDirectory, walDirectory } = ctx.params;
  const tablespaces = parseJson(await sql(ctx, TABLESPACES, primary));
  if (!matchesSchema(Tablespaces, tablespaces))
    throw new AgentError("generic", `${primary} sent an unexpected response.`);

  const outside = tablespaces.filter(({ location }) => location.startsWith("/"));
  const bytes = tablespaces.reduce((sum, one) => sum + (outside.includes(one) ? 0 : one.bytes), 0);

  const own = await linkedPaths(ctx);
  if (!own.has(WAL) && (await succeeds(ctx, "mountpoint", "-q", `${dataDirectory}/${WAL}`)))
    throw new CannotKeep(`${dataDirectory}/${WAL} is a mount point. Make it a symbolic link.`);
  const wal = walDirectory ?? own.get(WAL);

  const data = await place(ctx, { link: "", location: dataDirectory, bytes }, []);
  const linked: Directory[] = [];
  for (const source of [...outside, ...(wal === undefined ? [] : [{ link: WAL, location: wal, bytes: 0 }])])
    linked.push(await place(ctx, source, [...own.values()]));

  const all = [data, ...linked];
  for (const { path } of all) {
    const outer = all.find((other) => path.startsWith(`${other.path}/`));
    if (outer !== undefined) throw new CannotKeep(`${path} lies inside ${outer.path}. Move it out.`);
  }

  for (const { path, target } of all) if (target !== path) await userFiles(ctx).removeTree(target);
  return { data, linked };
}

/** The options of pg_basebackup for the plan. */
export function copyOptions({ data, linked }: CopyPlan): readonly string[] {
  const escaped = (path: string): string => path.replaceAll("=", "\\=");
  const mappings = linked.map(({ link, location, target }) =>
    link === WAL ? `--waldir=${target}` : `--tablespace-mapping=${escaped(location)}=${escaped(target)}`,
  );
  return ["-D", data.target, ...mappings];
}

/** The data directories that were set aside, without those that hold only a node's own files. */
export async function findKeptCopies(ctx: Ctx): Promise<readonly string[]> {
  const { dataDirectory, user } = ctx.params;
  const path = await realPath(ctx, dataDirectory);
  const args = [parentOf(path), "-mindepth", "2", "-maxdepth", "2", "-path", "*.kept-*/PG_VERSION"];
  // Other directories beside the data may be unreadable.
  const { stdout } = await ctx.run("find", args, { user, allowFailure: true });
  return stdout.split("\n").flatMap((file) => (file.startsWith(`${path}.kept-`) ? parentOf(file) : []));
}

/** Renames a directory, or removes it if it is empty. */
async function setAside(ctx: Ctx, path: string, suffix: string): Promise<void> {
  if ((await isDone(userFiles(ctx).removeEmptyDirectory(path))) || !(await exists(userFiles(ctx), path))) return;
  await userFiles(ctx).move(path, `${path}${suffix}`);
  await expectKeptCopy(ctx);
  ctx.log.warn(`The replaced data is kept in ${path}${suffix}. Delete it when you do not need it.`);
}

/**
 * Moves a complete copy into place. The data directory leaves first and arrives last, so a crash leaves no mixture that
 * could start.
 */
export async function installCopy(ctx: Ctx, { data, linked }: CopyPlan): Promise<void> {
  const suffix = keptSuffix();
  const oldLinks = await linkedPaths(ctx);
  await setAside(ctx, data.path, suffix);

  // A server that is started on the kept data must not write to the live tablespaces.
  for (const [link, path] of oldLinks)
    if (linked.some((one) => one.path === path))
      await userFiles(ctx).symbolicLink(`${path}${suffix}`, `${data.path}${suffix}/${link}`);
  await userFiles(ctx).flush(parentOf(data.path));

  for (const { link, location, path, target } of linked) {
    if (target !== path) {
      await setAside(ctx, path, suffix);
      await userFiles(ctx).move(target, path);
      await userFiles(ctx).flush(parentOf(path));
    }
    await userFiles(ctx).symbolicLink(location, `${data.target}/${link}`);
    await userFiles(ctx).flush(parentOf(`${data.target}/${link}`));
  }

  await userFiles(ctx).move(data.target, data.path);
  await userFiles(ctx).flush(parentOf(data.path));
}
