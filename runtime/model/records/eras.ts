// The record of the log's eras. Each restore, and each recovery from a lost majority, begins a new era. The record
// lists the ids of the earlier eras, then that of the present era (runtime/kernel/quorum/eras.md).

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { MAX_ERAS } from "../../kernel/quorum/era.ts";
import { clusterRecordEdit, ERAS, recordNamed } from "./safety-state.ts";

const ERA_ID = /\d[\d.-]{0,79}/g;

/** Empty if the cluster was never restored or recovered. */
export function erasOf(cib: Element): string[] {
  return recordNamed(cib, ERAS.name)?.pair.attributes["value"]?.match(ERA_ID)?.slice(-MAX_ERAS) ?? [];
}

export function erasEdit(cib: Element, eras: readonly string[]): CibEdit {
  return clusterRecordEdit(cib, ERAS.name, [...new Set(eras)].slice(-MAX_ERAS).join(" "));
}
