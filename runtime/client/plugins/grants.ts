// Computes the permissions that an approval grants, and warns when a plugin in use loses some.

import {
  type LockedPlugin,
  type PermissionPatterns,
  patternsOf,
  permissionChanges,
} from "../../model/records/plugin-lock.ts";
import { refused } from "../../os/errors.ts";
import type { Review } from "./review.ts";

/** Removes the permissions in `without`, each given as KIND or KIND:PATTERN. */
export function grantsWithout(
  permissions: PermissionPatterns,
  without: readonly string[],
  name: string,
): PermissionPatterns {
  for (const withheld of without) {
    const [kind = "", ...rest] = withheld.split(":");
    const pattern = rest.join(":");
    const known = patternsOf(permissions, kind);
    if (rest.length === 0 ? known.length > 0 : known.includes(pattern)) continue;
    throw refused(
      "not-found",
      `${name} does not ask for ${withheld}, so there is nothing to withhold. It asks for ${Object.keys(permissions).join(", ") || "nothing"}.`,
    );
  }
  return filterPatterns(
    permissions,
    (kind, pattern) => !without.includes(kind) && !without.includes(`${kind}:${pattern}`),
  );
}

/** The inverse of `grantsWithout`. */
export function withheldOf(permissions: PermissionPatterns, grants: PermissionPatterns): string[] {
  const withheld = permissionChanges(permissions, grants).filter(({ change }) => change === "removed");
  return [
    ...new Set(
      withheld.map(({ kind, pattern }) => (patternsOf(grants, kind).length === 0 ? kind : `${kind}:${pattern}`)),
    ),
  ];
}

/**
 * Rewrites the installed version's permission patterns as the new version spells them, where they differ only in the
 * placeholder of a renamed parameter, such as `{dir}` and `{directory}`. Otherwise a withheld permission would be
 * granted again under its new spelling.
 */
export function respelled(
  installed: LockedPlugin,
  requested: PermissionPatterns,
  changes: Review["parameters"] = [],
): LockedPlugin {
  const renamed = changes.filter(({ change }) => change === "renamed");
  const meaning = (pattern: string): string =>
    pattern.replace(
      /\{([^{}]+)\}/g,
      (_, name: string) => `{${renamed.find(({ before }) => before === name)?.name ?? name}}`,
    );
  const respell = (all: PermissionPatterns): PermissionPatterns => {
    const entries = Object.entries(all).map(([kind, patterns]) => {
      const same = (pattern: string) =>
        patternsOf(requested, kind).filter((candidate) => meaning(candidate) === meaning(pattern));
      return [kind, patterns.flatMap((pattern) => (same(pattern).length > 0 ? same(pattern) : pattern))] as const;
    });
    return Object.fromEntries(entries);
  };

  const { current } = installed;
  const grants = current.grants && { grants: respell(current.grants) };
  return { ...installed, current: { ...current, permissions: respell(current.permissions), ...grants } };
}

/** Removes the permissions that were withheld from the installed version. */
export function keepWithheld({ current }: LockedPlugin, requested: PermissionPatterns): PermissionPatterns {
  const isWithheld = (kind: string, pattern: string): boolean =>
    current.grants !== undefined &&
    patternsOf(current.permissions, kind).includes(pattern) &&
    !patternsOf(current.grants, kind).includes(pattern);
  return filterPatterns(requested, (kind, pattern) => !isWithheld(kind, pattern));
}

function filterPatterns(
  permissions: PermissionPatterns,
  keep: (kind: string, pattern: string) => boolean,
): PermissionPatterns {
  const kept = Object.entries(permissions).map(
    ([kind, patterns]) => [kind, patterns.filter((pattern) => keep(kind, pattern))] as const,
  );
  return Object.fromEntries(kept.filter(([, patterns]) => patterns.length > 0));
}

/** Warns if a plugin in use loses permissions that it still requests. */
export function withdrawalWarnings(
  { kind, name, current }: LockedPlugin,
  { permissions, grants }: { readonly permissions: PermissionPatterns; readonly grants: PermissionPatterns },
  users: readonly string[],
): string[] {
  const lost = permissionChanges(current.grants ?? {}, grants).filter(
    ({ kind: what, pattern, change }) => change === "removed" && patternsOf(permissions, what).includes(pattern),
  );
  if (lost.length === 0 || users.length === 0) return [];
  const risks: Readonly<Record<string, string>> = {
    "fence-device": "Fencing through it may fail, and then nothing is recovered from a failed node.",
    "resource-agent": "Its operations may fail, and a node whose stop fails is fenced.",
  };
  const kinds = [...new Set(lost.map(({ kind: what }) => what))].join(", ");
  return [
    `Warning: ${name} is used by ${users.join(", ")} and loses ${kinds}. ${risks[kind] ?? "Its calls may fail."}`,
  ];
}
