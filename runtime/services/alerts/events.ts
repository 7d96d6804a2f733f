// Builds alert events: the fields of Pacemaker's alerts, plus a message.

import type { AttributeAlert, FencingAlert, NodeAlert, ResourceAlert } from "../../../sdk/mod.ts";
import type { DepartureCause } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { commandLine } from "../../model/command-line.ts";
import { confirmerOf } from "../../model/fencing/confirmations.ts";
import { withoutOutput } from "../../model/secrets.ts";
import { sentence } from "../../model/status/format.ts";
import { degradationText } from "../../model/status/reports.ts";
import { formatResult } from "../controller/messages.ts";
import { expectedRc, isFailure, isFoundActive } from "../executor/history.ts";
import type { FenceRecord } from "../fencer/types.ts";
import { isProbeOperation, type OperationResult } from "../operation.ts";
import { MAX_OUTAGE_ALERTS, type Outage } from "./outage-tracker.ts";
import type { HealthChange, StrayChange } from "./problems/instances.ts";
import type { RiskChange } from "./problems/risks.ts";

/** What the sender adds for each recipient. */
type Envelope = "deliveryId" | "sequence" | "epochMs" | "timestamp" | "cluster" | "sender" | "recipient";
type Facts<Alert> = Omit<Alert, Envelope>;

/** The part of an alert that is the same for every recipient. */
export type AlertEvent = Facts<NodeAlert> | Facts<FencingAlert> | Facts<ResourceAlert> | Facts<AttributeAlert>;

export interface NamedNode {
  readonly id: number;
  readonly name: string;
}

const CAUSES: Readonly<Record<DepartureCause, string>> = {
  left: "it left cleanly",
  silent: "it stopped responding",
  restarted: "it has restarted",
  unreachable: "not all other nodes can reach it",
};

export function nodeJoined({ id, name }: NamedNode, text = `${name} is a member of the cluster`): AlertEvent {
  return { kind: "node", node: name, nodeId: id, state: "member", primary: true, text };
}

/** `primary`: whether the sender's partition may act. */
export function nodeLost({ id, name }: NamedNode, cause: DepartureCause, sender: string, primary: boolean): AlertEvent {
  const by = primary ? "" : `, reported by ${sender}, which has no quorum`;
  const text = `${name} is not a member of the cluster any more (${CAUSES[cause]})${by}`;
  return { kind: "node", node: name, nodeId: id, state: "lost", cause, primary, text };
}

export function nodeLostUnseen({ id, name }: NamedNode): AlertEvent {
  const text = `${name} went down unseen, as in a power cut, and came back without its services. "${commandLine("incident")}" shows the outage.`;
  return { kind: "node", node: name, nodeId: id, state: "lost", cause: "restarted", primary: true, text };
}

export function fenceFinished(record: FenceRecord, ok: boolean): AlertEvent {
  const { target, action, device, by, durationMs = 0, cause, text: reason = "" } = record;
  const is = action === "on" ? "on" : "off";
  const done = `${target} is ${is}: ${device ?? "its device"} confirmed it after ${Math.round(durationMs)} ms`;
  const why = reason === "" ? "no reason given" : reason;
  const confirmer = confirmerOf(record);
  const success = confirmer ? `${target} counts as off, as ${confirmer} has confirmed` : `${done} (${action}: ${why})`;
  const wanted = cause === undefined ? "" : ` (it was to be fenced because ${cause.text})`;
  return {
    kind: "fencing",
    node: target,
    action,
    ok,
    ...given({ device, by }),
    durationMs,
    reason,
    text: ok ? success : `Fencing of ${target} (${action}) has failed: ${why}${wanted}`,
  };
}

/** Undefined for a cancelled operation, and for a probe with the expected result. */
export function operationEnded(result: OperationResult, node: string): AlertEvent | undefined {
  const { operation, rc, status, execTimeMs } = result;
  if (status === "cancelled") return undefined;
  const { action, intervalMs } = operation;
  const failed = isFailure(result);
  if (!failed && isProbeOperation(operation)) return undefined;
  // Alerts leave the cluster, so they do not quote a service's output.
  const reason = withoutOutput(result.reason);
  const text = formatResult({ ...result, reason }, node, failed);
  return {
    kind: "resource",
    node,
    resource: operation.resource.id,
    operation: action,
    intervalMs,
    rc,
    targetRc: expectedRc(operation),
    status,
    ok: !failed || isFoundActive(result),
    execTimeMs,
    reason,
    text: text ?? `${action} of ${operation.resource.id} on ${node} returned the expected result`,
  };
}

