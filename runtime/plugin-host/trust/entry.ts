// Helpers for plugin lock entries: formats them, checks a manifest against one, and restricts the manifest to the
// granted permissions.

import { PERMISSION_FLAGS, PERMISSION_KINDS } from "../../../sdk/permissions.ts";
import { isPluginKind, referenceOf } from "../../model/plugin-kinds.ts";
import {
  type LockedPlugin,
  type PermissionPatterns,
  type PluginVersion,
  patternsOf,
  permissionChanges,
} from "../../model/records/plugin-lock.ts";
import { errorText } from "../../os/errors.ts";
import { describePermissions } from "../capabilities/grants.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { PluginError } from "../plugin-error.ts";

/** The length at which `systole plugin update` shows a digest. */
const SHOWN_DIGEST_CHARACTERS = 23;

export function displayName({ kind, name }: LockedPlugin): string {
  return `Plugin ${isPluginKind(kind) ? referenceOf(kind, name) : name}`;
}

export function versionLabel(version: PluginVersion | undefined): string {
  return version === undefined ? "none" : (version.version ?? version.source);
}

/** Restricts a manifest to the permissions that are both requested and granted. */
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

/** Throws PluginError `plugin-lock` if the manifest differs from the lock. */
export function checkManifestMatches(
  shown: string,
  { kind, name }: LockedPlugin,
  version: PluginVersion,
  manifest: Manifest,
): void {
  const refusal = (why: string) => new PluginError("plugin-lock", `${shown} is refused: ${why}.`);
  if (manifest.kind !== kind) throw refusal(`it is a ${manifest.kind}`);
  if (manifest.name !== name) throw refusal(`its name is ${manifest.name}`);
  if (manifest.api !== version.api)
    throw refusal(`it uses plugin API ${manifest.api}, and ${version.api} was agreed on`);

  const changes = permissionChanges(version.permissions, describePermissions(manifest.permissions));
  if (changes.some(({ change }) => change !== "kept"))
    throw refusal("it asks for other permissions than were agreed on");
}

/** Describes an update for an event. It adds the digest if the version number is unchanged. */
export function formatUpdate(before: PluginVersion, now: PluginVersion, node: string): string {
  const name = versionLabel(now);
  if (name !== versionLabel(before)) return `as ${name} on ${node} now, instead of ${versionLabel(before)}`;
  return `with new content on ${node} now (${name}, ${now.sha512.slice(0, SHOWN_DIGEST_CHARACTERS)}…)`;
}

export function asPluginError(error: unknown, locked: LockedPlugin): PluginError {
  return error instanceof PluginError
    ? error
    : new PluginError("plugin-import", `${displayName(locked)} cannot be started: ${errorText(error)}.`);
}
