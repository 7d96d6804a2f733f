// Lets a member whose process has restarted return like one that has kept its services (returning.ts).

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

/** Hands the transient attributes of a crashed incarnation to the next. Both arguments are <status> elements. */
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
  const isHeir = report.since <= earlier && earlier < Number(state.attributes[INCARNATION]) && !isDown(before);
  if (!isHeir || childNamed(state, ATTRIBUTES) !== undefined) return undefined;

  const isKept = ({ attributes: { name = "" } }: Element) => isInheritedAttribute(name);
  return mapChildren(attributes, (set) => withChildren(set, set.children.filter(isKept)));
}

/**
 * A node without its records cannot tell that a start or promotion is unfinished. While its fence waits, a recorded
 * service that it finds stopped or unpromoted therefore counts as failed.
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
