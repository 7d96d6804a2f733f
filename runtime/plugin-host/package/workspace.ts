// Extends a package to the npm workspace around it, which holds its hoisted dependencies and its sibling packages.

import { readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { isRecord } from "../../kernel/objects.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import type { PackageSource } from "./source.ts";

/** For commands only. A node keeps to the directory that it was given, whose owners it checks. */
export function withWorkspace(source: PackageSource): PackageSource {
  const { directory, entry, isUnpacked, isPacked, asksFullTrust } = source;
  if (isUnpacked || isPacked || asksFullTrust) return source;

  const root = workspaceOf(directory);
  return root === directory ? source : { ...source, directory: root, entry: relative(root, join(directory, entry)) };
}

/** The directory itself, if it is in no workspace. */
export function workspaceOf(directory: string): string {
  const name = settingsIn(directory)["name"];
  if (typeof name !== "string") return directory;

  for (let root = dirname(directory); root !== dirname(root); root = dirname(root))
    if (isWorkspaceOf(root, directory, name)) return root;
  return directory;
}

/**
 * `npm install` links each member into the root's node_modules. Another user could do the same in a shared directory
 * such as /tmp.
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
