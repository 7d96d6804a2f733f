// The cluster's secrets as the CIB knows them: the references `secret:cluster:NAME`, and for each secret a record that
// names its current revision.
//
// A revision is random, so it says nothing about the value. The records are safety state (safety-state.ts). See
// docs/internals/replicated-state.md.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { isRecord } from "../../kernel/objects.ts";
import { configSection } from "../cib/sections.ts";
import { compareText, tryParseJson } from "../values/text.ts";
import { CLUSTER_SECRET, clusterRecordEdit, safetyRecords } from "./safety-state.ts";

/** Begins the id of each request that a node makes for its secrets. */
export const SECRET_REQUEST = "secret:";

export const SECRET_NAME_PATTERN = "^[A-Za-z0-9_][A-Za-z0-9_.-]{0,199}$";
/**
 * The names that members store: those of secrets, and those of the keys of remote nodes. The leading dot of a key keeps
 * it apart from every name that a client or a reference may use.
 */
export const STORED_NAME_PATTERN = "^(\\.remote\\.)?[A-Za-z0-9_][A-Za-z0-9_.-]{0,199}$";
const REMOTE_KEY_PREFIX = ".remote.";
export const MAX_SECRET_BYTES = 65_536;
export const MAX_SECRETS = 4_096;

const REFERENCE_PREFIX = "secret:cluster:";
export const REVISION_PATTERN = "^[0-9a-f]{32}$";

export interface SecretRecord {
  readonly revision: string;
  readonly changedEpochMs: number;
}

export function secretReference(name: string): string {
  return `${REFERENCE_PREFIX}${name}`;
}

/** Undefined if the value is no reference to a secret of the cluster. */
export function referencedSecret(value: string): string | undefined {
  return value.startsWith(REFERENCE_PREFIX) ? value.slice(REFERENCE_PREFIX.length) : undefined;
}

export function isValidSecretName(name: string): boolean {
  return new RegExp(SECRET_NAME_PATTERN).test(name);
}

/**
 * The command that sets a secret. An invalid name is replaced by NAME: a reference may hold any text, which must not
 * end up in a command for the operator.
 */
export function setCommand(name: string): string {
  return `systole secret set ${isValidSecretName(name) ? name : "NAME"}`;
}

/** The name under which the key of a remote node is stored. */
export function remoteKeyName(node: string): string {
  return `${REMOTE_KEY_PREFIX}${node}`;
}

/** By name. A damaged record counts as absent. */
type Records = ReadonlyMap<string, SecretRecord>;

interface RecordsByKind {
  readonly stored: Records;
  readonly secrets: Records;
  readonly remoteKeys: Records;
}

const recordsByProperties = new WeakMap<Element, RecordsByKind>();

/** The operator's secrets, by name. */
export function secretRecords(cib: Element): Records {
  return recordsOf(cib).secrets;
}

/** The keys of remote nodes, by node name. */
export function remoteKeyRecords(cib: Element): Records {
  return recordsOf(cib).remoteKeys;
}

/** Everything that the members store, by stored name. */
export function storedRecords(cib: Element): Records {
  return recordsOf(cib).stored;
}

function recordsOf(cib: Element): RecordsByKind {
  const properties = configSection(cib, "crm_config") ?? cib;
  const records = recordsByProperties.get(properties) ?? byKind(readRecords(cib));
  recordsByProperties.set(properties, records);
  return records;
}

function byKind(stored: Records): RecordsByKind {
  const secrets = new Map<string, SecretRecord>();
  const remoteKeys = new Map<string, SecretRecord>();
  for (const [name, record] of stored) {
    if (name.startsWith(REMOTE_KEY_PREFIX)) remoteKeys.set(name.slice(REMOTE_KEY_PREFIX.length), record);
    else secrets.set(name, record);
  }
  return { stored, secrets, remoteKeys };
}

function readRecords(cib: Element): Records {
  const records = new Map<string, SecretRecord>();
  const storedName = new RegExp(STORED_NAME_PATTERN);
  for (const { kind, name, pair } of safetyRecords(cib)) {
    const parsed = kind === CLUSTER_SECRET ? tryParseJson(pair.attributes["value"] ?? "") : undefined;
    if (!isRecord(parsed)) continue;

    const { revision, changedEpochMs } = parsed;
    const secret = name.slice(kind.name.length);
    const isRevision = typeof revision === "string" && new RegExp(REVISION_PATTERN).test(revision);
    if (isRevision && storedName.test(secret) && typeof changedEpochMs === "number")
      records.set(secret, { revision, changedEpochMs });
  }
  return records;
}

/** Writes the record, or (undefined) removes it. */
export function secretRecordEdit(cib: Element, secret: string, record: SecretRecord | undefined): CibEdit {
  return clusterRecordEdit(cib, `${CLUSTER_SECRET.name}${secret}`, record && JSON.stringify(record));
}

export interface SecretUse {
  readonly name: string;
  /** The resource, template or alert whose parameter refers to it. */
  readonly owner: Element;
}

const SECTIONS: ReadonlySet<string> = new Set(["resources", "alerts", "rsc_defaults", "op_defaults"]);
const OWNERS: ReadonlySet<string> = new Set(["primitive", "template", "group", "clone", "master", "bundle", "alert"]);

/** Every reference in a <configuration>, whether or not a rule selects it now. */
export function secretUses(configuration: Element | undefined): SecretUse[] {
  const uses: SecretUse[] = [];
  const visit = (each: Element, owner: Element): void => {
    const name = each.name === "nvpair" ? referencedSecret(each.attributes["value"] ?? "") : undefined;
    if (name !== undefined) uses.push({ name, owner });
    for (const child of each.children) visit(child, OWNERS.has(child.name) ? child : owner);
  };

  for (const section of configuration?.children ?? []) if (SECTIONS.has(section.name)) visit(section, section);
  return uses;
}

export function ownerId({ owner }: SecretUse): string {
  return owner.attributes["id"] ?? owner.name;
}

/** The secrets that have a record or a reference, sorted by name, each with the ids of its users. */
export function secretUsers(cib: Element): ReadonlyMap<string, readonly string[]> {
  const users = new Map([...secretRecords(cib).keys()].map((name) => [name, new Set<string>()]));
  for (const use of secretUses(childNamed(cib, "configuration")))
    users.set(use.name, (users.get(use.name) ?? new Set<string>()).add(ownerId(use)));

  return new Map([...users].sort(([a], [b]) => compareText(a, b)).map(([name, ids]) => [name, [...ids]]));
}
