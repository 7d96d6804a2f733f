// Formats the parts of a cluster status as text, for both the terminal and a web page. Layout and colours are left to
// them.

import { commandLine } from "../command-line.ts";
import { confirmerOf } from "../fencing/confirmations.ts";
import { formatRoughDuration } from "../values/duration.ts";
import { formatInstant } from "../values/iso8601.ts";
import { INFINITY } from "../values/score.ts";
import { abridged, counted } from "../values/wording.ts";
import type {
  ClusterStatus,
  ConnectionStatus,
  FailedOperation,
  Failure,
  FencingRecord,
  InFlight,
  LeftBehind,
  NodeStatus,
  ResourceMove,
  Retry,
  StatusEvent,
  TransitionStatus,
} from "./schema.ts";

/** Severity for display; `dim` is background information. */
export type Tone = "good" | "warn" | "bad" | "dim" | "plain";

export interface StyledText {
  readonly text: string;
  readonly tone: Tone;
}

/** The display of a node or resource: text, and the symbol before its name. */
export interface StatusLabel extends StyledText {
  readonly sign: "good" | "idle" | "bad" | "busy" | "open";
  readonly nameTone: Tone;
}

export const NO_FENCE_DEVICE = "Nothing starts without a fence device. Add one: systole fence-device create";

const MAX_NAMED = 5;

/** "a, b, c, d, e and 7 more" */
export function named(names: readonly string[]): string {
  return abridged(names, MAX_NAMED);
}

/** Adds the final period if it is missing. */
export function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** HH:MM:SS in UTC. */
export function clockTime(epochMs: number): string {
  return formatInstant(Math.floor(epochMs / 1000)).slice(-9, -1);
}

/** "quorum (3 of 3 votes)" */
export function formatQuorum({ quorum }: ClusterStatus): StyledText {
  if (!quorum.established) return { text: "joining the cluster", tone: "warn" };
  const votes = `${quorum.votes} of ${quorum.expectedVotes} votes`;
  if (!quorum.quorate) return { text: `NO QUORUM (${votes})`, tone: "bad" };
  if (quorum.unfenced) return { text: `unfenced, without a majority (${votes})`, tone: "warn" };
  if (!quorum.primary) return { text: `quorum (${votes}), not primary`, tone: "warn" };
  return { text: `quorum (${votes})`, tone: "good" };
}

/** Why the cluster cannot act. During a normal start, this omits the disaster recovery steps. */
export function quorumReason({ quorum: { reason, waitingFor }, localNode = "This node" }: ClusterStatus): string {
  if (waitingFor === undefined) return reason;
  return `${localNode} started and is waiting for ${waitingFor.join(", ")}. "systole status --full" has the details.`;
}

/** "online, coordinator, standby (this node)" */
export function nodeLabel(node: NodeStatus): StatusLabel {
  if (node.leftRunning !== undefined)
    return { sign: "idle", tone: "warn", nameTone: "warn", text: leftRunningText(node.leftRunning, node.maintenance) };

  const extras = [
    node.coordinator ? "coordinator" : "",
    node.standby ? "standby" : "",
    node.maintenance ? "maintenance" : "",
    node.kind === "ping" ? node.kind : "",
    connectionText(node),
  ].filter((extra) => extra !== "");
  const because = node.reason === undefined ? "" : ` because ${node.reason}`;
  const label = (sign: StatusLabel["sign"], tone: Tone, state: string): StatusLabel => ({
    sign,
    tone,
    nameTone: tone,
    text: [state, ...extras].join(", ") + (node.local ? " (this node)" : "") + because,
  });

  switch (node.state) {
    case "online":
      return label("good", node.standby || node.maintenance ? "warn" : "good", "online");
    case "pending":
      return label("busy", "warn", pendingWord(node));
    case "shutting-down":
      return label("busy", "warn", "shutting down");
    case "offline":
      return label("idle", "dim", "offline");
    case "unclean":
      return label("bad", "bad", "UNCLEAN");
  }
}

export function pendingWord({ connection }: NodeStatus): "joining" | "connecting" | "reconnecting" {
  if (connection === undefined) return "joining";
  return connection.state === "reconnecting" ? "reconnecting" : "connecting";
}

