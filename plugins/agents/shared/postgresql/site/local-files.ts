// Keeps a node's own configuration and certificates through a rewind or a copy, which replace the whole data directory.
// They wait outside of it until the data is complete, so a transfer may be interrupted at any point.

import { matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import { parentOf, resolvePath } from "../../path-names.ts";
import { hasData } from "../files.ts";
import { canWrite, entriesOf, lines, realPath, succeeds } from "../layout.ts";
import type { Ctx } from "../parameters.ts";
import { type Configuration, readConfiguration } from "./configuration.ts";

/** State key, set while a complete backup of the files exists. */
const BACKUP = "local-files";
/** Such files are kept even if no setting names them. */
const LOCAL_SUFFIX = /\.(conf|crt|cer|key|pem|crl|keytab)$/;
/** These entries always come from the primary, even if they are links or hold a configuration file. */
const DATABASE_ENTRY =
  /^(base|global|pg_(commit_ts|dynshmem|logical|multixact|notify|replslot|serial|snapshots|stat|stat_tmp|subtrans|tblspc|twophase|wal|xact))$/;

const Backup = Type.Object({
  directory: Type.String(),
  /** Entries of the data directory. */
  names: Type.Array(Type.String()),
  /** Optional includes, which the node must not inherit if it lacks them. */
  optionalNames: Type.Array(Type.String()),
});
type Backup = Static<typeof Backup>;

async function currentBackup({ state }: Ctx): Promise<Backup | undefined> {
  const backup = parseJson(await state.get(BACKUP));
  return matchesSchema(Backup, backup) ? backup : undefined;
}

/** `data`: the data directory without links. */
async function localEntries(ctx: Ctx, data: string, { files, directories, optionalFiles }: Configuration) {
  const entriesWith = (paths: readonly string[]): string[] =>
    [data, ctx.params.dataDirectory]
      .flatMap((root) =>
        paths.flatMap((path) => (path.startsWith(`${root}/`) ? path.slice(root.length + 1).split("/", 1) : [])),
      )
      .filter((name) => !DATABASE_ENTRY.test(name));

  const tests = ["-mindepth", "1", "-maxdepth", "1", "(", "-type", "l", "-o", "-readable", ")"];
  const entries = (await lines(ctx, "find", data, ...tests, "-printf", "%f\\t%l\\n")).map((line) => line.split("\t"));
  const unnamed = entries.filter(
    ([name = "", link]) => !DATABASE_ENTRY.test(name) && (link || LOCAL_SUFFIX.test(name)),
  );

  const paths = [...files, ...directories, ...unnamed.flat().map((path) => resolvePath(data, path))];
  const wanted = entriesWith([...paths, ...(await lines(ctx, "realpath", "-m", ...paths))]);
  const names = entries.map(([name = ""]) => name).filter((name) => wanted.includes(name));
  return { names, optionalNames: entriesWith([...optionalFiles]) };
}

function below(directory: string, names: readonly string[]): string[] {
  return names.map((name) => `${directory}/${name}`);
}

async function copyDurably(ctx: Ctx, names: readonly string[], source: string, target: string): Promise<void> {
  await lines(ctx, "cp", "-a", "-t", target, ...below(source, names));
  const copies: string[] = [];
  for (const path of below(target, names)) copies.push(...(await lines(ctx, "find", path, "-type", "f,d")));
  await lines(ctx, "sync", "--", ...copies, target, parentOf(target));
}

/** Called once the data directory is complete, and has the files again. */
export async function discardLocalFiles(ctx: Ctx): Promise<void> {
  const backup = await currentBackup(ctx);
  if (backup === undefined) return;

  await ctx.state.remove(BACKUP);
  await succeeds(ctx, "rm", "-rf", backup.directory);
}

/** After an interrupted transfer the earlier backup stays, because the data directory may have the primary's files. */
export async function saveLocalFiles(ctx: Ctx): Promise<void> {
  const { dataDirectory, socket, port } = ctx.params;
  if ((await currentBackup(ctx)) !== undefined && !(await hasData(ctx))) return;
  await discardLocalFiles(ctx);
  if ((await entriesOf(ctx, dataDirectory)).length === 0) return;

  const data = await realPath(ctx, dataDirectory);
  const configuration = await readConfiguration(ctx);
  const entries = await localEntries(ctx, data, configuration);
  if (entries.names.length === 0) return;

  // Unlike a copy, a rewind needs no access to the parent directory.
  const directory = `${(await canWrite(ctx, parentOf(data))) ? data : `${socket}/${port}`}.systole-files`;
  await lines(ctx, "rm", "-rf", directory);
  await lines(ctx, "mkdir", "-m", "700", directory);
  await copyDurably(ctx, entries.names, data, directory);

  // The server accepts a key that its group can read only from root, and the copy belongs to the user.
  const key = await realPath(ctx, resolvePath(data, configuration.settings.get("ssl_key_file") ?? "server.key"));
  if (key.startsWith(`${data}/`)) await succeeds(ctx, "chmod", "go=", directory + key.slice(data.length));
  await ctx.state.set(BACKUP, JSON.stringify({ directory, ...entries } satisfies Backup));
}

/** pg_rewind fails at a link or a read-only file. Only those that were saved are removed. */
export async function removeUnwritableFiles(ctx: Ctx): Promise<void> {
  for (const path of below(ctx.params.dataDirectory, (await currentBackup(ctx))?.names ?? []))
    await succeeds(ctx, "find", path, "(", "-type", "l", "-o", "-type", "f", "!", "-writable", ")", "-delete");
}

/** Replaces the primary's files in `target`, a rewound or copied data directory. */
export async function restoreLocalFiles(ctx: Ctx, target: string): Promise<void> {
  const backup = await currentBackup(ctx);
  if (backup === undefined) return;
  const { directory, names, optionalNames } = backup;
  if ((await entriesOf(ctx, directory)).length === 0)
    return ctx.log.warn(`${directory} was deleted, so this node gets the primary's ${names.join(", ")}. Check them.`);

  await lines(ctx, "rm", "-rf", ...below(target, [...names, ...optionalNames]));
  await copyDurably(ctx, names, directory, target);
}
