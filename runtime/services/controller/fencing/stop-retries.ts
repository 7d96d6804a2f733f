// Has the failed stops of a member tried once more before they cost it a fence, or hold up its shutdown. The cause of
// the failure may have passed while the resource was blocked.

import type { Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { ENTRY, entriesOf, isLastFailure, isLastOperation } from "../../../model/history/entries.ts";
import { RETRY } from "../../../model/history/stop-rules.ts";
import { verdictOf } from "../../../model/history/verdict.ts";
import { historyPath } from "../status/history.ts";

/** Marks the stop that ends this history, if it has failed and began before that time, by its node's clock. */
export function stopRetryEdits(nodeId: string, history: Element, beforeEpochSeconds: number): CibEdit[] {
  const last = entriesOf(history).at(-1);
  const isFailedStop = last?.operation === "stop" && verdictOf(last, true) === "failed";
  if (!isFailedStop || RETRY in last.element.attributes || last.epochSeconds >= beforeEpochSeconds) return [];

  const parent = [...historyPath(nodeId), { name: "lrm_resource", id: idOf(history) }];
  return history.children
    .filter((entry) => isLastFailure(entry) || isLastOperation(entry))
    .map((entry) => ({
      edit: "set",
      path: [...parent, { name: ENTRY, id: idOf(entry) }],
      attributes: { [RETRY]: "true" },
    }));
}
