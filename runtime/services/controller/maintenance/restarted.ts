// Lets a member whose process has crashed and restarted keep its services. The new incarnation inherits the transient
// attributes, as after a clean stop (returning.ts), and probe results that it cannot vouch for become failures. See
// "Restarts" in ../node-states.md.

import { childNamed, childrenNamed, type Element, element, withChildren } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import { memoize } from "../../../kernel/objects.ts";
import { OCF, withoutDegradation } from "../../../model/cib/ocf-codes.ts";
import { mapChildren } from "../../../model/cib/sections.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { restartIn } from "../../../model/fencing/restarts.ts";
import { PROGRESS_NOTE } from "../../executor/history.ts";
import { isProbeOperation, type OperationResult } from "../../operation.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import type { ControllerContext } from "../effects.ts";
import { INCARNATION, isDown } from "../status/node-states.ts";
import { hasHistory, inheritedAttributes, isInheritedAttribute } from "./returning.ts";

const ATTRIBUTES = "transient_attributes";
const SET = "instance_attributes";

const inheritedIn = memoize((attributes: Element) =>
  inheritedAttributes(attributes.children.flatMap((set) => childrenNamed(set, "nvpair"))),
);
const NO_ATTRIBUTES = element(ATTRIBUTES);

/**
 * The transient attributes that a node saves in its run log, because the status is lost if all nodes crash. The array
 * keeps its identity while they do not change. Undefined until the status has this incarnation.
 */
export function attributesToInherit(cib: Element, id: NodeId, own: Incarnation): [string, string][] | undefined {
  const state = nodeState(cib, `${id}`);
  if (state?.attributes[INCARNATION] !== `${own}`) return undefined;
  return inheritedIn(childNamed(state, ATTRIBUTES) ?? NO_ATTRIBUTES);
}

/**
 * Hands the transient attributes of a crashed incarnation to the next one. Both arguments are <status> elements:
 * `merged` has what the members of a new view report of themselves, and `recorded` is the status before.
 */
export function withAttributesOfRestarted(merged: Element, recorded: Element): Element {
  const heirs = new Map(
    childrenNamed(merged, "node_state").flatMap((state) => {
      const heir = asHeir(state, childNamed(recorded, "node_state", state.attributes["id"] ?? ""));
      return heir === undefined ? [] : [[state, heir] as const];
    }),
  );
  return heirs.size === 0 ? merged : mapChildren(merged, (child) => heirs.get(child) ?? child);
}

/**
 * The node's state with the attributes of the status. They replace those from its run log, which may lack the last
 * changes, unless its agents have run since the restart.
 */
function asHeir(state: Element, before: Element | undefined): Element | undefined {
  const report = restartIn(state);
  const attributes = childNamed(before, ATTRIBUTES);
  if (report === undefined || before === undefined || attributes === undefined) return undefined;

  const earlier = Number(before.attributes[INCARNATION]);
  // The node has kept its start records since the recorded incarnation, which was neither stopped nor fenced.
  const isHeir = report.since <= earlier && earlier < Number(state.attributes[INCARNATION]) && !isDown(before);
  const own = childNamed(state, ATTRIBUTES);
  if (!isHeir || (own !== undefined && hasHistory(state))) return undefined;

  // What is not inherited, such as a request to shut down, is the new incarnation's own.
  const isInherited = ({ attributes: { name = "" } }: Element) => isInheritedAttribute(name);
  const setIds = new Set([...attributes.children, ...(own?.children ?? [])].map((set) => set.attributes["id"] ?? ""));
  const sets = [...setIds].map((id) => {
    const pairsIn = (holder: Element | undefined) => childNamed(holder, SET, id)?.children ?? [];
    const renewed = pairsIn(own).filter((pair) => !isInherited(pair));
    return element(SET, { id }, [...pairsIn(attributes).filter(isInherited), ...renewed]);
  });
  return withChildren(state, [...state.children.filter((child) => child !== own), withChildren(attributes, sets)]);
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
