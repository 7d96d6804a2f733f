// The record of the resources that have never run with their present agent, parameters and secrets. A failed stop of
// such a resource may block it instead of fencing its node (history/stop-rules.ts). Only a change of the agent, a
// parameter or a secret adds a resource, so whatever comes from an earlier release, from Pacemaker or from a backup
// counts as having run.
//
// The record consists of cluster properties with lists of ids. Each change adds new properties, and only the
// coordinator shortens them, so neither overwrites the other.

import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, childrenNamed, type Element, sameElements } from "../../kernel/cib/element.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { flatMap, memoize } from "../../kernel/objects.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { idOf } from "../cib/elements.ts";
import { recordedIds } from "../cib/implicit-resources.ts";
import { OCF } from "../cib/ocf-codes.ts";
import { agentOf, isResource, primitivesIn } from "../cib/resources.ts";
import { configSection } from "../cib/sections.ts";
import { nodeStates } from "../cib/status-section.ts";
import { recordedResult } from "../history/entries.ts";
import { referencedSecret, secretRecords } from "./cluster-secrets.ts";
import { CLUSTER_SECRET, clusterRecordEdit, NEVER_RUN, safetyChanges, safetyRecords } from "./safety-state.ts";

/** So many of the longest ids fit into one value. */
const IDS_PER_PROPERTY = 1000;
const NOBODY: ReadonlySet<string> = new Set();

const idsIn = ({ attributes }: Element): string[] => attributes["value"]?.split(" ") ?? [];

/**
 * Caches the ids by the first property of the record, so that a change of another property does not read thousands of
 * ids again.
 */
const readings = new WeakMap<Element, { readonly records: readonly Element[]; readonly ids: ReadonlySet<string> }>();

const listedIn = memoize((properties: Element): ReadonlySet<string> => {
  const pairs = flatMap(properties.children, ({ children }) => children);
  const records = pairs.filter(({ attributes }) => attributes["name"]?.startsWith(NEVER_RUN.name));
  const [first] = records;
  if (first === undefined) return NOBODY;

  const known = readings.get(first);
  const ids = known && sameElements(known.records, records) ? known.ids : new Set(flatMap(records, idsIn));
  readings.set(first, { records, ids });
  return ids;
});

/** The ids of primitives, and of the parts of bundles. */
export function neverRun(cib: Element): ReadonlySet<string> {
  const properties = configSection(cib, "crm_config");
  return properties === undefined ? NOBODY : listedIn(properties);
}

/** What an agent gets from the configuration. */
interface Setup {
  readonly text: string;
  readonly secrets: readonly string[];
}

/** The names and values of the pairs within a set. Ids do not count, because each tool makes up its own. */
function valuesIn({ attributes: { name, value = "" }, children }: Element): (readonly [string, string])[] {
  return name === undefined ? flatMap(children, valuesIn) : [[name, value]];
}

function setupOf(primitive: Element): Setup {
  const values = flatMap(childrenNamed(primitive, "instance_attributes"), valuesIn).sort();
  const secrets = values.flatMap(([, value]) => referencedSecret(value) ?? []);
  return { text: JSON.stringify([agentOf({ config: primitive }), values]), secrets };
}

/**
 * The ids that the record can list for a top-level resource, with their setups. Fence devices are left out, because
 * they have no stop. So is the resource inside a bundle, whose failure can get only its container fenced.
 */
const setupsOf = memoize((resource: Element): (readonly [string, Setup])[] => {
  const primitives = resource.name === "primitive" ? [resource] : primitivesIn(resource);
  if (resource.name === "bundle") {
    const parts = recordedIds(resource).filter((id) => !primitives.map(idOf).includes(id));
    return parts.map((id) => [id, { text: "", secrets: [] }]);
  }

  const services = primitives.filter(({ attributes }) => attributes["class"] !== "stonith");
  return services.map((primitive) => [idOf(primitive), setupOf(primitive)]);
});

export interface Service {
  /** The top-level resource that is, or contains, the service. */
  readonly resource: Element;
  readonly setup: Setup;
}

