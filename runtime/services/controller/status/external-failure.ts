// Status edits for a failure that is reported from outside, not found by an operation. The cluster then recovers the
// resource as after any other failure.

import type { Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { lastFailureId, STATUS } from "../../../model/history/entries.ts";
import { entryElement, type NewEntry } from "../../../model/history/entry-element.ts";
import { addScores, formatScore, parseScore } from "../../../model/values/score.ts";
import { attributeEdit, transientAttribute } from "../../attributes/edits.ts";
import { NODE_AUTHOR } from "../../executor/history.ts";
import { historyOf, historyPath } from "./history.ts";

/** Pacemaker's name for such a failure. */
const OPERATION = "asyncmon";

interface ExternalFailure {
  readonly reason: string;
  /** Takes the place of the coordinator in the transition key. */
  readonly uuid: string;
  readonly nowEpochSeconds: number;
}

export function externalFailureEdits(
  cib: Element,
  node: { readonly id: string; readonly name: string },
  resource: string,
  { reason, uuid, nowEpochSeconds }: ExternalFailure,
): CibEdit[] {
  const recorded = historyOf(cib, node.id, resource)?.children ?? [];
  const highest = (name: string): number =>
    Math.max(0, ...recorded.map(({ attributes }) => Number(attributes[name]) || 0));
  const failure: NewEntry = {
    id: lastFailureId(resource),
    operationKey: `${resource}_${OPERATION}_0`,
    operation: OPERATION,
    transitionKey: `-1:-1:0:${uuid}`,
    reason,
    node: node.name,
    // Newer than the history by its time, and older than the next operation of the node by its number.
    callId: highest("call-id"),
    epochSeconds: Math.max(nowEpochSeconds, highest("last-rc-change") + 1),
    result: OCF.genericError,
    status: STATUS.done,
    intervalMs: 0,
    execTimeMs: 0,
    queueTimeMs: 0,
  };
  const operation = entryElement(failure, NODE_AUTHOR);

  const suffix = `${resource}#${OPERATION}_0`;
  const count = addScores(parseScore(transientAttribute(cib, node.id, `fail-count-${suffix}`) ?? "0") ?? 0, 1);
  const edits: (CibEdit | undefined)[] = [
    { edit: "put", parent: [...historyPath(node.id), { name: "lrm_resource", id: resource }], element: operation },
    attributeEdit(cib, node.id, `fail-count-${suffix}`, formatScore(count)),
    attributeEdit(cib, node.id, `last-failure-${suffix}`, `${nowEpochSeconds}`),
  ];
  return edits.filter((edit) => edit !== undefined);
}
