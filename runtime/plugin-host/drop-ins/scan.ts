// Lists the drop-in directory, from metadata alone. It runs every few seconds, so it reads no file and does not enter
// node_modules.

import type { Stats } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { errorText, systemCode } from "../../os/errors.ts";
import { ownershipProblem } from "../package/ownership.ts";

const MAX_DROP_INS = 64;
/** Files and directories of one entry, outside its node_modules. */
const MAX_OWN_FILES = 1_000;

const EXTENSION = /\.([cm]?[jt]s|tgz|tar\.gz)$/;
/** Backup and temporary files of editors and package managers. Matched against the name without its extension. */
const LEFTOVER = /^[.#]|~$|^node_modules$|\.(test|d|bak|old|orig|new|tmp|save|disabled|dpkg-\w+|rpm\w+)$/;

export interface DropInEntry {
  readonly path: string;
  /** Changes whenever its content, owner, mode or signature does. */
  readonly stamp: string;
  /** Why it is not examined, as a clause. */
  readonly problem?: string;
}

export function signatureFile(path: string): string {
  return `${path}.sig`;
}

/** Lists the entries of the directory, sorted by path. Empty if there is no directory. Never rejects. */
export async function scanDirectory(directory: string): Promise<readonly DropInEntry[]> {
  let names: string[];
  let unsafe: string | undefined;
  try {
    names = (await readdir(directory)).filter((name) => !LEFTOVER.test(name.replace(EXTENSION, ""))).sort();
    unsafe = names.length === 0 ? undefined : ownershipProblem(directory, await stat(directory));
  } catch (error) {
    return systemCode(error) === "ENOENT" ? [] : [refused(directory, `it cannot be read (${errorText(error)})`)];
  }

  const entries: DropInEntry[] = [];
  for (const name of names) {
    const path = join(directory, name);
    try {
      const facts = await stat(path);
      if (!facts.isDirectory() && !(facts.isFile() && EXTENSION.test(name))) continue;
      if (entries.length === MAX_DROP_INS)
        return [...entries, refused(path, `only the first ${MAX_DROP_INS} plugins of the directory are read`)];
      entries.push(unsafe === undefined ? await stampEntry(path, facts) : refused(path, unsafe));
    } catch (error) {
      // Removed meanwhile, or a dangling link.
      if (systemCode(error) !== "ENOENT") entries.push(refused(path, `it cannot be read (${errorText(error)})`));
    }
  }
  return entries;
}

function refused(path: string, problem: string): DropInEntry {
  return { path, stamp: problem, problem };
}

function stampOf(path: string, facts: Stats | undefined): string {
  return facts === undefined ? "" : `${path} ${facts.ino} ${facts.size} ${facts.mtimeMs} ${facts.ctimeMs}`;
}

/**
 * Computes the stamp of an entry. It makes one request at a time, because the node's store needs the other I/O threads.
 */
async function stampEntry(path: string, facts: Stats): Promise<DropInEntry> {
  const optional = async (file: string): Promise<string> => stampOf(file, await stat(file).catch(() => undefined));
  const stamps = [stampOf(path, facts), await optional(signatureFile(path))];
  const directories = facts.isDirectory() ? [path] : [];
  for (const directory of directories) {
    for (const inner of await readdir(directory, { withFileTypes: true })) {
      if (inner.name.startsWith(".")) continue;
      if (stamps.length > MAX_OWN_FILES) return refused(path, `it has more than ${MAX_OWN_FILES} files of its own`);
      const file = join(directory, inner.name);
      stamps.push(await optional(file));
      // npm writes this file last.
      if (inner.name === "node_modules") stamps.push(await optional(join(file, ".package-lock.json")));
      else if (inner.isDirectory()) directories.push(file);
    }
  }
  return { path, stamp: stamps.sort().join("\n") };
}
