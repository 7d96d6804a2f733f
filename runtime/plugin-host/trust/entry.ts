// An entry of the lock in words, and beside what a bundle says of itself.

import { PERMISSION_FLAGS, PERMISSION_KINDS } from "../../../sdk/permissions.ts";
import { isPluginKind, referenceOf } from "../../model/plugin-kinds.ts";
import {
  type LockedPlugin,
  type PermissionPatterns,
  type PluginVersion,
  patternsOf,
  permissionChanges,
} from "../../model/records/plugin-lock.ts";
import { describePermissions } from "../capabilities/grants.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { PluginError } from "../plugin-error.ts";

/** How messages call the plugin of an entry. */
export function shownName({ kind, name }: LockedPlugin): string {
  return `Plugin ${isPluginKind(kind) ? referenceOf(kind, name) : name}`;
}

/** A version as people call it. */
export function named(version: PluginVersion | undefined): string {
  return version === undefined ? "none" : (version.version ?? version.source);
}

/** A manifest with what it asks for and was granted; what was granted beyond what it asks for is nothing. */
export function granted(manifest: Manifest, grants: PermissionPatterns): Manifest {
  const { permissions: asked } = manifest;
  const permissions: Record<string, readonly string[] | true> = {};
  for (const kind of PERMISSION_KINDS) {
    const kept = asked[kind]?.filter((pattern) => patternsOf(grants, kind).includes(pattern)) ?? [];
    if (kept.length > 0) permissions[kind] = kept;
  }
  for (const flag of PERMISSION_FLAGS)
    if (asked[flag] === true && patternsOf(grants, flag).length > 0) permissions[flag] = true;
  return { ...manifest, asked, permissions };
}

/** What a bundle says of itself must be what was agreed on. Throws PluginError `plugin-lock`. */
export function refuseOther(
  shown: string,
  { kind, name }: LockedPlugin,
  version: PluginVersion,
  manifest: Manifest,
): void {
  const differs =
    manifest.kind !== kind
      ? `it is a ${manifest.kind}`
      : manifest.name !== name
        ? `it calls itself ${manifest.name}`
        : manifest.api !== version.api
          ? `it speaks plugin API ${manifest.api}, and ${version.api} was agreed on`
          : permissionChanges(version.permissions, describePermissions(manifest.permissions)).some(
                ({ change }) => change !== "kept",
              )
            ? "it asks for other permissions than were agreed on"
            : undefined;
  if (differs !== undefined) throw new PluginError("plugin-lock", `${shown} is refused: ${differs}.`);
}
