// Tells which file a path names for a process, which may have its own mounts or root directory. Only its mount table is
// read, so a file system that hangs cannot block this. Source: proc_pid_mountinfo(5).

import { join, relative } from "node:path";
import { parseMounts } from "../files/mounts.ts";
import { procText } from "./proc.ts";

/**
 * Gives the device of an absolute path, and its place in that file system. Unlike an inode, that survives the
 * replacement of the file. Links are not followed. Undefined in a chroot that is no mount point.
 */
export type FileView = (path: string) => string | undefined;

export function isWithin(directory: string, path: string): boolean {
  return `${path}/`.startsWith(directory.replace(/\/?$/, "/"));
}

export function fileViewOf(pid: number | "self"): FileView {
  const mounts = parseMounts(procText(`${pid}/mountinfo`) ?? "");
  mounts.sort((a, b) => a.point.length - b.point.length);

  return (path) => {
    // A mount hides those that were made below its mount point before, so the tree decides, and not the longest match.
    const above = mounts.filter(({ point }) => isWithin(point, path));
    let location: string | undefined;
    for (let mount = above.shift(); mount !== undefined; ) {
      const { id, device, root, point } = mount;
      location = `${device} ${join(root, relative(point, path))}`;
      mount = above.find((child) => child.parent === id && child.id !== id);
    }
    return location;
  };
}
