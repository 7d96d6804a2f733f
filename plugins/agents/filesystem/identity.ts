// Identifies the resource's own mount: its device on its directory. Any other mount there is foreign.
//
// An identified mount is recorded in `ctx.state`, because the name of a disk disappears when the disk fails, which is
// when it must be unmounted.

import { AgentError, systemCalls } from "systole/sdk";
import { type Ctx, type Parameters, TOLERANT } from "./manifest.ts";
import { isOnDisk, type Mount, mountOf, parseMounts, subtree } from "./mounts.ts";
import { statusOf } from "./status.ts";

const MOUNTINFO = "/proc/self/mountinfo";
const RECORD = "mount";

export async function mountTable({ fs }: Ctx): Promise<readonly Mount[]> {
  const text = await fs.readText(MOUNTINFO);
  if (text === undefined) throw new AgentError("unimplemented", `Mounts need Linux: there is no ${MOUNTINFO} here.`);
  return parseMounts(text);
}

export function isBind({ options }: Parameters): boolean {
  return options.split(",").some((option) => option === "bind" || option === "rbind");
}

/** `mount` resolves a relative name in the root directory. */
const absolute = (path: string): string => (path.startsWith("/") ? path : `/${path}`);

export async function realPath(ctx: Ctx, path: string): Promise<string> {
  return await systemCalls(ctx).realPath(absolute(path));
}

async function loopAttribute({ fs }: Ctx, { source }: Mount, attribute: string): Promise<string | undefined> {
  const name = /^\/dev\/(loop\d+)$/.exec(source)?.[1];
  if (name === undefined) return undefined;
  const text = await fs.readText(`/sys/devices/virtual/block/${name}/${attribute}`);
  return text?.replace(/( \(deleted\))?\n$/, "");
}

/** Identifies the image in the mount's loop device, whose number is reused at once. Empty for other mounts. */
export async function mediumOf(ctx: Ctx, mount: Mount): Promise<string> {
  const file = await loopAttribute(ctx, mount, "loop/backing_file");
  // Unlike the name of the file, the sequence number (Linux 5.15) survives a rename.
  return file === undefined ? "" : ((await loopAttribute(ctx, mount, "diskseq")) ?? file);
}

/** `MAJOR:MINOR` if the path is a block device. */
async function blockDevice(ctx: Ctx, path: string): Promise<string | undefined> {
  const status = await statusOf(ctx, absolute(path));
  return status?.type === "block-device" ? status.specialDevice : undefined;
}

export async function configuredDisk(ctx: Ctx): Promise<{ path: string; number: string } | undefined> {
  const { device } = ctx.params;
  const path = /^[A-Z]+=/.test(device) ? (await ctx.run("findfs", [device], TOLERANT)).stdout.trim() : device;
  const number = path.startsWith("/") ? await blockDevice(ctx, path) : undefined;
  return number === undefined ? undefined : { path, number };
}

/**
 * The path under /sys/fs at which the filesystem driver lists a block device, such as `/sys/fs/ext4/sdb1` or
 * `/sys/fs/btrfs/UUID/devices/sdb1`. ext4, XFS, btrfs and some others list a device while they use it, also after a
 * lazy unmount and in any namespace.
 */
