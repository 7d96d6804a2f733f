// Reconciles the nodes of the CIB with the view: their admission, votes and states. node-states.md explains these
// states, and what an open incarnation is.

import type { Element } from "../../kernel/cib/element.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { OPEN_INCARNATION } from "../../model/status/nodes.ts";
import { admissionEdits, admittedNodes } from "../roster/admission.ts";
import { survivingHalfEdits } from "../roster/eras.ts";
import type { ControllerContext } from "./effects.ts";
import type { Admission } from "./fencing/admission.ts";
import { endsByItself, lastBootEdits } from "./fencing/cut-off.ts";
import type { Fences } from "./fencing/fences.ts";
import type { OpenIncarnations } from "./fencing/incarnations.ts";
import { nodeStateEvent, restartEvent } from "./status/node-state-events.ts";
import { type ConfiguredNode, INCARNATION, nodeStateUpdate } from "./status/node-states.ts";
import { abandonedLockEdits } from "./status/shutdown-locks.ts";
import { reconcileVoters } from "./voters.ts";

/** The parts of the controller's state from which the node states follow. */
interface Membership {
  readonly quorumState: QuorumState;
  readonly committed: Element;
  readonly fences: Fences;
  readonly incarnations: OpenIncarnations;
  readonly fencingEnabled: boolean;
  readonly admission: Admission;
}

/** Updates the cluster's records of its nodes, then each <node_state>. Only a primary view writes the configuration. */
export function reconcileMembers(membership: Membership, context: ControllerContext): void {
  const { quorumState, committed, fences, incarnations, fencingEnabled, admission } = membership;

  const released = abandonedLockEdits(context.writer.working);
  if (released.length > 0) {
    context.writer.write(released);
    context.replan("a shutdown lock has ended");
  }

  const missing = context.primary ? admissionEdits(context.writer.working, context.config.nodes) : [];
  if (missing.length > 0) context.writer.write(missing);
  if (context.primary) context.writer.write(survivingHalfEdits(context.writer.working, quorumState));
  if (context.primary) reconcileVoters(context.config, committed, quorumState, context);
  fences.markCutOff(context);

  const moment = momentAt(context.epochMs, context.config.timeZoneOffsetMinutes);
  if (context.primary)
    context.writer.write(lastBootEdits(context.writer.working, context.config.nodes, quorumState.view, moment));

  const nodes = admittedNodes(context.writer.working, context.config.nodes);
  for (const node of nodes) {
    const member = quorumState.view.members.find((candidate) => candidate.id === node.id);
    const recorded = nodeState(context.writer.working, `${node.id}`)?.attributes[INCARNATION];
    const unfenced = admission.unfenced(node.id, member?.incarnation ?? Number(recorded ?? 0));
    // A member that was cut off from its storage will read that in the configuration, and exit (fencing/cut-off.ts). So
    // it counts as fenced already.
    const isEnding = context.primary && unfenced !== undefined && endsByItself(context.writer.working, member);
    const fenced = isEnding ? member?.incarnation : fences.lastOff(node.id);
    const update = nodeStateUpdate(context.writer.working, node, quorumState, fenced, unfenced);

    const { became, edits } = update;
    if (edits.length === 0) continue;

    if (update.fencedIncarnation !== undefined) fences.inherit(node, update.fencedIncarnation, context);
    context.writer.write(edits);
    context.replan(`${node.name} is ${became ?? "different"}`);

    if (became !== undefined) context.report(nodeStateEvent(node, became, quorumState.view, context, fencingEnabled));
  }

  markWaitingFences(admission, context);
  if (context.primary) for (const node of nodes) recordOpenIncarnation(node, incarnations, context);
}

/** Sets or removes `systole-fence-waits`, by which the scheduler blocks a resource instead of planning a fence. */
export function markWaitingFences(admission: Admission, context: ControllerContext): void {
  const edits = admission.waitEdits();
  if (edits.length === 0) return;

  context.writer.write(edits);
  context.replan("a fence has begun or ceased to wait");
}

/**
 * Writes `systole-open`, the earliest incarnation of the node that may have left services running, and logs a restart.
 * After a restart, the record advances to the new incarnation only once the probes have answered (the stage "settled").
 */
function recordOpenIncarnation(node: ConfiguredNode, incarnations: OpenIncarnations, context: ControllerContext): void {
  const { writer } = context;
  const restart = context.restartOf(node.id);
  const admitted = context.incarnationOf(node.id);
  const isSettled = restart === undefined || restart.stage === "settled";
  // A node that joins overwrites its state, so the record is missing exactly once after each join.
  const isNew = nodeState(writer.working, `${node.id}`)?.attributes[OPEN_INCARNATION] === undefined;

  const edits = incarnations.recordEdits(writer.working, node.id, isSettled ? admitted : undefined);
  if (edits.length === 0) return;

  writer.write(edits);
  if (restart !== undefined && admitted !== undefined && isNew) context.report(restartEvent(node, restart));
}
