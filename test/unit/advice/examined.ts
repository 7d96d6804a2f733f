// The status of a CIB with its problems.

import { examinedStatus } from "../../../runtime/advice/status/examined-status.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import type { QuorumState } from "../../../runtime/kernel/messages.ts";
import type { StatusExtras } from "../../../runtime/model/status.ts";
import { runToCompletion } from "../../../runtime/model/steps.ts";

export function statusWithProblems(cib: Element, quorumState?: QuorumState, extras: StatusExtras = {}, ofNode = []) {
  return runToCompletion(examinedStatus(cib, quorumState, extras, ofNode));
}
