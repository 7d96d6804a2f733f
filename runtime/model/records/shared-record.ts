// The text that all instances of a resource share (`SharedRecord` of the SDK), as a cluster property. It is safety
// state (safety-state.ts), and it stays when the resource is deleted: the data that it describes stays, too.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten } from "../cib/moment.ts";
import { agentOf, ancestorsOf, baseId, readPrimitive } from "../cib/resources.ts";
import { traitsOf } from "../plugins/traits.ts";
import { clusterRecordEdit, RECORD_PREFIX, recordNamed, type SafetyRecord, safetyRecords } from "./safety-state.ts";

/** The name of the property with a resource's record. The instances of a clone share one name. */
export function recordProperty(resource: string): string {
  return `${RECORD_PREFIX}${baseId(resource)}`;
}

/** Undefined if it was never written. */
export function sharedRecord(cib: Element, resource: string): string | undefined {
  return recordNamed(cib, recordProperty(resource))?.pair.attributes["value"];
}

/** Writes the record, or (undefined) removes it. */
export function sharedRecordEdit(cib: Element, resource: string, value: string | undefined): CibEdit {
  return clusterRecordEdit(cib, recordProperty(resource), value, `systole-cluster-record-${baseId(resource)}`);
}

/**
 * Whether this is a shared record that a restore and a recovery keep. A single instance with site defaults records what
 * they stood for, such as its data directory. Unlike the state of replicas, that does not age, and without it the
 * resource would count as new.
 */
export function isLastingRecord(cib: Element, { kind, name }: SafetyRecord): boolean {
  if (kind.name !== RECORD_PREFIX) return false;
  const resource = readPrimitive(configurationAt(cib, lastWritten(cib)), name.slice(RECORD_PREFIX.length));
  if (resource === undefined) return false;

  const isSingle = ancestorsOf(resource).every((ancestor) => ancestor.name === "group");
  return isSingle && traitsOf(agentOf(resource), cib).siteDefaultsParameter !== undefined;
}

/** Removes the shared records that may be outdated after a recovery. */
export function sharedRecordRemovals(cib: Element): CibEdit[] {
  return safetyRecords(cib)
    .filter((record) => record.kind.name === RECORD_PREFIX && !isLastingRecord(cib, record))
    .map(({ path }) => ({ edit: "delete", path }));
}