/** OCF exit codes of a monitor. */
const MONITOR_CODES = { running: { healthy: 0, degraded: 190 }, promoted: { healthy: 8, degraded: 191 } } as const;

/** Sent as a monitor result, so that sinks and alert agents need no new kind of alert. */
export function healthChanged({ node, resource, promoted, intervalMs, reason }: HealthChange): AlertEvent {
  const codes = MONITOR_CODES[promoted ? "promoted" : "running"];
  const ok = reason === undefined;
  return {
    kind: "resource",
    node,
    resource,
    operation: "monitor",
    intervalMs,
    rc: ok ? codes.healthy : codes.degraded,
    targetRc: codes.healthy,
    status: "done",
    ok,
    execTimeMs: 0,
    reason: reason ?? "",
    degraded: !ok,
    text: ok ? `${resource} is no longer degraded on ${node}` : degradationText({ resource, node, reason }),
  };
}

export function attributeChanged({ id, name: node }: NamedNode, name: string, value: string | null): AlertEvent {
  const text = value === null ? `${name} of ${node} is not set any more` : `${name} of ${node} is ${value}`;
  return { kind: "attribute", node, nodeId: id, name, value, text };
}

export function quorumLost({ id, name }: NamedNode, votes: number, expectedVotes: number): AlertEvent {
  const text = `${name} has lost quorum (${votes} of ${expectedVotes} votes)`;
  return { kind: "node", node: name, nodeId: id, state: "member", primary: false, text };
}

/** Sent as an alert about the sender, so that sinks and alert agents need no new kind of alert. */
export function riskChanged({ id, name }: NamedNode, { atRisk, text }: RiskChange): AlertEvent {
  return { kind: "node", node: name, nodeId: id, state: "member", primary: true, atRisk, text };
}

/** An outage and its end are sent as probes, so that sinks and alert agents need no new kind of alert. */
const PROBE = { kind: "resource", operation: "monitor", intervalMs: 0, status: "done", targetRc: 0 } as const;

export function outageAlerts(outages: readonly Outage[], node: string): AlertEvent[] {
  const rest = outages.length - MAX_OUTAGE_ALERTS;
  return outages.slice(0, MAX_OUTAGE_ALERTS).map(({ resource, reason }, at) => {
    const more = rest > 0 && at === MAX_OUTAGE_ALERTS - 1 ? ` Further services that are down: ${rest}.` : "";
    const text = `${resource} ${reason}. "${commandLine("resource", "why", resource)}" says why.${more}`;
    return { ...PROBE, node, resource, ok: false, rc: OCF.notRunning, execTimeMs: 0, reason, text };
  });
}

export function outageEnded(resource: string, node: string): AlertEvent {
  const text = `${resource} no longer counts as down: it runs again, or is disabled or deleted.`;
  return { ...PROBE, node, resource, ok: true, rc: OCF.ok, execTimeMs: 0, reason: "", text };
}

/** Sent as a probe that should have found the resource stopped. */
export function strayChanged({ node, resource, reason }: StrayChange): AlertEvent {
  const probe = { ...PROBE, node, resource, targetRc: OCF.notRunning, execTimeMs: 0 };
  if (reason === undefined) {
    const text = `${resource} no longer counts as a stray copy on ${node}: it has stopped, or the cluster has taken it over or no longer checks it.`;
    return { ...probe, ok: true, rc: OCF.notRunning, reason: "", text };
  }

  const text = `${resource} runs on ${node}, outside the cluster's control. ${reason && `${sentence(reason)} `}Stop it there.`;
  return { ...probe, ok: false, rc: OCF.ok, reason, text };
}

/** Marks an expected effect of planned work. */
export function withPlanned(event: AlertEvent, isPlanned = false): AlertEvent {
  return isPlanned ? { ...event, planned: true, text: `Planned work: ${event.text}` } : event;
}

/** The filter for `failures-only`. A successful fence counts too: a node was powered off. */
export function isFailureAlert(event: AlertEvent): boolean {
  if (event.planned) return false;

  switch (event.kind) {
    case "node":
      return event.state === "lost" ? event.cause !== "left" : !event.primary || event.atRisk === true;
    case "fencing":
      return event.action !== "on" || !event.ok;
    case "resource":
      return !event.ok;
    case "attribute":
      return false;
  }
}
