// Waits until the cluster is ready: the local node responds, has quorum and its members, and nothing is pending.

import { nowMs } from "../../os/clock.ts";
import { hasCode, SystoleError } from "../../os/errors.ts";
import { poll } from "../../os/poll.ts";
import { type Connection, connectApi } from "../connection.ts";
import { queryReport } from "../session.ts";
import { awaitIdle } from "../wait/idle.ts";
import { membershipOf } from "./membership.ts";

/** The wait polls, because a node that is not up yet cannot push changes. */
const POLL_INTERVAL_MS = 500;

export interface ReadyOptions {
  /** How many members must be online. Default: all that the cluster has. */
  readonly nodes?: number | undefined;
  readonly timeoutMs: number;
}

/** The node may start or restart meanwhile. @throws SystoleError `still-working`, with the obstacles as details */
export async function awaitReady(socket: string, { nodes, timeoutMs }: ReadyOptions): Promise<void> {
  const untilMs = nowMs() + timeoutMs;
  let details: readonly string[] = [];
  const isReady = async () => {
    details = await obstaclesAt(socket, nodes, untilMs);
    return details.length === 0;
  };
  if (await poll(isReady, { intervalMs: POLL_INTERVAL_MS, timeoutMs })) return;

  throw new SystoleError("still-working", `The cluster is not ready after ${timeoutMs / 1000} s.`, { details });
}

async function obstaclesAt(socket: string, count: number | undefined, untilMs: number): Promise<string[]> {
  let connection: Connection | undefined;
  try {
    connection = await connectApi(socket);
    const obstacles = await memberObstacles(connection, count);
    if (obstacles.length > 0) return obstacles;

    // Do not wait for a service that keeps failing: the script that waits here may be about to repair it.
    const work = await awaitIdle(connection, untilMs - nowMs(), { ignoresFailureLoops: true });
    // A cluster that has lost its quorum meanwhile is idle too.
    return [...(await memberObstacles(connection, count)), ...work.map((action) => `Pending: ${action}`)];
  } catch (error) {
    if (hasCode(error, "not-running", "no-answer", "connection-lost", "unavailable")) return [error.message];
    throw error;
  } finally {
    connection?.close();
  }
}

async function memberObstacles(connection: Connection, count: number | undefined): Promise<string[]> {
  const { name, nodes, quorate } = membershipOf(await queryReport(connection));
  const offline = nodes.filter(({ member }) => !member).map((node) => `Node ${node.name} is offline.`);
  const online = nodes.length - offline.length;
  const wanted = count ?? nodes.length;
  return [
    ...(quorate ? [] : [`Node ${name} has no quorum.`]),
    ...(online >= wanted ? [] : [`Members online: ${online} of ${wanted}.`, ...offline]),
  ];
}
