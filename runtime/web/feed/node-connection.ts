// Opens connections to a node on behalf of a viewer, and notices when it stops responding.

import { type Connection, connectApi } from "../../client/connection.ts";
import { type Cluster, connect } from "../../client/mod.ts";
import { QUERY_TIMEOUT_MS } from "../../client/timeouts.ts";
import { given } from "../../kernel/objects.ts";

const PROBE_INTERVAL_MS = 500;
/** Silence is counted in timer intervals, so that time in which this process gets no CPU does not count. */
const SILENT_INTERVALS = 6;
/** About the time after which its peers give up a node whose main thread hangs. A busy node responds much sooner. */
export const SILENCE_TIMEOUT_MS = SILENT_INTERVALS * PROBE_INTERVAL_MS;

/** What a viewer may see. */
export interface Audience {
  /** For an administrator: failures still quote a service's output. */
  readonly keepOutput?: boolean | undefined;
  /** Whose ACLs apply. Default: those of this process. */
  readonly aclUser?: string | undefined;
}

interface ReadOptions extends Audience {
  readonly timeoutMs?: number;
}

/** A connection to which the ACLs of `aclUser` apply; without one, those of this process. */
export async function connectAs(socket: string, aclUser: string | undefined, timeoutMs?: number): Promise<Connection> {
  const connection = await connectApi(socket, given({ timeoutMs }));
  if (aclUser === undefined) return connection;
  try {
    await connection.call("act-as", { user: aclUser }, { timeoutMs: QUERY_TIMEOUT_MS });
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** The node redacts every response on this connection, and refuses changes. */
export async function connectReadOnly(
  socket: string,
  { timeoutMs = QUERY_TIMEOUT_MS, keepOutput, aclUser }: ReadOptions = {},
): Promise<Cluster> {
  const connection = await connectAs(socket, aclUser, timeoutMs);
  try {
    await connection.call("look-only", keepOutput ? { keepOutput } : {}, { timeoutMs: QUERY_TIMEOUT_MS });
    return await connect({ connection });
  } catch (error) {
    connection.close();
    throw error;
  }
}

/**
 * Calls `onSilent` when the node has stopped responding, until `signal` aborts.
 * The probe is the node's greeting on a new connection: unlike a request, it does not queue behind other readers and
 * leaves no audit record.
 */
export function monitorLiveness(socket: string, onSilent: () => void, signal: AbortSignal): void {
  let silentIntervals = 0;
  let isProbing = false;
  const probe = async (): Promise<void> => {
    isProbing = true;
    const connection = await connectApi(socket, { timeoutMs: SILENCE_TIMEOUT_MS }).catch(() => undefined);
    connection?.close();
    if (connection !== undefined) silentIntervals = 0;
    isProbing = false;
  };
  const timer = setInterval(() => {
    silentIntervals += 1;
    if (silentIntervals > SILENT_INTERVALS) onSilent();
    else if (!isProbing) void probe();
  }, PROBE_INTERVAL_MS);
  signal.addEventListener("abort", () => clearInterval(timer), { once: true });
}