const servicesIn = memoize((resources: Element): ReadonlyMap<string, Service> => {
  const services = new Map<string, Service>();
  for (const resource of resources.children.filter(isResource))
    for (const [id, setup] of setupsOf(resource)) services.set(id, { resource, setup });
  return services;
});

/** The configured services, by the ids that the record can list. */
export function configuredServices(cib: Element): ReadonlyMap<string, Service> {
  const resources = configSection(cib, "resources");
  return resources === undefined ? new Map() : servicesIn(resources);
}

/** Changes with the agent, a parameter, or a secret of the cluster. */
export function signatureOf(cib: Element, { setup: { text, secrets } }: Service): string {
  return secrets.reduce((signature, name) => `${signature} ${secretRecords(cib).get(name)?.revision}`, text);
}

/** True if the resource has been stopped, and its histories show neither a failure nor a running instance. */
function hasStoppedCleanly(cib: Element, id: string): boolean {
  const entries = nodeStates(cib).flatMap(
    (state) => childNamed(childNamed(childNamed(state, "lrm"), "lrm_resources"), "lrm_resource", id)?.children ?? [],
  );
  const telling = entries.filter((entry) => recordedResult(entry) !== OCF.notRunning);
  const isStop = (entry: Element) => entry.attributes["operation"] === "stop" && recordedResult(entry) === OCF.ok;
  return telling.length > 0 && telling.every(isStop);
}

function isFromPacemaker(cib: Element): boolean {
  return literalValue(configSection(cib, "crm_config"), "cluster_property_set", "dc-version") !== undefined;
}

/**
 * The listed ids that are no longer configured. Cached, because most changes alter neither the services nor the record,
 * and both can have thousands of ids.
 */
const deletedFrom = memoize((services: ReadonlyMap<string, Service>) =>
  memoize((listed: ReadonlySet<string>) => [...listed].filter((id) => !services.has(id))),
);

/**
 * Completes a change: adds to the record the resources that the change adds or alters. A deleted resource stays listed
 * while its stop may yet fail.
 */
export function withNewResources(previous: Element, next: Element): Element {
  const [before, after] = [configuredServices(previous), configuredServices(next)];
  // A change that brings in dc-version imports Pacemaker's CIB, whose resources may have run there.
  if (isFromPacemaker(next) && !isFromPacemaker(previous)) return next;

  const listed = neverRun(next);
  const added: string[] = [];
  const { from, to } = safetyChanges(previous, next);
  const mayDiffer = before !== after || [...from, ...to].some(({ kind }) => kind === CLUSTER_SECRET);
  for (const [id, service] of mayDiffer ? after : []) {
    const former = before.get(id);
    const isSame = former !== undefined && signatureOf(previous, former) === signatureOf(next, service);
    if (!isSame && !listed.has(id)) added.push(id);
  }

  const edits = delistingEdits(next, new Set(deletedFrom(after)(listed).filter((id) => hasStoppedCleanly(next, id))));
  while (added.length > 0) {
    const name = `${NEVER_RUN.name}${versionOf(previous).epoch}-${edits.length}`;
    edits.push(clusterRecordEdit(next, name, added.splice(0, IDS_PER_PROPERTY).join(" ")));
  }

  // If the record does not fit into the CIB, the new resources count as having run.
  const edited = applyEdits(next, edits);
  return edited.ok ? edited.cib : next;
}

/** Takes resources off the record. */
export function delistingEdits(cib: Element, ids: ReadonlySet<string>): CibEdit[] {
  if (ids.size === 0) return [];

  return safetyRecords(cib).flatMap(({ kind, name, pair, path }): CibEdit[] => {
    if (kind !== NEVER_RUN || !idsIn(pair).some((id) => ids.has(id))) return [];

    const rest = idsIn(pair).filter((id) => !ids.has(id));
    return [
      rest.length === 0 ? { edit: "delete", path } : { edit: "set", path, attributes: { name, value: rest.join(" ") } },
    ];
  });
}

export function withoutNeverRun(cib: Element): Element {
  const edited = applyEdits(cib, delistingEdits(cib, neverRun(cib)));
  return edited.ok ? edited.cib : cib;
}
