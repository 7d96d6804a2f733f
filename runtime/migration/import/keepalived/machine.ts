// What the import of a keepalived.conf reads from this machine: included files, scripts and users.

import { readFileSync, realpathSync, statSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { errorText, SystoleError, systemCode } from "../../../os/errors.ts";
import { findAccount, findGroupId } from "../../../os/programs/user.ts";
import type { SourceFile } from "./statements.ts";

export interface Account {
  readonly uid: number;
  readonly gid: number;
}

export interface FileAccess extends Account {
  /** Without symbolic links. */
  readonly path: string;
  readonly mode: number;
  readonly isFile: boolean;
}

export interface ProgramFile extends FileAccess {
  /** All directories above the file, up to the root. */
  readonly directories: readonly FileAccess[];
  /** Undefined for a binary or large file. */
  readonly text: string | undefined;
}

export interface KeepalivedMachine {
  /** The files that match a pattern, sorted by name. */
  matchingFiles(pattern: string): Promise<readonly SourceFile[]>;
  /** Undefined if the user or the group is unknown. */
  accountOf(user: string, group?: string): Account | undefined;
  /** @throws SystoleError `file-unreadable` */
  fileAt(path: string): ProgramFile | undefined;
}

const MAX_SCRIPT_BYTES = 256 * 1024;

function accessOf(path: string): FileAccess & { readonly size: number } {
  const stats = statSync(path);
  return { path, mode: stats.mode, uid: stats.uid, gid: stats.gid, size: stats.size, isFile: stats.isFile() };
}

function directoriesAbove(path: string): FileAccess[] {
  return path === "/" ? [] : [accessOf(dirname(path)), ...directoriesAbove(dirname(path))];
}

function fileAt(path: string): ProgramFile | undefined {
  try {
    const { size, ...file } = accessOf(realpathSync(path));
    // The files in /proc have no size, and reading one may block.
    const isRead = file.isFile && size > 0 && size <= MAX_SCRIPT_BYTES;
    const text = isRead ? readFileSync(file.path, "utf8") : undefined;
    return { ...file, directories: directoriesAbove(file.path), text: text?.includes("\0") ? undefined : text };
  } catch (error) {
    if (systemCode(error) !== "EACCES") return undefined;
    throw new SystoleError(
      "file-unreadable",
      `${path} cannot be read, so its script cannot be judged. Import as root.`,
    );
  }
}

function accountOf(user: string, group?: string): Account | undefined {
  const account = findAccount(user);
  const gid = group === undefined ? account?.gid : findGroupId(group);
  return account === undefined || gid === undefined ? undefined : { uid: account.uid, gid };
}

/** Converts a shell pattern for a file name to a regular expression. Wildcards do not match a leading dot. */
function namePattern(pattern: string): RegExp {
  const source = pattern.replace(/\[!?[\w.-]+\]|[^\w]/g, (part) => {
    if (part.length > 1) return part.replace("[!", "[^");
    return part === "*" ? ".*" : part === "?" ? "." : `\\${part}`;
  });
  try {
    return new RegExp(`^${pattern.startsWith(".") ? "" : "(?!\\.)"}${source}$`, "s");
  } catch {
    // A range that ends before it begins matches nothing.
    return /(?!)/;
  }
}

export function keepalivedMachine(readText: (path: string) => Promise<string>): KeepalivedMachine {
  return {
    accountOf,
    fileAt,
    async matchingFiles(pattern) {
      const directory = dirname(pattern);
      const matcher = namePattern(basename(pattern));
      const entries = await readdir(directory, { withFileTypes: true }).catch((error: unknown) => {
        if (systemCode(error) === "ENOENT") return [];
        throw new SystoleError("file-unreadable", `${directory} cannot be read: ${errorText(error)}.`);
      });

      const names = entries.filter((entry) => !entry.isDirectory() && matcher.test(entry.name)).map(({ name }) => name);
      const paths = names.sort().map((name) => join(directory, name));
      const files = [];
      for (const path of paths) files.push({ path, text: await readText(path) });
      return files;
    },
  };
}
