// Derives the defects: traces the files that a service opens, puts their damages in random order, and applies one.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Random } from "../../../runtime/sim/random.ts";
import { eventually } from "../../eventually.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import type { Site } from "./site.ts";

const DAMAGES = ["remove", "empty", "lock"] as const;

export interface Defect {
  readonly path: string;
  readonly damage: (typeof DAMAGES)[number];
}

/** A running program cannot be truncated, only replaced. */
const SCRIPTS: Readonly<Record<Defect["damage"], string>> = {
  remove: 'rm "$file"',
  empty: 'truncate --size 0 "$file" || { cp -a --attributes-only "$file" "$file.new"; mv "$file.new" "$file"; }',
  lock: 'chown root: "$file"; chmod 0 "$file"',
};

/** A machine's private overlays. The rest is in memory, or belongs to the host. */
const DISK = /^\/(usr|etc|var)\//;
/** The shared libraries of the dynamic linker's directory, and its cache. A service's own modules are elsewhere. */
const SYSTEM_LIBRARY = /^\/usr\/lib\/[^/]+-linux-gnu\/.*\.so[.\d]*$|^\/etc\/ld\.so\.cache$/;
/** As in `71<nginx> openat(…) = 4</etc/nginx/nginx.conf>`. Symbolic links are resolved. */
const OPEN_CALL = /^\d+<(.+?)> .* = \d+<(\/.*)>$/gm;

const traceOf = ({ directory }: ClusterNode): string => join(directory, "trace");

/** Starts the service, and returns the regular files that it opens on either node until its client is served. */
export async function traceFiles(site: Site): Promise<string[]> {
  const { cluster, service } = site;
  for (const node of cluster.nodes) await attachTracer(site, node);
  await site.startService();
  for (const node of cluster.nodes) await cluster.sh(node, "systemctl stop tracer");

  const calls = cluster.nodes.flatMap((node) => [...readFileSync(traceOf(node), "utf8").matchAll(OPEN_CALL)]);
  const opened = calls.flatMap(([, name = "", path = ""]) => (service.processes.test(name) ? [path] : []));
  assert.ok(opened.length > 0, `The trace has no process of ${service.name}.`);

  const paths = [...new Set([...service.launchFiles, ...opened])].filter(
    (path) => DISK.test(path) && !SYSTEM_LIBRARY.test(path),
  );
  const script = paths.map((path) => `[ ! -f '${path}' ] || realpath '${path}'`).join("\n");
  return [...new Set((await cluster.sh(site.standby, script)).split("\n"))].sort();
}

/** Follows systemd, the node and all that they start. */
async function attachTracer({ cluster }: Site, node: ClusterNode): Promise<void> {
  const pids = "1 $(systemctl show --value --property MainPID systole)";
  const strace = `strace -f -qq -y -Y -e trace=/^open -e signal=none -o ${traceOf(node)} -p "${pids}"`;
  await cluster.sh(node, `systemd-run --unit tracer ${strace}`);

  const isAttached = `for pid in ${pids}; do grep -q 'TracerPid:.[1-9]' /proc/$pid/status; done`;
  await eventually(() => cluster.sh(node, isAttached), "strace has attached");
}

/** All defects of these files. Each draws its own rank, so a file that only some traces have moves no other. */
export function shuffledDefects(paths: readonly string[], random: Random): Defect[] {
  const rank = ({ path, damage }: Defect): number => random.fork(`${damage} ${path}`).fraction();
  return paths.flatMap((path) => DAMAGES.map((damage) => ({ path, damage }))).sort((a, b) => rank(a) - rank(b));
}

/** Damages the standby's file. Returns false if that would change nothing, because it is absent or already empty. */
export async function inject({ cluster, standby }: Site, { path, damage }: Defect): Promise<boolean> {
  assert.match(path, DISK);
  const { code } = await cluster.attempt(standby, `test ${damage === "empty" ? "-s" : "-f"} '${path}'`);
  if (code !== 0) return false;

  const isPrivate = `[[ $(findmnt -no OPTIONS --target "$file") == *upperdir=${standby.directory}/* ]]`;
  await cluster.sh(standby, `file='${path}'\n${isPrivate}\n${SCRIPTS[damage]}`);
  return true;
}