export async function driverEntry(ctx: Ctx, path: string): Promise<string | undefined> {
  const number = await blockDevice(ctx, path);
  if (number === undefined) return undefined;
  const name = (await realPath(ctx, `/sys/dev/block/${number}`)).replace(/.*\//, "");
  const search = ["/sys/fs", "-maxdepth", "4", "-name", "cgroup", "-prune", "-o", "-name", name, "-print"];
  return /^.+/.exec((await ctx.run("find", search, TOLERANT)).stdout)?.[0];
}

function isConfiguredSubvolume({ options }: Parameters, mount: Mount): boolean {
  const trimmed = (path: string): string => path.replace(/^\/+|\/+$/g, "");
  return options.split(",").every((option) => {
    if (option.startsWith("subvolid=")) return option === "subvolid=0" || mount.options.includes(option);
    return !option.startsWith("subvol=") || trimmed(option.slice("subvol=".length)) === trimmed(mount.root);
  });
}

async function isConfiguredDisk(ctx: Ctx, mount: Mount): Promise<boolean> {
  if (!isConfiguredSubvolume(ctx.params, mount)) return false;
  const disk = await configuredDisk(ctx);

  // Without a block device, the parameter may name an image file.
  if (disk === undefined) {
    if (mount.source === ctx.params.device) return true;
    const image = await loopAttribute(ctx, mount, "loop/backing_file");
    return image !== undefined && image === (await realPath(ctx, ctx.params.device));
  }

  // btrfs has the major number 0 instead of that of its disk.
  if (!mount.device.startsWith("0:")) return mount.device === disk.number;
  if ((await blockDevice(ctx, mount.source)) === disk.number) return true;

  // btrfs on several disks names only one of them as its source.
  const ours = await driverEntry(ctx, disk.path);
  const theirs = await driverEntry(ctx, mount.source);
  return ours?.includes("/devices/") === true && ours.replace(/[^/]+$/, "") === theirs?.replace(/[^/]+$/, "");
}

async function isConfiguredBind(ctx: Ctx, mounts: readonly Mount[], mount: Mount): Promise<boolean> {
  const path = await realPath(ctx, ctx.params.device);
  // The mount may hide its own source.
  const ownMounts = subtree(mounts, mount);
  const origin = mountOf(
    mounts.filter((other) => !ownMounts.includes(other)),
    path,
  );
  if (origin?.device !== mount.device) return false;
  const parts = (text: string): string => text.split("/").filter(Boolean).join("/");
  return parts(mount.root) === parts(`${origin.root}/${path.slice(origin.directory.length)}`);
}

/** A share or a tmpfs is identified only by its name. */
function isConfiguredName({ device, type: configuredType }: Parameters, { source, type }: Mount): boolean {
  // Some FUSE programs list only their own name.
  if (type === `fuse.${source}`) return configuredType === type || device.startsWith(`${source}#`) || device === source;
  // Ignore the server names of these filesystems, which the mount table shows as they were resolved.
  const servers = /ceph|gluster|lustre/.test(type) ? /^.*:/ : /^/;
  const normal = (name: string): string =>
    name
      .replace(servers, "")
      .replace(/[\\/]+/g, "/")
      .replace(/(^|:)\/|\/$/g, "$1");
  return normal(source) === normal(device);
}

/** Whether the mount is of the device that the parameters name. */
export async function isConfigured(ctx: Ctx, mounts: readonly Mount[], mount: Mount): Promise<boolean> {
  if (isBind(ctx.params)) return await isConfiguredBind(ctx, mounts, mount);
  return isOnDisk(mount) ? await isConfiguredDisk(ctx, mount) : isConfiguredName(ctx.params, mount);
}

export interface Identified {
  readonly mount: Mount;
  /** The image in its loop device; see `mediumOf`. */
  readonly medium: string;
}

/**
 * The boot id and the parameters for which a record is valid. After a reboot, the same device number may be another
 * disk.
 */
async function scopeOf({ fs, params }: Ctx): Promise<string> {
  const boot = await fs.readText("/proc/sys/kernel/random/boot_id");
  return `${boot?.trim()} ${params.device} ${params.directory}`;
}

const escaped = (field: string): string =>
  field.replace(/[ \t\n\\]/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, "0")}`);

/**
 * Identifies a mounted subvolume or directory across renames, without contacting a server. Empty for a whole
 * filesystem.
 */
async function rootIdOf(ctx: Ctx, { root, directory, options }: Mount): Promise<string> {
  if (root === "/") return "";
  const status = await statusOf(ctx, directory, { cached: true });
  return [status?.inode ?? "", ...options.filter((option) => option.startsWith("subvolid="))].join(" ");
}

/**
 * Records the mount as the resource's own: the scope, the medium, a line in the format of mountinfo, and the id of its
 * root.
 */
export async function record(ctx: Ctx, mount: Mount): Promise<void> {
  const { id, parent, device, root, directory, options, type, source } = mount;
  const medium = await mediumOf(ctx, mount);
  const line = [id, parent, device, root, directory, options.join(","), "-", type, source].map(escaped).join(" ");
  await ctx.state.set(RECORD, [await scopeOf(ctx), medium, line, await rootIdOf(ctx, mount)].join("\n"));
}

interface Recorded extends Identified {
  readonly rootId: string;
}

/** The recorded mount, even if it is gone; undefined if its device is now a different one. */
async function recorded(ctx: Ctx): Promise<Recorded | undefined> {
  const [scope, medium = "", line = "", rootId = ""] = (await ctx.state.get(RECORD))?.split("\n") ?? [];
  const [mount] = parseMounts(line);
  if (mount === undefined || scope !== (await scopeOf(ctx))) return undefined;
  return medium === (await mediumOf(ctx, mount)) ? { mount, medium, rootId } : undefined;
}

export async function forget({ state }: Ctx): Promise<void> {
  await state.remove(RECORD);
}

export function isSameMount(one: Mount, other: Mount): boolean {
  return (["id", "device", "root", "source", "directory"] as const).every((key) => one[key] === other[key]);
}

export interface Located {
  readonly mounts: readonly Mount[];
  /** The configured directory without symbolic links. */
  readonly directory: string;
  /** The resource's mount; undefined if it is not mounted. */
  readonly own: Mount | undefined;
  /** The former root of the mount, if its subvolume or source directory was renamed. */
  readonly renamedFrom?: string;
}

/** Finds the recorded mount. Mount ids are reused at once, so a different root may be a rename or another mount. */
async function findRecorded(ctx: Ctx, mounts: readonly Mount[]): Promise<Located | undefined> {
  const known = await recorded(ctx);
  if (known === undefined) return undefined;
  const { root, directory } = known.mount;
  const own = mounts.find((one) => isSameMount({ ...one, root }, known.mount));
  if (own === undefined) return undefined;
  if (own.root === root) return { mounts, directory, own };
  return (await rootIdOf(ctx, own)) === known.rootId ? { mounts, directory, own, renamedFrom: root } : undefined;
}

/** Finds the resource's mount, if possible without touching the filesystem, which may hang. */
export async function locate(ctx: Ctx): Promise<Located> {
  const mounts = await mountTable(ctx);
  const known = await findRecorded(ctx, mounts);
  if (known !== undefined) return known;

  // A path that is in the mount table has no symbolic links, and need not be resolved.
  const isReal = mounts.some((one) => one.directory === ctx.params.directory);
  const directory = isReal ? ctx.params.directory : await realPath(ctx, ctx.params.directory);
  for (const mount of mounts.filter((one) => one.directory === directory)) {
    if (!(await isConfigured(ctx, mounts, mount))) continue;
    await record(ctx, mount);
    return { mounts, directory, own: mount };
  }
  return { mounts, directory, own: undefined };
}

/** The resource's disk, if no stop has released it. After a manual unmount, something else may still hold it. */
export async function unreleasedDisk(ctx: Ctx): Promise<Identified | undefined> {
  const known = await recorded(ctx);
  if (known === undefined || isBind(ctx.params) || !isOnDisk(known.mount)) return undefined;
  return (await isConfiguredDisk(ctx, known.mount)) ? known : undefined;
}

export async function locateForStop(ctx: Ctx): Promise<Identified | undefined> {
  const { own } = await locate(ctx);
  return own === undefined ? await unreleasedDisk(ctx) : { mount: own, medium: await mediumOf(ctx, own) };
}
