// The plugin lock: the digest and permissions of each plugin in the cluster. It is stored in the CIB, so a change is
// durable on every member of a primary view, has an author and a reason, and can be undone.
//
// Format: one nvpair per plugin, named systole-plugin-KIND-NAME, in a dedicated cluster_property_set, with the entry as
// JSON. Pacemaker's tools preserve unknown properties.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { configSection } from "../cib/sections.ts";
import { SANDBOXED_KINDS } from "../plugin-kinds.ts";
import { closed, type Immutable } from "../values/schema.ts";
import { tryParseJson } from "../values/text.ts";

export const MAX_SOURCE_LENGTH = 512;

export const LOCK_PREFIX = "systole-plugin-";

/** The prefix of the record beside an entry that holds the plugin's traits (model/plugins/traits.ts). */
export const TRAITS_PREFIX = "systole-traits-";

/** A plugin's permissions take a page at most. */
export const MAX_ENTRY_CHARACTERS = 65_536;

export const MAX_LOCKED_PLUGINS = 256;

const text = (maxLength: number) => Type.String({ minLength: 1, maxLength });

/** Patterns by kind of permission, as in the plugin's manifest. */
const permissionsSchema = Type.Record(Type.String({ maxLength: 64 }), Type.Array(text(1024), { maxItems: 256 }));

const versionSchema = closed({
  /** `sha512-` and the digest of the bundle in base64. */
  sha512: Type.String({ pattern: "^sha512-[A-Za-z0-9+/]{86}==$" }),
  api: Type.Integer({ minimum: 1, maximum: 1_000 }),
  /** The package version, if declared. */
  version: Type.Optional(text(64)),
  /** Its origin, for display. */
  source: text(MAX_SOURCE_LENGTH),
  permissions: permissionsSchema,
  /** Granted permissions. Absent until approved; the plugin does not run before that. */
  grants: Type.Optional(permissionsSchema),
  /** Take over even if its monitor results differ from the previous version's, at the operator's request. */
  unproven: Type.Optional(Type.Literal(true)),
  /** Detached Ed25519 signatures of the bundle's SHA-512, in base64. */
  signatures: Type.Optional(Type.Array(Type.String({ pattern: "^[A-Za-z0-9+/]{86}==$" }), { maxItems: 16 })),
});

const entrySchema = closed({ ...versionSchema.properties, previous: Type.Optional(versionSchema) });

export type PluginVersion = Immutable<Static<typeof versionSchema>>;

export type PermissionPatterns = PluginVersion["permissions"];

export interface LockedPlugin {
  /** `resource-agent`, `fence-device`. */
  readonly kind: string;
  readonly name: string;
  readonly current: PluginVersion;
  /** The version before the last update: for rollback, and for nodes that cannot run the current one yet. */
  readonly previous?: PluginVersion;
}

export interface PluginLock {
  readonly plugins: readonly LockedPlugin[];
  readonly unreadable: readonly string[];
}

const NAME = new RegExp(`^${LOCK_PREFIX}(${SANDBOXED_KINDS.join("|")})-([a-z][a-z0-9]*(?:-[a-z0-9]+)*)$`);

const checkEntry = Compile(entrySchema);

export function lockProperty(kind: string, name: string): string {
  return `${LOCK_PREFIX}${kind}-${name}`;
}

/** Transports cannot be locked: they are bundled, and run in the network thread. */
export function isLockable(kind: string): boolean {
  return NAME.test(lockProperty(kind, "x"));
}

/** Serialises an entry canonically, so that equal entries give equal text. */
export function lockValue({ current, previous }: LockedPlugin): string {
  return JSON.stringify({ ...orderedVersion(current), previous: previous && orderedVersion(previous) });
}

function orderedVersion(version: PluginVersion): PluginVersion {
  const { sha512, api, version: named, source, permissions, grants, unproven, signatures } = version;
  return {
    sha512,
    api,
    ...given({ version: named }),
    source,
    permissions: orderedPatterns(permissions),
    ...(grants === undefined ? {} : { grants: orderedPatterns(grants) }),
    ...given({ unproven }),
    ...(signatures === undefined || signatures.length === 0 ? {} : { signatures: [...signatures].sort() }),
  };
}

function orderedPatterns(patterns: PermissionPatterns): PermissionPatterns {
  const kinds = Object.keys(patterns).sort();
  return Object.fromEntries(kinds.map((kind) => [kind, [...patternsOf(patterns, kind)].sort()]));
}

/** Checks for an own property, because `kind` is untrusted and could be "constructor". */
export function patternsOf(permissions: PermissionPatterns, kind: string): readonly string[] {
  return (Object.hasOwn(permissions, kind) ? permissions[kind] : undefined) ?? [];
}

function parseEntry(property: string, value: string): LockedPlugin | undefined {
  const [, kind, name] = NAME.exec(property) ?? [];
  if (kind === undefined || name === undefined || value.length > MAX_ENTRY_CHARACTERS) return undefined;
  const entry = tryParseJson(value);
  if (!checkEntry.Check(entry)) return undefined;
  const { previous, ...current } = entry;
  return { kind, name, current, ...given({ previous }) };
}

/** Sorted by kind and name. Unreadable entries are listed separately; those plugins do not run. */
export function readPluginLock(cib: Element): PluginLock {
  return lockIn(crmConfig(cib));
}

/** `properties` is <crm_config>. */
export function lockIn(properties: Element | undefined): PluginLock {
  const found = new Map<string, LockedPlugin | undefined>();
  for (const set of childrenNamed(properties, "cluster_property_set")) {
    for (const pair of childrenNamed(set, "nvpair")) {
      const { name = "", value = "" } = pair.attributes;
      if (name.startsWith(LOCK_PREFIX) && !found.has(name)) found.set(name, parseEntry(name, value));
    }
  }
  const names = [...found.keys()].sort();
  return {
    plugins: names.flatMap((name) => found.get(name) ?? []).slice(0, MAX_LOCKED_PLUGINS),
    unreadable: names.filter((name) => found.get(name) === undefined),
  };
}

/** The <crm_config> section. The lock is unchanged while this returns the same object. */
export function crmConfig(cib: Element): Element | undefined {
  return configSection(cib, "crm_config");
}

export function lockFileText({ plugins }: PluginLock): string {
  const entries = plugins.map((plugin) => [`${plugin.kind} ${plugin.name}`, JSON.parse(lockValue(plugin))]);
  return `${JSON.stringify({ lockVersion: 1, plugins: Object.fromEntries(entries) }, null, 2)}\n`;
}

export interface PermissionChange {
  readonly kind: string;
  readonly pattern: string;
  readonly change: "added" | "removed" | "kept";
}

/** Sorted by kind and pattern. */
export function permissionChanges(before: PermissionPatterns, after: PermissionPatterns): readonly PermissionChange[] {
  const kinds = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort();
  return kinds.flatMap((kind) => {
    const old = new Set(patternsOf(before, kind));
    const fresh = new Set(patternsOf(after, kind));
    return [...new Set([...old, ...fresh])].sort().map((pattern): PermissionChange => {
      if (!old.has(pattern)) return { kind, pattern, change: "added" };
      return { kind, pattern, change: fresh.has(pattern) ? "kept" : "removed" };
    });
  });
}

/** True if `after` adds a pattern, which requires a new approval. */
export function isWidened(before: PermissionPatterns, after: PermissionPatterns): boolean {
  return permissionChanges(before, after).some(({ change }) => change === "added");
}
