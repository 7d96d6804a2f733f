// Fences nodes on an operator's request, and checks that every node could be fenced.

import { type NodeReadiness, readinessOf } from "../advice/forecast/fencing-readiness.ts";
import { findAnyNode } from "../model/edits/plan.ts";
import { orThrow, refused, SystoleError } from "../os/errors.ts";
import type { ApiResult, StatusReport } from "../protocol/control/schema.ts";
import { POWER_CHECK_TIMEOUT_MS } from "../protocol/peer/power-status.ts";
import type { Binder } from "./binding/binder.ts";
import type { ApplyOptions } from "./change/types.ts";
import type { Connection } from "./connection.ts";
import { observationsOf } from "./diagnostics/observations.ts";
import { warnOfDeparture } from "./nodes/departure.ts";
import { awaitOutcome, watchFences } from "./nodes/fence-outcome.ts";
import { queryReport, type Session, sendRequest } from "./session.ts";

/** The node waits for its peers a little longer than a power check takes. */
const STATUS_TIMEOUT_MS = POWER_CHECK_TIMEOUT_MS + 15_000;

export interface FenceOptions extends Pick<ApplyOptions, "onDanger"> {
  /** Called with the node's exact name before anything happens. False cancels with `not-confirmed`. */
  readonly confirmNode?: (node: string) => boolean | Promise<boolean>;
  readonly signal?: AbortSignal;
}

/** Resolves with a summary once the device has carried out the action. */
export async function fence(
  session: Session,
  name: string,
  options: FenceOptions & { readonly action?: "off" | "reboot" | "on" } = {},
): Promise<string> {
  const { action = "off", signal } = options;
  const node = await confirmedNode(session, name, options, action !== "on");
  const newFences = await watchFences(session, node);

  try {
    return await sendRequest(session, { request: "fence", node, action }, signal);
  } catch (error) {
    // A coordinator that is fenced cannot answer. Read the outcome from the fence history instead.
    const isUnanswered = error instanceof SystoleError && error.originalCode === "coordinator-changed";
    const summary = isUnanswered ? await awaitOutcome(newFences, { node, action }, signal) : undefined;
    if (summary === undefined) throw error;
    return summary;
  }
}

/** What an operator must have read before `confirmFenced`. */
export function confirmationWarning(node: string): string {
  return `If ${node} still has power, its resources will run twice and data is lost.`;
}

/** Declares that the node is powered off. If it is not, its resources will run twice. */
export async function confirmFenced(session: Session, name: string, options: FenceOptions = {}): Promise<string> {
  const node = await confirmedNode(session, name, options, false);
  return sendRequest(session, { request: "fence-confirm", node }, options.signal);
}

/**
 * Resolves a node's name and asks the operator. `isRemoved`: the action takes the node out of the cluster, so the
 * operator is warned of what the other nodes lose.
 */
async function confirmedNode(
  connection: Connection,
  name: string,
  { confirmNode, onDanger }: FenceOptions,
  isRemoved: boolean,
): Promise<string> {
  // Try the exact name among the nodes of the configuration file first: the CIB of a new cluster lists no nodes until
  // it has had quorum, and an exact name must never select another node.
  const report = await queryReport(connection);
  const { cib, nodes } = report;
  const node = nodes.some((member) => member.name === name) ? name : orThrow(findAnyNode(cib, name)).name;
  if (isRemoved) await warnOfDeparture(connection, report, node, onDanger);
  if (confirmNode && !(await confirmNode(node))) throw refused("not-confirmed", `Nothing was done to ${node}.`);
  return node;
}

export type FencingStatus = ApiResult<"fencing">;
export type DeviceStatus = FencingStatus["nodes"][number]["devices"][number];

/** Has each node read the power state of all others. Switches nothing. */
export function readFencingBoard(connection: Connection): Promise<FencingStatus> {
  return connection.call("fencing", {}, { timeoutMs: STATUS_TIMEOUT_MS });
}

export interface RatedFencing {
  readonly board: FencingStatus;
  readonly ratings: readonly NodeReadiness[];
  /** Every node can be fenced from every other. A single node needs no fencing. */
  readonly ready: boolean;
  readonly report: StatusReport;
}

export async function rateFencing(connection: Connection): Promise<RatedFencing> {
  const board = await readFencingBoard(connection);
  const [report, observations] = await Promise.all([queryReport(connection), observationsOf(connection)]);

  const ratings = readinessOf(board, report, observations);
  const ready = ratings.length === 1 || ratings.every(({ isUsable }) => isUsable);
  return { board, ratings, ready, report };
}

export async function fencingStatus(connection: Connection): Promise<FencingStatus & { readonly ready: boolean }> {
  const { board, ready } = await rateFencing(connection);
  return { ...board, ready };
}

export const fencingOperations = ({ bind, checked, text, oneOf, options, fencing }: Binder) => ({
  status: bind(fencingStatus),
  fence: checked(fence, "fence(node, options)", text, options({ ...fencing, action: oneOf(["off", "reboot", "on"]) })),
  confirm: checked(confirmFenced, "confirm(node, options)", text, options(fencing)),
});
