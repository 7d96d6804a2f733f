// Lists the "safety state": the records in the configuration that describe the cluster as it is now, and that the
// manual calls protected state. `cib apply`, `config apply`, `undo` and `restore` must not bring back an older value of
// them. services/guard.ts enforces this for every change.

import { diffElements } from "../../kernel/cib/diff.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { flatMap, groupBy, memoize } from "../../kernel/objects.ts";
import { CRM_CONFIG, configuredNodes, NODES, propertyPath, RECORD_SET } from "../cib/sections.ts";
import { UNFENCED } from "../cib/unfenced-mode.ts";
import { hasServices } from "../watchdog.ts";
import { ACTIVATION_PREFIX } from "./activation.ts";
import { NOTES } from "./cluster-stop.ts";
import { CUT_OFF, KEPT_SERVICES, KEPT_STATE, LAST_BOOT, WATCHDOG_PROMISE } from "./node-records.ts";
import { LOCK_PREFIX, TRAITS_PREFIX } from "./plugin-lock.ts";
import { REQUEST_PROPERTY, RULES_PROPERTY } from "./quorum.ts";
import { PARAMETERS_PREFIX } from "./renamed-parameters.ts";
import { KEY_PROPERTY, ROSTER_PROPERTY } from "./roster.ts";

/** One kind of safety state: a cluster property or a permanent node attribute. */
export interface SafetyKind {
  readonly of: "cluster" | "node";
  /** The name of the nvpair. One that ends with "-" is a prefix. */
  readonly name: string;
  /**
   * Set if only the cluster may write the record. The text tells the operator what to do instead. If it is absent, an
   * edit that addresses the nvpair itself may change the record.
   */
  readonly instead?: string;
  /** A cluster that has no state of its own takes the record from a backup, because an old value does no harm there. */
  readonly fromBackup?: true;
  /** Its absence is safe, so a change may drop it. */
  readonly mayVanish?: true;
  /**
   * The record is the operator's setting. A configuration that has it sets it, and a configuration that lacks it leaves
   * it alone.
   */
  readonly mayBeSet?: true;
}

export const PLUGIN_LOCK: SafetyKind = { of: "cluster", name: LOCK_PREFIX, fromBackup: true };
const PLUGIN_TRAITS: SafetyKind = { of: "cluster", name: TRAITS_PREFIX, fromBackup: true };

/** An entry of the plugin lock, or the traits that come and go with it. */
export function isOfLock({ kind }: SafetyRecord): boolean {
  return kind === PLUGIN_LOCK || kind === PLUGIN_TRAITS;
}

/** The prefix of resources' shared records (shared-record.ts). */
export const RECORD_PREFIX = "systole-record-";

/** The console's records (web-tokens.ts). A token in a backup may have been revoked since. */
export const WEB_PREFIX = "systole-web-";
export const WEB_TOKEN: SafetyKind = { of: "cluster", name: `${WEB_PREFIX}token-` };
export const WEB_REVOCATION: SafetyKind = { of: "cluster", name: `${WEB_PREFIX}revoked-`, fromBackup: true };

/**
 * The current revision of a secret (cluster-secrets.ts). A backup has no values, so a restored record only tells which
 * are missing.
 */
export const CLUSTER_SECRET: SafetyKind = {
  of: "cluster",
  name: "systole-secret-",
  fromBackup: true,
  instead: 'Use "systole secret set" or "systole secret delete".',
};

/** The valid invitation of a remote node (remote-access.ts). An old copy may have been revoked since. */
export const REMOTE_INVITATION: SafetyKind = { of: "cluster", name: "systole-invited-" };

/** The clean stop of a remote node (kept-state.ts). It may have run services since an old copy was made. */
export const REMOTE_STOP: SafetyKind = {
  of: "cluster",
  name: "systole-disconnected-",
  instead: "It is removed when the node is connected.",
};

/**
 * The activation of a dormant setting (activation.ts). A file that lacks the record must not make the setting dormant
 * again, and a file that has the record must not activate it.
 */
