// Extends a package to the npm workspace around it, which holds its hoisted dependencies and its sibling packages.

import { readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { isRecord } from "../../kernel/objects.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import type { PackageSource } from "./source.ts";

/** Extends a package to its workspace. Only commands use this: a node keeps to the directory whose owners it checks. */
export function withWorkspace(source: PackageSource): PackageSource {
  const { directory, entry, isUnpacked, isPacked, asksFullTrust } = source;
  if (isUnpacked || isPacked || asksFullTrust) return source;

  const root = workspaceOf(directory);
  return root === directory ? source : { ...source, directory: root, entry: relative(root, join(directory, entry)) };
}

/** The root of the workspace around a directory, or the directory itself if it is in none. */
export function workspaceOf(directory: string): string {
  const name = settingsIn(directory)["name"];
  if (typeof name !== "string") return directory;

  for (let root = dirname(directory); root !== dirname(root); root = dirname(root))
    if (isWorkspaceOf(root, directory, name)) return root;
  return directory;
}

/**
 * Whether `root` is the member's workspace: `npm install` has linked the member into its node_modules. Both must have
 * the same owner, because another user could create such a link in a shared directory such as /tmp.
 */
function isWorkspaceOf(root: string, member: string, name: string): boolean {
  if (settingsIn(root)["workspaces"] === undefined) return false;

  const link = join(root, "node_modules", name);
  if (statSync(link, { throwIfNoEntry: false }) === undefined || realpathSync(link) !== member) return false;
  return statSync(join(root, "package.json")).uid === statSync(member).uid;
}

function settingsIn(directory: string): Readonly<Record<string, unknown>> {
  const file = join(directory, "package.json");
  const settings: unknown = tryOrUndefined(() => statSync(file).isFile() && JSON.parse(readFileSync(file, "utf8")));
  return isRecord(settings) ? settings : {};
}
