// Tells whether a path is on one of the node's own file systems or on a foreign one, without touching a foreign one.
// Its own are those in memory, and those that it cannot run without, such as that of its state directory. Every other
// file system is foreign, and may hang.
//
// Source: proc_pid_mountinfo(5), proc_pid_fdinfo(5), path_resolution(7).

import { lstatSync, readlinkSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { tryOrUndefined } from "../best-effort.ts";
import { nowMs } from "../clock.ts";
import { procText } from "../processes/proc.ts";

/** The kernel serves these from memory. */
const IN_MEMORY = new Set(["proc", "sysfs", "tmpfs", "ramfs", "devtmpfs", "devpts", "cgroup", "cgroup2", "configfs"]);
/** One operation makes several calls, which share a reading of the table. */
const TABLE_AGE_MS = 10;
/** As many as Linux follows. */
const MAX_LINKS = 40;
const DESCRIPTOR = /^\/proc\/(self|\d+)\/fd\/(\d+)(\/|$)/;
/**
 * The files in /proc that block while their process hangs on a file system (processes/memory-files.ts). The pattern
 * also matches a path through an open directory, as a plugin may use.
 */
const PROCESS_MEMORY = /^\/proc\/.+\/(environ|cmdline|mem|maps|smaps|smaps_rollup|numa_maps)$/;

export type MountId = number;

/** The id under which those files count as a foreign mount. No real mount has it. */
const PROCESS_MEMORY_ID: MountId = -1;

export interface Mount {
  readonly id: MountId;
  readonly parent: MountId;
  readonly device: string;
  /** The directory of the file system that is mounted. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly source: string;
  /** The options of the mount, not of its file system, such as `ro` and `nodev`. */
  readonly options: readonly string[];
}

/** A field of a mount table that was decoded as Latin-1. */
export function unescapedField(field: string): string {
  const bytes = field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number(`0o${octal}`)));
  return Buffer.from(bytes, "latin1").toString();
}

export function parseMounts(table: string): Mount[] {
  return table.split("\n").flatMap((line) => {
    const fields = line.split(" ");
    const [id, parent, device, root = "", point, options = ""] = fields;
    if (device === undefined || point === undefined) return [];

    const paths = { root: unescapedField(root), point: unescapedField(point) };
    const [type = "", source = ""] = fields.slice(fields.indexOf("-") + 1);
    return [{ id: Number(id), parent: Number(parent), device, ...paths, type, source, options: options.split(",") }];
  });
}

/** The mounts at the longest mount point that contains the path, taken as it is written. */
export function innermost(mounts: readonly Mount[], path: string): Mount[] {
  const above = mounts.filter(({ point }) => point === "/" || `${path}/`.startsWith(`${point}/`));
  const longest = Math.max(...above.map(({ point }) => point.length));
  return above.filter(({ point }) => point.length === longest);
}

function linkTarget(path: string): string | undefined {
  // The call itself will meet any error.
  const isLink = tryOrUndefined(() => lstatSync(path, { throwIfNoEntry: false }))?.isSymbolicLink();
  return isLink ? tryOrUndefined(() => readlinkSync(path)) : undefined;
}

/** A path that does not exist yet will be on the file system of its parent. */
function nearestReal(path: string): string {
  return tryOrUndefined(() => realpathSync(path)) ?? (dirname(path) === path ? path : nearestReal(dirname(path)));
}

const ownTable = (): string => procText("self/mountinfo") ?? "";

export function mountTable(): Mount[] {
  return parseMounts(ownTable());
}

export function mountPoints(): ReadonlySet<string> {
  return new Set(mountTable().map(({ point }) => point));
}

export class Mounts {
  readonly #readTable: () => string;
  readonly #ownDevices: ReadonlySet<string>;
  #table = "";
  #readMs = Number.NEGATIVE_INFINITY;
  #ownIds: ReadonlySet<MountId> = new Set();
  #foreign = new Map<string, Mount>();

  /** `ownPaths`: paths that the node itself depends on. */
  constructor(ownPaths: readonly string[], readTable = ownTable) {
    const mounts = parseMounts(readTable());
    this.#readTable = readTable;
    this.#ownDevices = new Set(
      ownPaths.flatMap((path) => innermost(mounts, nearestReal(path)).map(({ device }) => device)),
    );
  }

  /**
   * The foreign mount that a call on this path would reach, if any. `followsLink`: whether the call follows a link in
   * the last component.
   */
  foreignMountOf(path: string, followsLink = true): MountId | undefined {
    this.#refresh();

    // For an open descriptor, ask for its mount id: its path says nothing once its file system is detached.
    const [, pid, descriptor] = DESCRIPTOR.exec(path) ?? [];
    const held =
      pid === undefined ? undefined : /^mnt_id:\s*(\d+)/m.exec(procText(`${pid}/fdinfo/${descriptor}`) ?? "");
    if (held && !this.#ownIds.has(Number(held[1]))) return Number(held[1]);
    if (PROCESS_MEMORY.test(path)) return PROCESS_MEMORY_ID;

    return this.#foreign.size === 0 ? undefined : this.#walk(path, followsLink);
  }

  /** Follows links one component at a time, and stops before a foreign mount point. */
  #walk(path: string, followsLink: boolean): MountId | undefined {
    const parts = (path.startsWith("/") ? path : `/proc/self/cwd/${path}`).split("/");
    let reached = "/";
    for (let links = 0; parts.length > 0 && links < MAX_LINKS; ) {
      const next = join(reached, parts.shift() ?? "");
      if (next === reached) continue;

      const mount = this.#foreign.get(next);
      if (mount !== undefined) return (innermost([...this.#foreign.values()], join(next, ...parts))[0] ?? mount).id;

      const target = parts.length > 0 || followsLink ? linkTarget(next) : undefined;
      if (target === undefined) reached = next;
      else {
        links += 1;
        if (target.startsWith("/")) reached = "/";
        parts.unshift(...target.split("/"));
      }
    }
    return undefined;
  }

  #refresh(): void {
    if (nowMs() - this.#readMs < TABLE_AGE_MS) return;
    this.#readMs = nowMs();

    const table = this.#readTable();
    if (table === this.#table) return;
    this.#table = table;

    const isOwn = ({ device, type }: Mount): boolean => this.#ownDevices.has(device) || IN_MEMORY.has(type);
    const mounts = parseMounts(table);
    this.#ownIds = new Set(mounts.filter(isOwn).map(({ id }) => id));
    this.#foreign = new Map(mounts.filter((mount) => !isOwn(mount)).map((mount) => [mount.point, mount]));
  }
}
