// Lists the option files, the key files and the data of a server.

import type { ResourcePaths, RunOptions } from "systole/sdk";
import { parentOf, resolvePath } from "../shared/path-names.ts";
import { otherDataDirectory } from "./data-directory.ts";
import type { Ctx } from "./manifest.ts";
import { configuredLayout, readSettings, type Settings, storedLayout } from "./settings.ts";

/** Files that the server only reads, and that every node needs. */
export function keyFiles({ options, layout }: Settings): string[] {
  const files = ["file-key-management-filename", "ssl-key", "ssl-cert", "ssl-ca"].map((name) => options.get(name));
  // Without the prefix `FILE:`, this option holds the password itself.
  files.push(/^FILE:(.*)/.exec(options.get("file-key-management-filekey") ?? "")?.[1]);
  return files.flatMap((file) => (file ? resolvePath(layout.dataDirectory, file) : []));
}

/** Adds to `files` every option file that they include, directly or indirectly. */
async function addIncludes({ fs }: Ctx, files: Set<string>): Promise<void> {
  for (const file of files) {
    const text = (await fs.readText(file)) ?? "";
    for (const [, isDirectory, path = ""] of text.matchAll(/^\s*!include(dir)?[ \t]+(.*\S)/gm)) {
      if (!isDirectory) files.add(resolvePath(path));

      const entries = isDirectory ? await fs.list(resolvePath(path)) : undefined;
      for (const { name } of entries ?? []) if (name.endsWith(".cnf")) files.add(resolvePath(path, name));
    }
  }
}

/**
 * Finds the data outside the data directory: databases and tables that are symbolic links, and InnoDB tables with a
 * `DATA DIRECTORY`, which .isl files name.
 */
export async function externalTables({ params: { user }, run }: Ctx, dataDirectory: string, options: RunOptions = {}) {
  const lines = async (program: string, ...args: readonly string[]): Promise<string[]> =>
    (await run(program, args, { ...options, user, allowFailure: true })).stdout.match(/^\/.*/gm) ?? [];

  const found = await lines("find", `${dataDirectory}/`, "-maxdepth", "2", "-type", "l", "-printf", "%p\\t%l\\n");
  const links = found.map((line) => {
    const [path = "", target = ""] = line.split("\t");
    const isTable = parentOf(path) !== dataDirectory;
    return { path, directory: isTable ? parentOf(resolvePath(parentOf(path), target)) : path };
  });

  const tablespaces = await lines("grep", "-rh", "--include=*.isl", "^/", dataDirectory);
  return [...links, ...tablespaces.map(parentOf).map((path) => ({ path, directory: path }))];
}

export async function paths(ctx: Ctx): Promise<ResourcePaths> {
  const problems: string[] = [];
  const note = ({ message }: Error) => void problems.push(message);

  const settings = await readSettings(ctx).catch(note);
  const files = new Set(settings && [settings.configuration]);
  await addIncludes(ctx, files).catch(note);

  // The option file may have changed since the start.
  const started = (await ctx.daemon.adopt()).identity && (await storedLayout(ctx));
  const configured = settings?.layout ?? (await configuredLayout(ctx));
  // If the option file names another directory than the recorded one, a start is refused, so list the recorded one.
  const recorded = configured && (await otherDataDirectory(ctx, configured).catch(note));
  const directories = recorded ? [recorded] : configured?.directories;
  const dataDirectory = started?.dataDirectory ?? recorded ?? configured?.dataDirectory;
  const tables = dataDirectory ? await externalTables(ctx, dataDirectory).catch(note) : [];

  const [incomplete] = problems;
  return {
    dataUser: ctx.params.user,
    programs: settings ? [settings.program] : [],
    configuration: [...files, ...(settings ? keyFiles(settings) : [])],
    data: [started?.directories, directories, tables?.map(({ path }) => path)].flatMap((list) => list ?? []),
    ...(incomplete && { incomplete }),
  };
}
