// Builds the events for view, quorum and fencing changes, and words the refusal of an unknown node.

import type { EventCode } from "../kernel/event-codes.ts";
import type { View } from "../kernel/membership/view.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { hasRunningMember } from "../kernel/quorum/effective.ts";
import { runsServices } from "../kernel/quorum/unfenced.ts";
import type { ClusterEvent } from "./messages.ts";
import type { Cause } from "./transition.ts";

/** An event that this node reports. Only a listed code compiles. */
export interface UntimedEvent extends Omit<ClusterEvent, "epochMs"> {
  readonly code: EventCode;
}

type NameOf = (id: number) => string;

/** One event per departed node, then one with the new members. */
export function viewEvents(
  view: View,
  before: View | undefined,
  detectedAfterMs: Readonly<Record<string, number>>,
  nameOf: NameOf,
): UntimedEvent[] {
  const gone = (before?.members ?? []).filter((old) => !view.members.some((member) => member.id === old.id));
  const departed = gone.map((member): UntimedEvent => {
    const node = nameOf(member.id);
    const cause = view.departures.find((departure) => departure.id === member.id)?.cause ?? "unreachable";
    const durationMs = detectedAfterMs[`${member.id}`];
    const after = durationMs === undefined ? "" : `, ${Math.round(durationMs)} ms after its last message`;
    return {
      kind: "view",
      code: "departed",
      text: `${node} is no longer a member (${cause}${after})`,
      severity: cause === "left" ? "info" : "warning",
      node,
      ...given({ durationMs }),
    };
  });

  const here = view.members.map((member) => nameOf(member.id)).join(", ");
  const severity = gone.length > 0 ? "warning" : "info";
  return [...departed, { kind: "view", code: "view", text: `members are ${here}`, severity }];
}

export function quorumEvent(
  quorumState: QuorumState,
  self: number,
  nodes: readonly { readonly id: number }[],
  nameOf: NameOf,
): UntimedEvent {
  // Every node starts alone, even a removed one, so it is too early for recovery advice.
  const { view } = quorumState;
  const absent = nodes.filter(({ id }) => !view.members.some((member) => member.id === id)).map(({ id }) => nameOf(id));
  const isStarting = !runsServices(quorumState) && !hasRunningMember(view) && absent.length > 0;
  const waiting = `${nameOf(self)} started and is waiting for ${absent.join(", ")}.`;
  return {
    kind: "standing",
    code: quorumCode(quorumState),
    text: isStarting ? waiting : `${nameOf(quorumState.coordinator)} is the coordinator. ${quorumState.reason}`,
    severity: quorumState.primary ? "info" : "warning",
    node: nameOf(quorumState.coordinator),
  };
}

function quorumCode({ primary, unfenced, quorate }: QuorumState) {
  if (primary) return "primary";
  if (unfenced === true) return "unfenced";
  return quorate ? "quorate" : "no-quorum";
}

export function fenceEvent(target: string, action: string, why: string): UntimedEvent {
  if (action === "on") {
    const text = `${target} is being powered on or unfenced, because ${why}`;
    return { kind: "fence", code: "fence-begins", text, severity: "info", node: target };
  }
  const text = `${target} is being fenced (${action}), because ${why}`;
  return { kind: "fence", code: "fence-begins", text, severity: "warning", node: target };
}

export function failingEvent(node: string, { text: why }: Cause): UntimedEvent {
  const text = `${node} has ended without stopping its services, because ${why}`;
  return { kind: "view", code: "node-failing", text, severity: "error", node };
}

export function formatUnknownNode(node: string, nodes: readonly { readonly name: string }[]): string {
  return `There is no node ${node} in this cluster. Use one of ${nodes.map(({ name }) => name).join(", ")}.`;
}
