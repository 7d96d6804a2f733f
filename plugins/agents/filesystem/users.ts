// Finds the processes that keep a mount busy: by an open or mapped file, their executable, their working directory, a
// bound socket or their mount namespace. A path alone proves nothing: in a container, or underneath the mount, it names
// another file.

import { isAgentError, systemCalls } from "systole/sdk";
import { realPath } from "./identity.ts";
import { type Ctx, TOLERANT } from "./manifest.ts";
import { isViewOf, isWithin, type Mount, parseMounts } from "./mounts.ts";
import { systemCodeOf } from "./status.ts";

/** Paths per command line. */
const BATCH = 500;
/** A process with more open files below the path counts as a user, without a check of their devices. */
const MAXIMUM_CHECKED_LINKS = 32;
const CALLS_AT_A_TIME = 32;
/** A file system may ask its server even for a cached status. */
const STATUS_TIMEOUT_MS = 3_000;

/** Runs a command over the paths in batches. Errors are expected, because processes exit meanwhile. */
async function overPaths(
  ctx: Ctx,
  program: string,
  args: readonly string[],
  paths: readonly string[],
): Promise<string> {
  let output = "";
  for (let start = 0; start < paths.length; start += BATCH)
    output += (await ctx.run(program, [...args, ...paths.slice(start, start + BATCH)], TOLERANT)).stdout;
  return output;
}

/** Maps each process outside this node's own namespace of that kind to its namespace. */
async function inOtherNamespaces({ run }: Ctx, kind: "mnt" | "net"): Promise<ReadonlyMap<string, string>> {
  const search = ["/proc/self/ns", "/proc", "-maxdepth", "3", "-lname", `${kind}:*`, "-printf", "%h %l\\n"];
  const { stdout } = await run("find", search, TOLERANT);
  const own = /^\/proc\/self\/ns (\S+)$/m.exec(stdout)?.[1];
  const all = [...stdout.matchAll(/^\/proc\/(\d+)\/ns (\S+)$/gm)];
  return new Map(all.flatMap(([, pid = "", namespace = ""]) => (namespace === own ? [] : [[pid, namespace] as const])));
}

interface View {
  readonly pid: string;
  readonly directory: string;
}

/** The directories on which these processes see the mount's files. */
async function viewsOf(ctx: Ctx, mount: Mount, pids: Iterable<string>): Promise<readonly View[]> {
  const tables = [...pids].map((pid) => `/proc/${pid}/mountinfo`);
  const lines = await overPaths(ctx, "grep", ["-HsF", ` ${mount.device} `], tables);
  return [...lines.matchAll(/^\/proc\/(\d+)\/mountinfo:(.*)$/gm)].flatMap(([, pid = "", line = ""]) =>
    parseMounts(line)
      .filter((one) => isViewOf(one, mount))
      .map(({ directory }) => ({ pid, directory })),
  );
}

/** Removes duplicates and init, which must never be signalled. */
function signallable(pids: readonly string[]): readonly string[] {
  return [...new Set(pids)].filter((pid) => pid !== "1");
}

/** Processes whose mount namespace, such as a container's, still has the disk. */
export async function namespaceHolders(ctx: Ctx, mount: Mount): Promise<readonly string[]> {
  const views = await viewsOf(ctx, mount, (await inOtherNamespaces(ctx, "mnt")).keys());
  return signallable(views.map(({ pid }) => pid));
}

/**
 * Whether a link below /proc/PID leads to a file on the mount, by the file's device. A file that cannot be examined
 * counts too: its filesystem has failed, and may be this mount.
 */
async function leadsToMount(ctx: Ctx, mount: Mount, link: string): Promise<boolean> {
  const status = await systemCalls(ctx)
    .status(link, { cached: true, timeoutMs: STATUS_TIMEOUT_MS })
    .catch(systemCodeOf);
  if (typeof status !== "object") return status !== undefined;

  // The device proves nothing on these filesystems: their files have anonymous device numbers, or those of a lower
  // layer.
  const isUnclear =
    mount.type === "overlay" || (/^(btrfs|bcachefs)$/.test(mount.type) && status.device.startsWith("0:"));
  return status.device === mount.device || isUnclear;
}

