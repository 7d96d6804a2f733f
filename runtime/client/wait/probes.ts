// Waits for the probes that follow a cleanup. Until they have run, a running service has no history, and the next
// command could not tell where it runs.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { unobservedOn } from "../../services/start-records/reported.ts";
import type { Connection } from "../connection.ts";
import { queryCib } from "../session.ts";
import { watch } from "../watch.ts";

/**
 * Half the default timeout of a probe: one that hangs, as for the service that is being repaired, must not hold the
 * operator up.
 */
const TIMEOUT_MS = 10_000;
const THROTTLE_MS = 50;

/**
 * Resolves to the probes that are still due at the timeout, as "web on n1". Those that were already due in `before` do
 * not count.
 */
export async function awaitProbes(connection: Connection, before: Element, signal?: AbortSignal): Promise<string[]> {
  const earlier = new Set(dueProbes(before));

  let due: string[] = [];
  for await (const _ of watch(connection, { timeoutMs: TIMEOUT_MS, throttleMs: THROTTLE_MS, signal })) {
    const { cib } = await queryCib(connection);
    due = dueProbes(cib).filter((probe) => !earlier.has(probe));
    if (due.length === 0) break;
  }
  return due;
}

function dueProbes(cib: Element): string[] {
  return childrenNamed(childNamed(cib, "status"), "node_state").flatMap(({ attributes }) =>
    unobservedOn(cib, attributes["id"] ?? "").map(({ id }) => `${id} on ${attributes["uname"]}`),
  );
}