const DISCONNECTIONS: Partial<Record<ConnectionStatus["state"], string>> = {
  lost: "lost",
  fenced: "fenced",
  unreachable: "unreachable",
  "never-connected": "not connected yet",
  "not-joined": "has not joined",
  disabled: "disabled",
  deleted: "no longer configured",
};

/** "remote, connected to n1", "guest in vm on n2, disabled". Empty for a member. */
export function connectionText({ connection, state }: NodeStatus): string {
  if (connection === undefined) return "";
  const { owner, host, hostNode, bundle } = connection;

  const kind = bundle !== undefined ? `replica of ${bundle}` : host !== undefined ? `guest in ${host}` : "remote";
  const where = hostNode === undefined ? "" : ` on ${hostNode}`;
  const cause = state === "offline" ? DISCONNECTIONS[connection.state] : undefined;
  const detail = owner === undefined || owner === hostNode ? cause : `connected to ${owner}`;
  return `${kind}${where}${detail === undefined ? "" : `, ${detail}`}`;
}

/** "offline for an upgrade; 6 resources were left running" */
export function leftRunningText(
  { resources, upgrade }: NonNullable<NodeStatus["leftRunning"]>,
  isInMaintenance = false,
): string {
  const count = counted(resources, "resource was", "resources were");
  return `offline${upgrade ? " for an upgrade" : isInMaintenance ? ", maintenance" : ""}; ${count} left running`;
}

/** A failure, and what follows from it. `nowEpochMs`: the time of the status. */
export function failureText(failure: Failure, nowEpochMs: number): StyledText {
  const { resource, retry, isPast } = failure;
  const cleanup = isPast ? "" : ` After the fix: ${commandLine("resource", "cleanup", resource)}`;
  const text = `${failCountText(failure)}.${retry ? ` ${retryText(retry, nowEpochMs)}` : cleanup}`;
  return { text, tone: isPast ? "dim" : "warn" };
}

const RETRY_STATES = {
  running: "The start is being retried.",
  held: "The start is retried once it is possible without interrupting a service.",
  standby: "The start is retried there when the node is needed.",
};

/** "The start is retried in 16 seconds." */
export function retryText({ state, nextEpochMs = 0 }: Retry, nowEpochMs: number): string {
  if (state !== "scheduled") return RETRY_STATES[state];
  return `The start is retried in ${formatRoughDuration(Math.max(1, Math.ceil((nextEpochMs - nowEpochMs) / 1000)))}.`;
}

/** "web is banned from node1 after a failed start" */
export function failCountText({ resource, node, count, threshold, operation }: Failure): string {
  if (count >= INFINITY) return `${resource} is banned from ${node} after a failed ${operation ?? "operation"}`;
  if (count === 0) return `${resource} has failed on ${node}`;
  // A threshold of 0 means none.
  if (threshold === undefined || threshold <= 0) return `${resource} failed on ${node} ${counted(count, "time")}`;
  if (count >= threshold) return `${resource} is banned from ${node} after ${counted(count, "failure")}`;
  return `${resource} failed on ${node} ${counted(count, "time")}, moves away at ${threshold}`;
}

/** Identical failures of one operation, on one or more nodes. */
type SameFailure = readonly [FailedOperation, ...FailedOperation[]];

/** Formats failed operations. A failure common to several nodes (a missing agent, say) is listed once. */
export function failedOperationTexts(operations: readonly FailedOperation[]): string[] {
  const groups = new Map<string, [FailedOperation, ...FailedOperation[]]>();
  for (const operation of operations) {
    const { resource, operation: name, intervalMs, rc, result, reason } = operation;
    const key = JSON.stringify([resource, name, intervalMs, rc, result, reason]);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [operation]);
    else group.push(operation);
  }
  return [...groups.values()].map(failedOperationText);
}

