// Checks that only root and the node's user can modify a file. Code from other files is not treated as the operator's.

import type { Stats } from "node:fs";

/** A clause with the problem and its fix, if there is one. */
export function ownershipProblem(path: string, { uid, gid, mode }: Stats): string | undefined {
  if (uid !== 0 && uid !== process.getuid?.()) return `${path} belongs to user ${uid} (chown root ${path})`;
  if ((mode & 0o002) !== 0) return `every user can write to ${path} (chmod o-w ${path})`;
  const isOwnGroup = gid === 0 || gid === process.getgid?.();
  return (mode & 0o020) === 0 || isOwnGroup ? undefined : `group ${gid} can write to ${path} (chmod g-w ${path})`;
}
