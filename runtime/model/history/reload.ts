// The operation as which a reload is recorded.

import type { Element } from "../../kernel/cib/element.ts";
import { entriesOf } from "./entries.ts";
import { plainResult, RESULT } from "./verdict.ts";

/**
 * A start, since the new parameters apply from then on. But that ends the promoted role in the history: the cluster would promote the primary again, announce
 * that to its replicas, and restart what follows it. OCF agents expect this from Pacemaker; plugins are spared it.
 */
export function recordedReload(history: Element | undefined): "start" | "promote" {
  if (history?.attributes["provider"] !== "systole") return "start";

  const last = entriesOf(history).find(({ element }) => element.attributes["id"]?.endsWith("_last_0"));
  if (last === undefined) return "start";
  return plainResult(last) === (last.operation === "promote" ? RESULT.ok : RESULT.promoted) ? "promote" : "start";
}