/** "web: monitor (every 1 s) on node1, node2: not running (7), last at 12:00:01, because ..." */
function failedOperationText(same: SameFailure): string {
  const [operation] = same;
  const nodes = [...new Set(same.map(({ node }) => node))].sort().join(", ");
  const times = [...new Set(same.flatMap(({ epochSeconds }) => epochSeconds ?? []))].sort((a, b) => b - a);
  const every = operation.intervalMs > 0 ? ` (every ${operation.intervalMs / 1000} s)` : "";
  const [last] = times;
  const when = last === undefined ? "" : `${times.length === 1 ? "" : ", last"} at ${clockTime(last * 1000)}`;
  const because = operation.reason === "" ? "" : `, because ${operation.reason}`;
  return `${operation.resource}: ${operation.operation}${every} on ${nodes}: ${operation.result} (${operation.rc})${when}${because}`;
}

/** "web prefers node1 because of a move, for 3 days; "systole resource clear web" ends it" */
export function leftBehindText(override: LeftBehind, nowEpochMs: number): string {
  const { text, command, startsAt, sinceEpochMs, reason } = override;
  const age =
    sinceEpochMs === undefined ? "" : `, for ${formatRoughDuration(Math.round((nowEpochMs - sinceEpochMs) / 1000))}`;
  const effect = startsAt === undefined ? "ends it" : "starts them now";
  return `${text}${age}${reason === undefined ? "" : ` (${reason})`}; "${command}" ${effect}`;
}

const FENCING_TONES = { pending: "warn", done: "plain", failed: "bad" } as const;

/** A reboot is done when the node was read as off. The "on" comes later, and may fail. */
const FENCED: Readonly<Record<string, string>> = {
  off: "switched off",
  on: "switched on",
  reboot: "switched off for a reboot",
};

/** "12:00:01 node3 was switched off (through p3, by node1, 812 ms)" */
export function formatFencing(record: FencingRecord): StyledText {
  const confirmer = confirmerOf(record);
  if (confirmer !== undefined) {
    const text = `${clockTime(record.epochMs)} ${record.target} was confirmed off by ${confirmer}`;
    return { text, tone: FENCING_TONES.done };
  }

  const action = FENCED[record.action] ?? `fenced (${record.action})`;
  const what = {
    pending: `${record.target} is being ${action}`,
    done: `${record.target} was ${action}`,
    failed: `${record.target} could NOT be ${action}`,
  }[record.state];
  const details = [
    record.device === undefined ? "" : `through ${record.device}`,
    record.by === undefined ? "" : `by ${record.by}`,
    record.durationMs === undefined ? "" : `${Math.round(record.durationMs)} ms`,
  ].filter((detail) => detail !== "");
  const tail = details.length === 0 ? "" : ` (${details.join(", ")})`;
  const text = `${clockTime(record.epochMs)} ${what}${tail}${record.text === undefined ? "" : `: ${record.text}`}`;
  // The text of a failed record is the failure; that of the others is the cause.
  const cause = record.state === "failed" && record.cause ? ` (it was to be fenced because ${record.cause.text})` : "";
  return { text: text + cause, tone: FENCING_TONES[record.state] };
}

export function transitionText({ number, confirmed, actions, reason }: TransitionStatus): string {
  const because = reason === "" ? "" : ` because ${reason.replace(/\.$/, "")}`;
  if (actions === 0) return `transition ${number} is being planned${because}`;
  return `transition ${number}, ${confirmed} of ${actions} actions done${because}`;
}

const STEPS = {
  waiting: "waiting for other actions",
  stopping: "step 1 of 2, stopping",
  stopped: "step 1 of 2 is done",
  starting: "step 2 of 2, starting",
  migrating: "live migration",
} as const;

/** "web moves from node1 to node2 (step 2 of 2, starting)" */
export function moveText({ resource, from, to, step }: ResourceMove): string {
  return `${resource} moves from ${from} to ${to} (${STEPS[step]})`;
}

export function inFlightText({ what, sinceMs }: InFlight): string {
  return `${what}, for ${(sinceMs / 1000).toFixed(1)} s`;
}

const EVENT_TONES = { info: "plain", warning: "warn", error: "bad" } as const;

export function eventTone({ severity }: StatusEvent): Tone {
  return EVENT_TONES[severity];
}