export const ACTIVATION: SafetyKind = { of: "cluster", name: ACTIVATION_PREFIX, fromBackup: true };

/** Resources that have never run (never-run.ts). They may have run since an old copy was made. */
export const NEVER_RUN: SafetyKind = { of: "cluster", name: "systole-never-run-" };

/** When resources got their ids (creations.ts). An old copy may describe a former resource with the same id. */
export const CREATION: SafetyKind = { of: "cluster", name: "systole-created-", fromBackup: true };

/** What the waiting replicas of a halted rollout start with (former-containers.ts). */
export const FORMER_CONTAINERS: SafetyKind = { of: "cluster", name: "systole-former-containers-" };

/** The files before a change that is not confirmed yet (former-files.ts). */
export const FORMER_FILES: SafetyKind = { of: "cluster", name: "systole-former-files-" };

/** The results of drills (proofs.ts). An old copy may have been withdrawn since. */
export const PROOFS: SafetyKind = { of: "cluster", name: "systole-proofs-" };

/** The resources that have got a node fenced (fence-loops.ts). An old copy may have been cleaned up since. */
export const FENCED_FOR: SafetyKind = { of: "cluster", name: "systole-fenced-for" };

/** The eras of the log (eras.ts). */
export const ERAS: SafetyKind = {
  of: "cluster",
  name: "systole-eras",
  fromBackup: true,
  instead: "It changes with a restore or a recovery.",
};

export const SAFETY_STATE: readonly SafetyKind[] = [
  {
    of: "node",
    name: CUT_OFF,
    fromBackup: true,
    instead: 'It is removed when the machine has rebooted, or by "systole fence confirm".',
  },
  { of: "node", name: KEPT_SERVICES, fromBackup: true, instead: "It is removed when the services have been probed." },
  { of: "node", name: KEPT_STATE, instead: "It is removed when the node is back and has been probed." },
  { of: "node", name: LAST_BOOT, instead: "It follows the boots of the machine." },
  { of: "node", name: WATCHDOG_PROMISE, instead: "Each node sets it while its watchdog is armed." },
  PLUGIN_LOCK,
  PLUGIN_TRAITS,
  // Without it, a service whose parameters were renamed since its start would restart.
  { of: "cluster", name: PARAMETERS_PREFIX, fromBackup: true },
  // services/validation.ts checks each step of these two.
  { of: "cluster", name: "systole-voters", fromBackup: true },
  { of: "cluster", name: "systole-arbiter", fromBackup: true },
  {
    of: "cluster",
    name: "systole-pair",
    fromBackup: true,
    instead: "It is set while a two-node cluster grows or shrinks.",
  },
  { of: "cluster", name: RULES_PROPERTY, fromBackup: true, instead: 'Use "systole cluster quorum".' },
  { of: "cluster", name: REQUEST_PROPERTY, fromBackup: true, instead: 'Use "systole cluster quorum".' },
  // A file that does not know of the mode must not end failover.
  { of: "cluster", name: UNFENCED, fromBackup: true, mayBeSet: true },
  {
    of: "cluster",
    name: ROSTER_PROPERTY,
    fromBackup: true,
    instead: 'Use "systole member add" or "systole member remove".',
  },
  { of: "cluster", name: KEY_PROPERTY, instead: 'Use "systole key change" or "systole cluster invite".' },
  // An old copy would name replicas as in sync that have fallen behind since.
  { of: "cluster", name: RECORD_PREFIX },
  // An old copy would bind a service to a node that it has left since (data-bindings.ts). Without any, a restored
  // service would start on any node.
  { of: "cluster", name: "systole-data-", fromBackup: true },
  ERAS,
  WEB_TOKEN,
  WEB_REVOCATION,
  PROOFS,
  CLUSTER_SECRET,
  REMOTE_INVITATION,
  REMOTE_STOP,
  ACTIVATION,
  NEVER_RUN,
  CREATION,
  FORMER_CONTAINERS,
  FORMER_FILES,
  FENCED_FOR,
  // An old copy would give the turn to a second node (patch-turn.ts).
  { of: "cluster", name: "systole-patch" },
  // An old copy would let `cluster start` take an unclean node for one that has stopped cleanly.
  { of: "cluster", name: NOTES.ending, mayVanish: true },
  { of: "cluster", name: NOTES.empty, mayVanish: true },
  { of: "cluster", name: NOTES.emptyRemotes, mayVanish: true },
];

