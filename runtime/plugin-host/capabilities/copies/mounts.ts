// Compares the mounts of a process with the node's. A process with other mounts may serve other files under the same
// paths, so it is no proven copy of a daemon (docs/reference/daemon-copies.md). It is not known which files the process
// reads, so any difference counts.
//
// A `FileView` maps a path to its device and its path on that device, as one process sees it.
//
// Source: systemd.exec(5), for what the sandbox of a unit mounts.

import { join, relative } from "node:path";
import { type Mount, mountTable, parseMounts } from "../../../os/files/mounts.ts";
import { type FileView, fileViewOf, isWithin } from "../../../os/processes/file-view.ts";
import { procText } from "../../../os/processes/proc.ts";

/** Directories that the kernel and systemd fill. */
const SYSTEM_DIRECTORY = /^\/(proc|sys|dev|run\/(systemd|credentials))(\/|$)/;
/** Directories that `PrivateTmp` replaces. */
const TEMPORARY_DIRECTORY = /^(\/var)?\/tmp$/;
/**
 * Directories whose files a unit mounts elsewhere: the log socket in a chroot, or an empty directory for `ProtectHome`.
 */
const SYSTEM_SOURCES = ["/dev", "/run/systemd"];

/** Whether the mount is one that systemd makes for the sandbox of a unit. */
function isSandbox({ point, device, root }: Mount, nodeView: FileView): boolean {
  const sources = SYSTEM_SOURCES.flatMap((directory) => nodeView(directory) ?? []);
  return TEMPORARY_DIRECTORY.test(point) || sources.some((source) => isWithin(source, `${device} ${root}`));
}

/** Whether a path may name another file for this thread than for the node. The sandbox of a unit does not count. */
export function hasOtherMounts(thread: number): boolean {
  const mounts = parseMounts(procText(`${thread}/mountinfo`) ?? "");
  const [view, nodeView] = [fileViewOf(thread), fileViewOf("self")];
  const sandbox = mounts.filter((mount) => isSandbox(mount, nodeView));
  const isInSandbox = (path: string) =>
    sandbox.some(
      ({ point, device, root }) =>
        isWithin(point, path) && view(path) === `${device} ${join(root, relative(point, path))}`,
    );

  return [...mounts, ...mountTable()].some(
    ({ point }) => !SYSTEM_DIRECTORY.test(point) && view(point) !== nodeView(point) && !isInSandbox(point),
  );
}
