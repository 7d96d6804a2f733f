// Plans the root file system of the isolation in which `systole conform --real` runs: a copy-on-write view of the
// machine's files.
//
// An overlay shows only one file system, and Linux does not let an ordinary user create an overlay that would uncover
// what is below a mount. So a directory with mounts below it is rebuilt entry by entry, and every other directory
// becomes an overlay. There are no bind mounts: even a read-only one leads to the machine's sockets and pipes.

import type { Stats } from "node:fs";
import { lstat, readdir, readlink } from "node:fs/promises";
import { join } from "node:path";
import type { Mount } from "../../../os/files/mounts.ts";

/** Directories that are not taken from the machine: they begin empty, or are the kernel's. */
const PRIVATE_DIRECTORIES = ["/dev", "/proc", "/run", "/sys", "/tmp", "/var/tmp"];
/** File systems that are left out: they hold no files, or would mount something when they are read. */
const KERNEL_TYPES = /^(proc|sysfs|devtmpfs|devpts|cgroup2?|nsfs|autofs|mqueue|rpc_pipefs|binfmt_misc|bpf)$/;
/** A larger file beside a mount point, such as a swap file, is left out. */
const MAX_COPY_BYTES = 32 * 1024 * 1024;

export type Entry =
  | { readonly kind: "link"; readonly path: string; readonly target: string }
  | {
      readonly kind: "directory" | "overlay" | "copy";
      readonly path: string;
      readonly facts: Pick<Stats, "mode" | "uid" | "gid">;
    };

export interface Layout {
  /** The view of the machine's whole tree. */
  readonly machine: readonly Entry[];
  /** The directories that the run needs. They are mounted last, so they are also visible within a private directory. */
  readonly needed: readonly Entry[];
}

function isBelow(path: string, directory: string): boolean {
  return path !== directory && path.startsWith(join(directory, "/"));
}

async function entriesOf(path: string, mounts: readonly Mount[]): Promise<Entry[]> {
  if (KERNEL_TYPES.test(mounts.findLast(({ point }) => point === path)?.type ?? "")) return [];

  const facts = await lstat(path).catch(() => undefined);
  if (facts?.isSymbolicLink()) return [{ kind: "link", path, target: await readlink(path) }];
  if (facts?.isFile()) return facts.size > MAX_COPY_BYTES ? [] : [{ kind: "copy", path, facts }];
  if (!facts?.isDirectory()) return [];
  if (!mounts.some(({ point }) => isBelow(point, path))) return [{ kind: "overlay", path, facts }];

  const names = await readdir(path).catch(() => []);
  const children = names.map((name) => join(path, name)).filter((child) => !PRIVATE_DIRECTORIES.includes(child));
  const below = await Promise.all(children.map((child) => entriesOf(child, mounts)));
  return [{ kind: "directory", path, facts }, ...below.flat()];
}

/**
 * Plans the layout. `directories` are the real paths that the run needs. Each gets its own overlay, in which a user can
 * write although its parents belong to root.
 */
export async function planLayout(mounts: readonly Mount[], directories: readonly string[]): Promise<Layout> {
  const needed = [...new Set(directories)].filter((path) => path !== "/" && !/^\/(proc|sys|dev$)/.test(path)).sort();
  return {
    machine: await entriesOf("/", mounts),
    needed: (await Promise.all(needed.map((path) => entriesOf(path, mounts)))).flat(),
  };
}
