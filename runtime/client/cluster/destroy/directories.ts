// Sets the directories of a node aside, under new names. Nothing is deleted or copied.

import { lstatSync, mkdirSync, readdirSync, realpathSync, renameSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { syncDirectory } from "../../../os/atomic-file.ts";
import { errorText, refused, systemCode } from "../../../os/errors.ts";
import { mountPoints } from "../../../os/files/mounts.ts";
import { DEFAULT_DIRECTORY, DEFAULT_STATE_DIRECTORY } from "../../../os/paths.ts";

export interface Move {
  readonly from: string;
  readonly to: string;
  /** If set, the directory stays, and these entries move into `to`, which lies inside it. Otherwise it is renamed. */
  readonly entries?: readonly string[];
}

/** Empty if the directory does not exist. @throws SystoleError `directory-permission` */
export function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch (error) {
    if (systemCode(error) === "ENOENT") return [];
    const text = `${directory} cannot be read (${errorText(error)}), so nothing was changed. Run the command as the user of the node.`;
    throw refused("directory-permission", text);
  }
}

export function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(`${directory}/`);
}

/**
 * Plans how to set a directory aside. It is renamed as a whole, unless it is a link, contains a mount point, or is
 * shared with other software. Then only the node's own entries (`isOwn`) move. Undefined if nothing is left to move.
 * @throws SystoleError `directory-unwritable`
 */
export function planMove(directory: string, name: string, isOwn: (path: string) => boolean): Move | undefined {
  const all = entriesOf(directory);
  const entries = all.filter((entry) => isOwn(join(directory, entry)));
  if (entries.length === 0) return undefined;

  const real = realpathSync(directory);
  const mounts = [...mountPoints()].filter((point) => isWithin(point, real));
  const isDedicated = [DEFAULT_DIRECTORY, DEFAULT_STATE_DIRECTORY].includes(directory) || entries.length === all.length;
  if (isDedicated && mounts.length === 0 && !lstatSync(directory).isSymbolicLink())
    return { from: directory, to: join(dirname(directory), `${basename(directory)}.${name}`) };

  const mount = mounts.find((point) => entries.some((entry) => isWithin(point, join(real, entry))));
  if (mount !== undefined) {
    const text = `${mount} is a mount point, which cannot be renamed, so nothing was changed. Move its content to the file system of ${directory}, and unmount it.`;
    throw refused("directory-unwritable", text);
  }
  return { from: directory, to: join(directory, name), entries };
}

/** Can be repeated after an interruption. `last`: an entry that moves after all others. */
export function performMove({ from, to, entries }: Move, last: string): void {
  if (entries === undefined) renameSync(from, to);
  else {
    mkdirSync(to, { recursive: true, mode: 0o700 });
    for (const entry of [...entries].sort((a, b) => Number(a === last) - Number(b === last)))
      renameSync(join(from, entry), join(to, entry));
    syncDirectory(to);
  }
  syncDirectory(dirname(to));
}
