// The mount table as /proc/PID/mountinfo lists it, and questions about its tree. Pure.

/** One mount. */
export interface Mount {
  readonly id: string;
  readonly parent: string;
  /** `MAJOR:MINOR` of the filesystem. The major is 0 without a block device, and for btrfs. */
  readonly device: string;
  /** The directory within the filesystem that is mounted; `/` for all of it. */
  readonly root: string;
  readonly directory: string;
  /** Of this mount and of the whole filesystem: either can say `ro`. */
  readonly options: readonly string[];
  /** Mounts and unmounts below one member of a peer group are repeated below the others. */
  readonly peerGroup: string | undefined;
  readonly type: string;
  /** What was mounted: `/dev/sdb1`, `server:/export`. */
  readonly source: string;
}

/** Blanks and backslashes are written as `\040`. */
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

/** Whether the path is the directory or lies below it. */
export function isWithin(path: string, directory: string): boolean {
  return path === directory || directory === "/" || path.startsWith(`${directory}/`);
}

/** Whether its data is on a block device. */
export function isOnDisk({ device, type }: Mount): boolean {
  return !device.startsWith("0:") || type === "btrfs" || type === "bcachefs";
}

/** The mount that a path leads into. The order of the table does not say that: a mount can be moved, or hidden by one on a parent directory. */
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

/** A mount and all that is mounted on it or inside it, in an order in which they can be unmounted. */
export function subtree(mounts: readonly Mount[], mount: Mount): readonly Mount[] {
  const children = mounts
    .filter(({ id, parent }) => parent === mount.id && id !== mount.id)
    .toSorted((one, other) => one.directory.length - other.directory.length);
  return [...children.flatMap((child) => subtree(mounts, child)), mount];
}

/** Whether `other` shows the files of `mount`, or some of them. Sibling subvolumes of btrfs do not. */
export function isViewOf(other: Mount, mount: Mount): boolean {
  // The number of a filesystem without a block device goes to the next one as soon as it is free.
  const isSameSource = other.source === mount.source || !mount.device.startsWith("0:");
  return other.device === mount.device && isSameSource && isWithin(other.root, mount.root);
}

/** Whether the machine itself runs on the disk of this mount. */
export function isSystemDisk(mounts: readonly Mount[], mount: Mount): boolean {
  const index = mounts.findIndex(({ id }) => id === mount.id);
  // A later mount on /home, say, is a bind mount that was made from the resource.
  const earlier = index < 0 ? mounts : mounts.slice(0, index);
  return earlier.some(
    ({ device, directory }) => device === mount.device && /^\/(usr|etc|var|boot|home|root|tmp|opt)?$/.test(directory),
  );
}

/** A device number as `stat` prints it (`%d`, `%r`), as `MAJOR:MINOR`. */
export function majorMinor(number: number): string {
  return `${(number >>> 8) & 0xfff}:${(number & 0xff) | ((number >>> 12) & 0xfff00)}`;
}
