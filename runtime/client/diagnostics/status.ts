// Reads the cluster status once or continuously.

import { withRedactedAttributes } from "../../model/status/attributes.ts";
import type { ClusterStatus, StatusEvent } from "../../model/status/schema.ts";
import { SystoleError } from "../../os/errors.ts";
import type { Push } from "../../protocol/control/schema.ts";
import type { Connection } from "../connection.ts";
import { readStatus } from "../read-status.ts";
import { watch } from "../watch.ts";

const RECENT_EVENTS = 20;
const MIN_REFRESH_MS = 100;

/** The status with the most recent events. Secret attribute values are redacted. */
export async function statusWithEvents(connection: Connection): Promise<ClusterStatus> {
  return withEvents(connection, await connection.subscribe(RECENT_EVENTS, () => {}));
}

async function withEvents(connection: Connection, events: readonly StatusEvent[]): Promise<ClusterStatus> {
  const status = await readStatus(connection);
  return { ...status, nodes: status.nodes.map(withRedactedAttributes), events: [...events] };
}

export interface WatchOptions {
  readonly signal: AbortSignal;
  /** Called with the most recent events, then with each new one. */
  readonly onEvent?: (event: StatusEvent) => void;
  /** Called at once, after each change, and at least every few seconds. */
  readonly onStatus?: (status: ClusterStatus) => void;
}

/** Resolves when `signal` aborts. @throws SystoleError `connection-lost` */
export async function watchStatus(connection: Connection, { signal, onEvent, onStatus }: WatchOptions): Promise<void> {
  let events: readonly StatusEvent[] = [];
  let closeCause: string | undefined;
  void connection.closed.then((cause) => {
    closeCause = cause;
  });
  const onPush = (push: Push): void => {
    if (push.push !== "event") return;
    events = [...events.slice(1 - RECENT_EVENTS), push.event];
    onEvent?.(push.event);
  };
  events = await connection.subscribe(RECENT_EVENTS, onPush, signal);
  for (const event of events) onEvent?.(event);
  for await (const _ of watch(connection, {
    timeoutMs: Number.POSITIVE_INFINITY,
    signal,
    throttleMs: MIN_REFRESH_MS,
  })) {
    if (signal.aborted) return;
    if (closeCause !== undefined)
      throw new SystoleError("connection-lost", `${closeCause} "systole status" tries again.`);
    onStatus?.(await withEvents(connection, events));
  }
}
