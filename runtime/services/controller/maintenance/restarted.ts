// Lets a member whose process has crashed and restarted keep its services. The new incarnation inherits the transient
// attributes, as after a clean stop (returning.ts), and probe results that it cannot vouch for become failures. See
// "Restarts" in ../node-states.md.

import { childNamed, childrenNamed, type Element, withChildren } from "../../../kernel/cib/element.ts";
import { OCF, withoutDegradation } from "../../../model/cib/ocf-codes.ts";
import { mapChildren } from "../../../model/cib/sections.ts";
import { restartIn } from "../../../model/fencing/restarts.ts";
import { PROGRESS_NOTE } from "../../executor/history.ts";
import { isProbeOperation, type OperationResult } from "../../operation.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import type { ControllerContext } from "../effects.ts";
import { INCARNATION, isDown } from "../status/node-states.ts";
import { isInheritedAttribute } from "./returning.ts";

const ATTRIBUTES = "transient_attributes";

/**
 * Hands the transient attributes of a crashed incarnation to the next one. Both arguments are <status> elements:
 * `merged` has what the members of a new view report of themselves, and `recorded` is the status before.
 */
export function withAttributesOfRestarted(merged: Element, recorded: Element): Element {
  const heirs = new Map(
    childrenNamed(merged, "node_state").flatMap((state) => {
      const inherited = inheritedBy(state, childNamed(recorded, "node_state", state.attributes["id"] ?? ""));
      return inherited === undefined ? [] : [[state, withChildren(state, [...state.children, inherited])] as const];
    }),
  );
  return heirs.size === 0 ? merged : mapChildren(merged, (child) => heirs.get(child) ?? child);
}

function inheritedBy(state: Element, before: Element | undefined): Element | undefined {
  const report = restartIn(state);
  const attributes = childNamed(before, ATTRIBUTES);
  if (report === undefined || before === undefined || attributes === undefined) return undefined;

  const earlier = Number(before.attributes[INCARNATION]);
  // The node has kept its start records since the recorded incarnation, which was neither stopped nor fenced.
  const isHeir = report.since <= earlier && earlier < Number(state.attributes[INCARNATION]) && !isDown(before);
  if (!isHeir || childNamed(state, ATTRIBUTES) !== undefined) return undefined;

  const isKept = ({ attributes: { name = "" } }: Element) => isInheritedAttribute(name);
  return mapChildren(attributes, (set) => withChildren(set, set.children.filter(isKept)));
}

/**
 * Turns a probe's result into a failure if an unfinished start or promotion could still overtake it. A restarted node
 * with the fault `no-records` cannot tell which operations were unfinished. So while its fence waits, a service with a
 * start record that it finds stopped or unpromoted counts as failed.
 */
export function withDoubt(result: OperationResult, context: ControllerContext): OperationResult {
  const { node, operation } = result;
  if (typeof node === "string" || !isProbeOperation(operation) || result.status !== "done") return result;

  const { stage, fault } = context.restartOf(node) ?? {};
  if (stage !== "waiting" || fault !== "no-records") return result;

  const rc = withoutDegradation(result.rc);
  const mayAdvance = rc === OCF.notRunning || (rc === OCF.ok && Number(operation.meta["promoted_max"]) > 0);
  const isRecorded = unobservedOn(context.writer.working, `${node}`).some(({ id }) => id === operation.resource.id);
  if (!mayAdvance || !isRecorded) return result;

  const reason = "An operation of the node's previous process may still be under way.";
  const meta = { ...operation.meta, [PROGRESS_NOTE]: "start" };
  return { ...result, rc: OCF.genericError, reason, operation: { ...operation, meta } };
}
