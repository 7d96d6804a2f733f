// Parses /proc/PID/mountinfo and queries the mount tree. Pure.

export interface Mount {
  readonly id: string;
  readonly parent: string;
  /** `MAJOR:MINOR` of the filesystem. The major is 0 without a block device, and for btrfs. */
  readonly device: string;
  /** The directory within the filesystem that is mounted; `/` for all of it. */
  readonly root: string;
  readonly directory: string;
  /** Both per-mount and per-filesystem options: either can contain `ro`. */
  readonly options: readonly string[];
  /** Mounts and unmounts propagate between the members of a peer group. */
  readonly peerGroup: string | undefined;
  readonly type: string;
  /** Such as `/dev/sdb1` or `server:/export`. */
  readonly source: string;
}

/** Spaces and backslashes are escaped in octal, as `\040`. */
function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

export function parseMounts(mountinfo: string): readonly Mount[] {
  return mountinfo.split("\n").flatMap((line) => {
    const [before = "", after] = line.split(" - ");
    if (after === undefined) return [];
    const [id = "", parent = "", device = "", root = "", directory = "", own = "", ...tags] = before.split(" ");
    const [type = "", source = "", whole = ""] = after.split(" ");
    return {
      id,
      parent,
      device,
      root: unescaped(root).replace(/\/\/deleted$/, ""),
      directory: unescaped(directory),
      options: [...own.split(","), ...whole.split(",")],
      peerGroup: tags.find((tag) => tag.startsWith("shared:")),
      type,
      source: unescaped(source),
    };
  });
}

export function isWithin(path: string, directory: string): boolean {
  return path === directory || directory === "/" || path.startsWith(`${directory}/`);
}

export function isOnDisk({ device, type }: Mount): boolean {
  return !device.startsWith("0:") || type === "btrfs" || type === "bcachefs";
}

/**
 * The mount that a path resolves to. Table order is not enough: a mount can be moved, or hidden by one on a parent
 * directory.
 */
export function mountOf(mounts: readonly Mount[], path: string): Mount | undefined {
  const onPath = mounts
    .filter(({ directory }) => isWithin(path, directory))
    .toSorted((one, other) => one.directory.length - other.directory.length);
  const descend = (mount: Mount): Mount => {
    const child = onPath.find(({ id, parent }) => parent === mount.id && id !== mount.id);
    return child === undefined ? mount : descend(child);
  };
  const [top] = onPath;
  return top && descend(top);
}

/** A mount on the directory or below it, which a new mount there would hide. */
export function hiddenMount(mounts: readonly Mount[], directory: string): Mount | undefined {
  return mounts.find(
    (one) => isWithin(one.directory, directory) && one.type !== "autofs" && mountOf(mounts, one.directory) === one,
  );
}

/** A mount and all mounts on or below it, in unmount order. */
export function subtree(mounts: readonly Mount[], mount: Mount): readonly Mount[] {
  const children = mounts
    .filter(({ id, parent }) => parent === mount.id && id !== mount.id)
    .toSorted((one, other) => one.directory.length - other.directory.length);
  return [...children.flatMap((child) => subtree(mounts, child)), mount];
}

/** Whether `other` shows the files of `mount`, or some of them. Sibling subvolumes of btrfs do not. */
export function isViewOf(other: Mount, mount: Mount): boolean {
  // The number of a filesystem without a block device is reused at once.
  const isSameSource = other.source === mount.source || !mount.device.startsWith("0:");
  return other.device === mount.device && isSameSource && isWithin(other.root, mount.root);
}

/** Whether the operating system runs on this mount's disk. */
export function isSystemDisk(mounts: readonly Mount[], mount: Mount): boolean {
  const index = mounts.findIndex(({ id }) => id === mount.id);
  // A later mount on /home, say, is a bind mount that was made from the resource.
  const earlier = index < 0 ? mounts : mounts.slice(0, index);
  return earlier.some(
    ({ device, directory }) => device === mount.device && /^\/(usr|etc|var|boot|home|root|tmp|opt)?$/.test(directory),
  );
}