/** A quick test that rules out ordinary names. It matters because each change of a property looks up all the others. */
const CANDIDATE = new RegExp(`^(?:${SAFETY_STATE.map(({ name }) => name).join("|")})`);

/** Undefined for an ordinary property or attribute. */
export function safetyKindOf(of: SafetyKind["of"], name: string): SafetyKind | undefined {
  if (!CANDIDATE.test(name)) return undefined;
  const isNamed = (kind: SafetyKind) => (kind.name.endsWith("-") ? name.startsWith(kind.name) : name === kind.name);
  return SAFETY_STATE.find((kind) => kind.of === of && isNamed(kind));
}

export interface SafetyRecord {
  readonly kind: SafetyKind;
  readonly name: string;
  /** Identifies the record across CIBs. */
  readonly key: string;
  readonly node: Element | undefined;
  readonly pair: Element;
  readonly path: CibPath;
}

function recordsIn(owner: Element, of: SafetyKind["of"], above: CibPath): SafetyRecord[] {
  const sets = childrenNamed(owner, of === "node" ? "instance_attributes" : "cluster_property_set");
  return flatMap(sets, (set) =>
    flatMap(set.children, (pair) => {
      const { name = "" } = pair.attributes;
      const kind = safetyKindOf(of, name);
      if (kind === undefined) return [];

      const node = of === "node" ? owner : undefined;
      const key = `${node?.attributes["id"] ?? ""} ${name}`;
      return [{ kind, name, key, node, pair, path: [...above, stepOf(set), stepOf(pair)] }];
    }),
  );
}

const clusterRecords = memoize((properties: Element) => recordsIn(properties, "cluster", CRM_CONFIG));
const nodeRecords = memoize((node: Element) => recordsIn(node, "node", [...NODES, stepOf(node)]));

export function safetyRecords(cib: Element): readonly SafetyRecord[] {
  return indexOf(cib).records;
}

export function recordNamed(cib: Element, name: string): SafetyRecord | undefined {
  return indexOf(cib).byName.get(name)?.[0];
}

function indexOf(cib: Element) {
  return indexIn(childNamed(cib, "configuration") ?? NO_CONFIGURATION);
}

const NO_CONFIGURATION = element("configuration");

/** The coordinator reads records in every step, and each remote node may have some. */
const indexIn = memoize((configuration: Element) => {
  const properties = childNamed(configuration, "crm_config");
  const ofCluster = properties === undefined ? [] : clusterRecords(properties);
  const records = [...ofCluster, ...flatMap(childrenNamed(childNamed(configuration, "nodes"), "node"), nodeRecords)];
  return { records, byName: groupBy(records, ({ name }) => name) };
});

/** Writes a record of the cluster, or (undefined) removes it. A new one gets the id `pairId`. */
export function clusterRecordEdit(cib: Element, name: string, value: string | undefined, pairId = name): CibEdit {
  const path = recordNamed(cib, name)?.path ?? propertyPath(RECORD_SET, pairId);
  return value === undefined ? { edit: "delete", path } : { edit: "set", path, attributes: { name, value } };
}

function hasSameValues(left: readonly SafetyRecord[] = [], right: readonly SafetyRecord[] = []): boolean {
  return (
    left.length === right.length &&
    left.every(({ pair }, index) => pair.attributes["value"] === right[index]?.pair.attributes["value"])
  );
}

/** The differing records of two CIBs, from each side. */
export function safetyChanges(running: Element, wanted: Element): { from: SafetyRecord[]; to: SafetyRecord[] } {
  const before = safetyRecords(running);
  const after = safetyRecords(wanted);
  if (hasSameValues(before, after) && before.every(({ key }, index) => key === after[index]?.key))
    return { from: [], to: [] };

  const beforeByKey = groupBy(before, ({ key }) => key);
  const afterByKey = groupBy(after, ({ key }) => key);
  const differs = ({ key }: SafetyRecord) => !hasSameValues(beforeByKey.get(key), afterByKey.get(key));
  return { from: before.filter(differs), to: after.filter(differs) };
}

