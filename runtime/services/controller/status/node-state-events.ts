// The log events for a member that comes online, restarts, is lost or leaves.

import type { View } from "../../../kernel/membership/view.ts";
import { RESTART_FAULTS, type Restart } from "../../../model/fencing/restarts.ts";
import type { UntimedEvent } from "../../node-events.ts";
import type { ControllerContext } from "../effects.ts";
import { formatRebootNeeded } from "../fencing/cut-off.ts";
import { CRASH_GRACE_MS } from "../fencing/rejoin-grace.ts";
import { formatLeft } from "../messages.ts";
import { activeResources, unreadableResources } from "./history.ts";
import type { ConfiguredNode, NodeStateUpdate } from "./node-states.ts";

export function nodeStateEvent(
  { id, name }: ConfiguredNode,
  became: NonNullable<NodeStateUpdate["became"]>,
  view: View,
  context: ControllerContext,
  fencingEnabled: boolean,
): UntimedEvent {
  const cib = context.writer.working;
  const cause = view.departures.find((departure) => departure.id === id)?.cause;
  const isBack = view.members.some((member) => member.id === id);
  const loss = isBack ? formatRestart(context.restartOf(id)) : `is lost (${cause ?? "it stopped responding"})`;
  const next = fencingEnabled ? "so it has to be fenced first" : "and fencing is disabled";
  const texts = {
    online: `${name} is a member of the cluster`,
    restarted: `${name} has restarted; its resources are checked again`,
    unclean: formatRebootNeeded(cib, id, name) ?? `${name} ${loss}. Its resources may still run there, ${next}`,
    down:
      (isBack ? formatRebootNeeded(cib, id, name) : undefined) ??
      formatLeft(name, activeResources(cib, `${id}`), unreadableResources(cib, `${id}`)),
  };
  const severity = became === "unclean" ? "error" : became === "restarted" ? "warning" : "info";
  return { kind: "view", code: `node-${became}`, text: texts[became], severity, node: name };
}

export function crashEvent(name: string): UntimedEvent {
  const text = `The process of ${name} has crashed. The cluster waits up to ${CRASH_GRACE_MS / 1_000} s for its restart`;
  return { kind: "view", code: "peer-crashed", text, severity: "warning", node: name };
}

/** The event for a member that is admitted and probed after a crash. */
export function restartEvent({ name }: ConfiguredNode, restart: Restart): UntimedEvent {
  const next = restart.stage === "waiting" ? "Its fence has to wait, so its" : "Its";
  const text = `${name} ${formatRestart(restart)}. ${next} resources are probed`;
  return { kind: "view", code: "node-restarted", text, severity: "warning", node: name };
}

function formatRestart(restart: Restart | undefined): string {
  const fault = restart?.fault === undefined ? "" : `, and ${RESTART_FAULTS[restart.fault]}`;
  return `has restarted without a clean stop${fault}`;
}