/** Processes with a link below /proc/PID into this directory of the mount. It waits for no server. */
async function linkUsers(ctx: Ctx, mount: Mount, directory: string): Promise<readonly string[]> {
  const path = directory.replace(/[\\*?[]/g, "\\$&");
  const below = path === "/" ? "/*" : `${path}/*`;
  const search = [
    "/proc",
    "-mindepth",
    "2",
    "-maxdepth",
    "3",
    "(",
    "-lname",
    path,
    "-o",
    "-lname",
    below,
    ")",
    "-print",
  ];

  const links = new Map<string, string[]>();
  for (const [link, pid = ""] of (await ctx.run("find", search, TOLERANT)).stdout.matchAll(/^\/proc\/(\d+)\/.*$/gm)) {
    const ofProcess = links.get(pid) ?? [];
    if (ofProcess.length <= MAXIMUM_CHECKED_LINKS) links.set(pid, [...ofProcess, link]);
  }

  const checked = [...links.values()].flatMap((ofProcess) => ofProcess.slice(0, MAXIMUM_CHECKED_LINKS));
  const elsewhere = new Set<string>();
  const check = async (link: string) => (await leadsToMount(ctx, mount, link)) || elsewhere.add(link);
  while (checked.length > 0) await Promise.all(checked.splice(0, CALLS_AT_A_TIME).map(check));

  // A process is a user unless all its links are known to lead elsewhere. A link beyond the limit stays unchecked.
  return [...links].filter(([, ofProcess]) => ofProcess.some((link) => !elsewhere.has(link))).map(([pid]) => pid);
}

/** `ss` splits the kernel's internal device number as if it came from `stat`. This reverses that. */
function socketDevice(major: number, minor: number): string {
  const internal = (minor & 0xff) | (major << 8) | ((minor & ~0xff) << 12);
  return `${internal >>> 20}:${internal & 0xfffff}`;
}

/** The output of `ss`. Without that program the stop continues, because the mount may be busy only briefly. */
async function listSockets({ run, log }: Ctx): Promise<string> {
  try {
    return (await run("ss", ["-xaHpe"], TOLERANT)).stdout;
  } catch (error) {
    if (!isAgentError(error) || error.code !== "not-installed") throw error;
    log.warn("Processes that hold only a socket cannot be found: ss is missing. Install iproute2.");
    return "";
  }
}

/** Owners of Unix sockets on the mount, in the output of `ss`. A bound socket has no link that names its path. */
async function socketUsers(ctx: Ctx, { mount, isWhole }: Busy, listing: string): Promise<readonly string[]> {
  const pids: string[] = [];
  const sockets = /^\S+ +\S+ +\d+ +\d+ +(.+?) +\d+ +\* +\d+ +users:(.*) dev:(\d+)\/(\d+)/gm;
  for (const [, path = "", owners = "", major, minor] of listing.matchAll(sockets)) {
    if (![socketDevice(Number(major), Number(minor)), `${major}:${minor}`].includes(mount.device)) continue;
    const isOnMount = async (): Promise<boolean> =>
      isWithin(path, mount.directory) ||
      (path.startsWith("/") && !path.includes("..") && isWithin(await realPath(ctx, path), mount.directory));
    if (isWhole || (await isOnMount())) pids.push(...[...owners.matchAll(/,pid=(\d+),/g)].map(([, pid = ""]) => pid));
  }
  return pids;
}

/** A mount that could not be unmounted. */
export interface Busy {
  readonly mount: Mount;
  /** No mount of this filesystem stays, so every user blocks the stop, through whichever path. */
  readonly isWhole: boolean;
}

/** The pids that keep the mount busy. The costlier searches run only when the cheaper ones find nothing. */
export async function usersOf(ctx: Ctx, busy: Busy): Promise<readonly string[]> {
  const { mount, isWhole } = busy;
  const others = await inOtherNamespaces(ctx, "mnt");
  // An unmount propagates to other namespaces, and fails if a copy is busy there.
  const views = (await viewsOf(ctx, mount, others.keys())).filter(
    (one) => isWhole || one.directory === mount.directory,
  );

  const pids: string[] = [];
  for (const directory of new Set([mount.directory, ...views.map((view) => view.directory)])) {
    const sees = (pid: string): boolean =>
      others.has(pid)
        ? views.some((one) => one.pid === pid && one.directory === directory)
        : directory === mount.directory;
    pids.push(...(await linkUsers(ctx, mount, directory)).filter(sees));
  }

  if (signallable(pids).length === 0) pids.push(...(await socketUsers(ctx, busy, await listSockets(ctx))));
  if (signallable(pids).length > 0) return signallable(pids);

  // `ss` lists the sockets of one network namespace.
  const members = new Map([...(await inOtherNamespaces(ctx, "net"))].map(([pid, namespace]) => [namespace, pid]));
  for (const member of members.values()) {
    const { stdout } = await ctx.run("nsenter", ["-t", member, "-n", "ss", "-xaHpe"], TOLERANT);
    pids.push(...(await socketUsers(ctx, busy, stdout)));
  }
  return signallable(pids);
}

/** `1234 (postgres), 1240 (bash)` */
export async function describeProcesses({ run }: Ctx, pids: readonly string[]): Promise<string> {
  const { stdout } = await run("ps", ["-o", "pid=,comm=", "-p", pids.join(",")], TOLERANT);
  const named = [...stdout.matchAll(/^\s*(\d+)\s+(.+?)\s*$/gm)].map(([, pid, name]) => `${pid} (${name})`);
  return named.length === 0 ? pids.join(", ") : named.join(", ");
}
