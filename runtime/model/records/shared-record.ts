// The text that all instances of a resource share (`SharedRecord` of the SDK), as a cluster property. It is safety
// state (safety-state.ts), and it stays when the resource is deleted: the data that it describes stays, too.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { baseId } from "../cib/resources.ts";
import { RECORD_PREFIX, type SafetyRecord, safetyRecords } from "./safety-state.ts";

/** The instances of a clone share one name. */
export function recordProperty(resource: string): string {
  return `${RECORD_PREFIX}${baseId(resource)}`;
}

function find(cib: Element, resource: string): SafetyRecord | undefined {
  const property = recordProperty(resource);
  return safetyRecords(cib).find(({ name }) => name === property);
}

/** Undefined if it was never written. */
export function sharedRecord(cib: Element, resource: string): string | undefined {
  return find(cib, resource)?.pair.attributes["value"];
}

/** Writes the record, or (undefined) removes it. */
export function sharedRecordEdit(cib: Element, resource: string, value: string | undefined): CibEdit {
  const name = recordProperty(resource);
  const path = find(cib, resource)?.path ?? [
    { name: "configuration" },
    { name: "crm_config" },
    { name: "cluster_property_set", id: "systole-cluster" },
    { name: "nvpair", id: `systole-cluster-record-${baseId(resource)}` },
  ];
  return value === undefined ? { edit: "delete", path } : { edit: "set", path, attributes: { name, value } };
}
