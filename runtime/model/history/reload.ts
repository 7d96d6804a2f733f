// Decides as which operation a reload is recorded in the history.

import type { Element } from "../../kernel/cib/element.ts";
import { OCF } from "../cib/ocf-codes.ts";
import { entriesOf, isLastOperation } from "./entries.ts";
import { plainResult } from "./verdict.ts";

/**
 * A reload is normally recorded as a start, since the new parameters apply from then on. But a start ends the promoted
 * role in the history: the cluster would promote the primary again, announce that to its replicas, and restart what
 * follows it. OCF agents expect this from Pacemaker. For a promoted instance of a plugin, the reload is recorded as a
 * promote instead.
 */
export function recordedReload(history: Element | undefined): "start" | "promote" {
  if (history?.attributes["provider"] !== "systole") return "start";

  const last = entriesOf(history).find(({ element }) => isLastOperation(element));
  if (last === undefined) return "start";
  // The instance is promoted if its last operation was a successful promote, or a probe that found it promoted.
  return plainResult(last) === (last.operation === "promote" ? OCF.ok : OCF.promoted) ? "promote" : "start";
}
