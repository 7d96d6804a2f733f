// Keeps a node's own files through a rewind or a copy, which replace the whole data directory.
// They wait outside of it until the data is complete, so a transfer may be interrupted at any point.

import { AgentError, matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import { ifFailed, isDone, systemCodeOf } from "../../shared/file-queries.ts";
import { keptSuffix } from "../../shared/kept-copies.ts";
import { parentOf, resolvePath } from "../../shared/path-names.ts";
import { readRecord } from "../../shared/replication/record.ts";
import { hasData, readControl } from "../files.ts";
import { canWrite, entriesOf, realPath, renameProblem, succeeds } from "../layout.ts";
import type { Ctx } from "../parameters.ts";
import { userFiles } from "../user-files.ts";
import { readSettings } from "./configuration.ts";
import { below, find, type LocalEntries, linkedEntries, localEntries } from "./entries.ts";

/** State key, set while a complete backup of the files exists. */
const BACKUP = "local-files";

const Backup = Type.Object({
  directory: Type.String(),
  /** Entries of the data directory. */
  names: Type.Array(Type.String()),
  /** Those of them that are restored only if the copy lacks them. */
  fallbackNames: Type.Array(Type.String()),
  /** Entries that the node must not inherit. */
  optionalNames: Type.Array(Type.String()),
});
type Backup = Static<typeof Backup>;

async function currentBackup({ state }: Ctx): Promise<Backup | undefined> {
  const backup = parseJson(await state.get(BACKUP));
  return matchesSchema(Backup, backup) ? backup : undefined;
}

/**
 * Whether the data is of another database than the cluster's. Data without a readable control file is more likely
 * damaged than foreign.
 */
async function isForeign(ctx: Ctx): Promise<boolean> {
  const record = await readRecord(ctx.record);
  const control = await readControl(ctx).catch(() => undefined);
  return record !== undefined && control !== undefined && control.database !== record.database;
}

/**
 * Makes the directories at and below this path writable. Returns the first that belongs to another user. `granted`: the
 * path as the permissions spell it.
 */
async function unlockDirectories(ctx: Ctx, path: string, granted = path): Promise<string | undefined> {
  for (const directory of await find(ctx, path, "-type", "d", "!", "-writable"))
    if (!(await isDone(userFiles(ctx).changeMode(granted + directory.slice(path.length), { add: 0o200 }))))
      return directory;
  return undefined;
}

async function copyDurably(ctx: Ctx, names: readonly string[], source: string, target: string): Promise<void> {
  for (const name of names) await userFiles(ctx).copyTree(`${source}/${name}`, `${target}/${name}`);
  for (const path of [target, parentOf(target)]) await userFiles(ctx).flush(path);
}

/** Deletes the backup. Called once the data directory is complete, and has the files again. */
export async function finishLocalFiles(ctx: Ctx): Promise<void> {
  const backup = await currentBackup(ctx);
  if (backup === undefined) return;

  // The server accepts a key that its group can read only from root, and the restored one belongs to the user.
  const data = await realPath(ctx, ctx.params.dataDirectory);
  const { settings } = await readSettings(ctx);
  const key = await realPath(ctx, resolvePath(data, settings.get("ssl_key_file") ?? "server.key"));
  if (key.startsWith(`${data}/`))
    await userFiles(ctx)
      .changeMode(ctx.params.dataDirectory + key.slice(data.length), { remove: 0o077 })
      .catch(ifFailed);

  await ctx.state.remove(BACKUP);
  await userFiles(ctx).removeTree(backup.directory).catch(ifFailed);
}

/**
 * Copies the node's files to a backup directory. After an interrupted transfer the earlier backup stays, because the
 * data directory may have the primary's files.
 */
export async function saveLocalFiles(ctx: Ctx): Promise<void> {
  const { dataDirectory, socket, port } = ctx.params;
  if ((await currentBackup(ctx)) !== undefined && !(await hasData(ctx))) return;
  await finishLocalFiles(ctx);
  if ((await entriesOf(ctx, dataDirectory)).length === 0) return;

  const data = await realPath(ctx, dataDirectory);
  const { names, settingNames, optionalNames } = await localEntries(ctx);
  if (names.length === 0) return;

  // Unlike a copy, a rewind needs no access to the parent directory.
  const directory = `${(await canWrite(ctx, parentOf(data))) ? data : `${socket}/${port}`}.systole-files`;
  await unlockDirectories(ctx, directory);
  await userFiles(ctx).removeTree(directory);
  await userFiles(ctx).createDirectory(directory);
  await copyDurably(ctx, names, dataDirectory, directory);
  await unlockDirectories(ctx, directory);

  // The settings of another database, such as the defaults of initdb, would lock this one's clients out.
  const backup: Backup = (await isForeign(ctx))
    ? { directory, names, fallbackNames: settingNames, optionalNames: [] }
    : { directory, names, fallbackNames: [], optionalNames };
  await ctx.state.set(BACKUP, JSON.stringify(backup));
}

/**
 * Why pg_rewind would fail halfway, so that a copy is needed instead: a directory that it cannot write to. Rejects if
 * there is such a directory, or files that the rewind would destroy, and the data directory cannot be renamed. Neither
 * a copy nor setting those files aside is possible then.
 */
export async function rewindObstacle(ctx: Ctx, { otherNames, logName }: LocalEntries): Promise<string | undefined> {
  const data = await realPath(ctx, ctx.params.dataDirectory);
  const locked = await unlockDirectories(ctx, data, ctx.params.dataDirectory);
  const endangered = otherNames.filter((name) => name !== logName);
  const obstacles = locked === undefined ? below(data, endangered) : [locked];
  if (obstacles.length > 0 && (await renameProblem(ctx, data)) !== undefined)
    throw new AgentError("generic", `A rewind cannot keep ${obstacles.join(", ")}. Move that out of ${data}.`);

  return locked && `pg_rewind cannot write to ${locked}, which does not belong to ${ctx.params.user}.`;
}

/**
 * Moves an entry into `kept`, by copying if it must. A rename out of a Btrfs subvolume or a directory with a project
 * quota fails, although neither is a mount point.
 */
async function moveEntry(ctx: Ctx, name: string, kept: string): Promise<void> {
  const { dataDirectory } = ctx.params;
  try {
    await userFiles(ctx).move(`${dataDirectory}/${name}`, `${kept}/${name}`);
  } catch (error) {
    if (systemCodeOf(error) !== "EXDEV") throw error;
    await copyDurably(ctx, [name], dataDirectory, kept);
    await userFiles(ctx).removeTree(`${dataDirectory}/${name}`);
  }
}

/**
 * Moves the entries that are not in the backup out of the reach of pg_rewind, into a `.kept-` directory beside the
 * data.
 */
export async function setAsideOtherFiles(ctx: Ctx, { otherNames, logName }: LocalEntries): Promise<void> {
  const data = await realPath(ctx, ctx.params.dataDirectory);
  const hasLogDisk = logName !== undefined && (await renameProblem(ctx, `${data}/${logName}`)) !== undefined;
  const names = otherNames.filter((name) => name !== logName || !hasLogDisk);
  if (names.length === 0 || (await renameProblem(ctx, data)) !== undefined) return;

  const kept = data + keptSuffix();
  await userFiles(ctx).createDirectory(kept);
  for (const name of names) await moveEntry(ctx, name, kept);
  for (const path of [kept, data, parentOf(data)]) await userFiles(ctx).flush(path);
  ctx.log.warn(`Moved ${names.join(", ")} to ${kept} before the rewind. Delete it when you do not need it.`);
}

/** Removes links and read-only files, at which pg_rewind would fail. Only files that are in the backup are removed. */
export async function removeUnwritableFiles(ctx: Ctx): Promise<void> {
  for (const path of below(ctx.params.dataDirectory, (await currentBackup(ctx))?.names ?? []))
    await succeeds(ctx, "find", path, "(", "-type", "l", "-o", "-type", "f", "!", "-writable", ")", "-delete");
}

/** Replaces the primary's files in `target`, a rewound or copied data directory. */
export async function restoreLocalFiles(ctx: Ctx, target: string): Promise<void> {
  const backup = await currentBackup(ctx);
  if (backup === undefined) return;

  const { directory, fallbackNames, optionalNames } = backup;
  const inherited = (await entriesOf(ctx, target)).filter((name) => fallbackNames.includes(name));
  // The primary may have made a tablespace of a directory meanwhile.
  const linked = await linkedEntries(ctx);
  const names = backup.names.filter((name) => !inherited.includes(name) && !linked.includes(name));
  if (names.length === 0) return;
  if ((await entriesOf(ctx, directory)).length === 0)
    return ctx.log.warn(`${directory} was deleted, so this node gets the primary's ${names.join(", ")}. Check them.`);

  for (const path of below(target, [...names, ...optionalNames])) await userFiles(ctx).removeTree(path);
  await copyDurably(ctx, names, directory, target);
}
