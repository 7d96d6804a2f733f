// What-if analysis of a running cluster: collects its state, its recorded durations and the readings of its fence
// devices. Changes nothing.

import { asLostNode } from "../../advice/forecast/remote-nodes.ts";
import type { JoinedReport, LostNode } from "../../advice/forecast/survivors.ts";
import type { WhatIfReport } from "../../advice/forecast/types.ts";
import { faultProblem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { isConnected, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { findAnyNode } from "../../model/edits/plan.ts";
import type { StatusEvent } from "../../model/status/schema.ts";
import { runInSlices } from "../../os/concurrency.ts";
import { orThrow, refused } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { type EventQuery, MAX_EVENTS } from "../../protocol/peer/events.ts";
import { requireWholeCib } from "../cib/whole.ts";
import type { Connection } from "../connection.ts";
import { readFencingBoard } from "../fencing.ts";
import { queryReport } from "../session.ts";
import { observationsOf } from "./observations.ts";
import { renewChecks } from "./renewal.ts";

const HISTORY_MS = 365 * 86_400_000;
/** The node waits at most half of this for its peers. */
const EVENTS_TIMEOUT_MS = 15_000;
/** These events are searched for separately: failures are rare, so the latest events seldom include a failure. */
const FAILURE_EVENTS = ["departed", "fenced"];

export interface WhatIfOptions {
  /** Only the loss of this node. Default: of each online node. */
  readonly node?: string | undefined;
  /**
   * False judges fence devices by their configuration alone, and renews no other check. Reading them takes up to a
   * minute if one hangs.
   */
  readonly readDevices?: boolean | undefined;
}

/**
 * @throws SystoleError `not-found` for a node that is unknown or offline, `no-coordinator` before the node has joined
 * its cluster
 */
export function whatIf(connection: Connection, options: WhatIfOptions = {}): Promise<WhatIfReport> {
  return whatIfAssuming(connection, (cib) => cib, options);
}

/** Like `whatIf`, for a CIB that the cluster does not have yet. `assume` derives it from the present CIB. */
export async function whatIfAssuming(
  connection: Connection,
  assume: Assume,
  options: WhatIfOptions = {},
): Promise<WhatIfReport> {
  const renews = options.readDevices !== false;
  // Each reading of a device and each check waits for another machine, so all run at once.
  const [{ isLate: isRenewalLate }, board, { predict }, { faultsOf }] = await Promise.all([
    renews ? renewChecks(connection) : { isLate: false },
    renews ? boardFor(connection, assume, options.node) : undefined,
    // Imported on demand, because the scheduler is large.
    import("../../advice/forecast/predict.ts"),
    import("../../advice/forecast/assess.ts"),
  ]);

  const { report, only } = await assumedReport(connection, assume, options.node);
  const [events, observations] = await Promise.all([
    timedEvents(connection, report.epochMs),
    observationsOf(connection),
  ]);

  const snapshot = { report, events, observations, board, isRenewalLate };
  const predicted = await runInSlices(predict(snapshot, only));
  const faults = await runInSlices(faultsOf(snapshot, predicted));
  return { ...predicted, problems: faults.map(faultProblem) };
}

type Assume = (cib: Element) => Element;

async function assumedReport(connection: Connection, assume: Assume, node: string | undefined) {
  const present = await joinedReport(connection);
  requireWholeCib(present.cib);
  const report = { ...present, cib: assume(present.cib) };
  return { report, only: node === undefined ? undefined : onlineNode(report, node) };
}

async function boardFor(connection: Connection, assume: Assume, node: string | undefined) {
  const { report } = await assumedReport(connection, assume, node);
  return propertiesOf(report.cib, momentNow()).fencingEnabled ? await readFencingBoard(connection) : undefined;
}

export async function joinedReport(connection: Connection): Promise<JoinedReport> {
  const { standing, ...report } = await queryReport(connection);
  if (standing !== undefined) return { ...report, standing };
  throw refused("no-coordinator", `${report.node.name} has not joined its cluster yet. Try again in a moment.`);
}

function onlineNode({ nodes, cib, standing }: JoinedReport, wanted: string): LostNode {
  const name = nodes.some((member) => member.name === wanted) ? wanted : orThrow(findAnyNode(cib, wanted)).name;
  const remote = remoteNodes(cib).get(name);
  if (remote !== undefined && isConnected(cib, name)) return asLostNode(remote);

  const node = nodes.find((member) => member.name === name && standing.view.members.some(({ id }) => id === member.id));
  if (node !== undefined) return node;
  throw refused("not-found", `${name} is offline already. "systole status" shows the cluster without it.`);
}

/**
 * The events from which durations are estimated. The searches run in turn, because a node serves only a few at once.
 */
async function timedEvents(connection: Connection, untilEpochMs: number): Promise<StatusEvent[]> {
  const query = { sinceEpochMs: Math.max(0, untilEpochMs - HISTORY_MS), untilEpochMs, limit: MAX_EVENTS };
  const search = async (params: EventQuery) =>
    (await connection.call("events", params, { timeoutMs: EVENTS_TIMEOUT_MS })).events;

  const found = (await search(query)).filter(({ kind }) => kind === "operation");
  for (const code of FAILURE_EVENTS) found.push(...(await search({ ...query, code })));
  return found;
}
