// Tells whether a change of the CIB can change the readiness assessment (../assess.ts). It runs on every change, so it
// compares by identity where it can.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { nodeStates } from "../../../model/cib/status-section.ts";
import { isPassiveAttribute } from "../../../model/passive-attributes.ts";
import { PREFLIGHT_ATTRIBUTE } from "../../../model/records/preflight.ts";
import { REPORT_PREFIX, VETOES_ATTRIBUTE } from "../../../model/records/resource-report.ts";
import { reportedFailover } from "../../../protocol/failover-report.ts";

/** Identifies the view and its quorum. The key is equal on all members. */
export function viewKey(standing: QuorumState | undefined): string {
  if (standing === undefined) return "";
  const { view, established, quorate, primary } = standing;
  return [view.id.number, view.id.proposer, established, quorate, primary].join(" ");
}

/**
 * False if two CIBs differ only in attributes that decide nothing, such as the ever-changing measurements of agents.
 */
export function differsForAssessment(before: Element, after: Element): boolean {
  if (childNamed(before, "configuration") !== childNamed(after, "configuration")) return true;

  const earlier = nodeStates(before);
  const later = nodeStates(after);
  return earlier.length !== later.length || later.some((state, at) => differs(earlier[at], state, after));
}

function differs(before: Element | undefined, after: Element, cib: Element): boolean {
  if (before === after) return false;
  if (before === undefined || childNamed(before, "lrm") !== childNamed(after, "lrm")) return true;
  return essenceOf(before, cib) !== essenceOf(after, cib);
}

/**
 * The parts of a <node_state>, apart from its history, on which the assessment depends. Passive attributes, which no
 * plan depends on, are left out. The exceptions are those that the assessment reads itself: preflight results, vetoes,
 * and the failover candidates in an agent's report.
 */
function essenceOf(state: Element, cib: Element): string {
  const pairs = childNamed(state, "transient_attributes")?.children.flatMap(({ children }) => children) ?? [];
  const values = pairs.flatMap((pair) => {
    const { name = "", value } = pair.attributes;
    if (name === PREFLIGHT_ATTRIBUTE || name === VETOES_ATTRIBUTE || !isPassiveAttribute(pair, cib))
      return [name, value];

    const failover = name.startsWith(REPORT_PREFIX) ? reportedFailover(value) : undefined;
    return failover === undefined ? [] : [name, JSON.stringify(failover)];
  });
  return JSON.stringify([state.attributes, values]);
}
