// The text that all instances of a resource share (`SharedRecord` of the SDK), as a cluster property. It is safety
// state (safety-state.ts), and it stays when the resource is deleted: the data that it describes stays, too.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { baseId } from "../cib/resources.ts";
import { clusterRecordEdit, RECORD_PREFIX, recordNamed, safetyRecords } from "./safety-state.ts";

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

export function sharedRecordRemovals(cib: Element): CibEdit[] {
  return safetyRecords(cib).flatMap(({ kind, path }) => (kind.name === RECORD_PREFIX ? { edit: "delete", path } : []));
}