/** The edits that replace the records `present` with `wanted`. */
export function recordEdits(
  cib: Element,
  present: readonly SafetyRecord[],
  wanted: readonly SafetyRecord[],
): CibEdit[] {
  const isReplaced = ({ path }: SafetyRecord) =>
    wanted.some((one) => JSON.stringify(one.path) === JSON.stringify(path));
  const removals = present
    .filter((record) => !isReplaced(record))
    .map(({ path }): CibEdit => ({ edit: "delete", path }));
  const additions = wanted.flatMap(({ node, pair, path }): CibEdit[] => {
    const { id, uname } = node?.attributes ?? {};
    const isMissing = uname !== undefined && !configuredNodes(cib).some(({ attributes }) => attributes["id"] === id);
    const { name = "", value = "" } = pair.attributes;
    const record: CibEdit = { edit: "set", path, attributes: { name, value } };
    return isMissing ? [{ edit: "set", path: path.slice(0, -2), attributes: { uname } }, record] : [record];
  });
  return [...removals, ...additions];
}

/** True for a cluster without services or plugins. Such a cluster accepts the plugin lock of a file or a backup. */
export function isEmptyCluster(cib: Element): boolean {
  return !hasServices(cib) && !safetyRecords(cib).some(({ kind }) => kind === PLUGIN_LOCK);
}

/** The result of protecting a CIB's records. Unrelated to the `KeptState` of a stopped node (kept-state.ts). */
export interface KeptState {
  readonly cib: Element;
  /** The sorted names of the records that `wanted` would have changed. */
  readonly kept: readonly string[];
}

/** `wanted` with the safety state of `running`, except for the records that `mayChange`. */
export function keepSafetyState(
  wanted: Element,
  running: Element,
  mayChange: (record: SafetyRecord) => boolean = () => false,
): KeptState {
  const { from, to } = safetyChanges(running, wanted);
  if (from.length === 0 && to.length === 0) return { cib: wanted, kept: [] };

  const isSet = ({ kind, key }: SafetyRecord) => kind.mayBeSet === true && to.some((one) => one.key === key);
  // A record is protected unless the caller exempts it, the operator sets it (`mayBeSet`), or it belongs to the plugin
  // lock of an empty cluster.
  const isGuarded = (record: SafetyRecord) =>
    !mayChange(record) && !isSet(record) && !(isOfLock(record) && isEmptyCluster(running));
  const unwanted = to.filter(isGuarded);
  const isDropped = (record: SafetyRecord) =>
    record.kind.mayVanish === true && !to.some((one) => one.key === record.key);
  const restored = from.filter((record) => isGuarded(record) && !isDropped(record));
  const edited = applyEdits(wanted, recordEdits(wanted, unwanted, restored));
  // The records were in a CIB, so they fit into one; if they do not, nothing of `wanted` is taken.
  const cib = edited.ok ? edited.cib : running;
  const notable = [...unwanted, ...restored].filter(
    ({ kind }) => ![NEVER_RUN, CREATION, FORMER_CONTAINERS, FORMER_FILES].includes(kind),
  );
  return { cib, kept: [...new Set(notable.map(recordName))].sort() };
}

/** True if two configurations differ only in records that the cluster maintains. */
export function differsOnlyInRecords(earlier: Element, now: Element): boolean {
  const { cib } = keepSafetyState(earlier, now, ({ kind }) => kind === PLUGIN_LOCK || kind.mayBeSet === true);
  const [was, is] = [cib, now].map((document) => childNamed(document, "configuration"));
  return was !== undefined && is !== undefined && diffElements(was, is).length === 0;
}

export function recordName({ name, node }: SafetyRecord): string {
  return node === undefined ? name : `${name} of ${node.attributes["uname"] ?? node.attributes["id"]}`;
}
