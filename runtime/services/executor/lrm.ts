// Builds a node's <lrm> element from the state of its executor.

import { type Element, element } from "../../kernel/cib/element.ts";
import { compareText } from "../../model/values/text.ts";
import type { ResourceIdentity } from "../calls.ts";
import { recordElement } from "../start-records/reported.ts";
import type { ExecutorConfig } from "./contract.ts";
import { recordPending } from "./history.ts";
import type { ResourceState } from "./resource-state.ts";

/** `unobserved`: the resources that may be running, but have no history. */
export function lrmOf(
  resources: Iterable<ResourceState>,
  unobserved: Iterable<ResourceIdentity>,
  config: ExecutorConfig,
  epochOffsetMs: number,
): Element {
  const sorted = [...resources].sort((a, b) => compareText(a.id, b.id));
  const histories = sorted.flatMap((managed) => historyWithPending(managed, config, epochOffsetMs) ?? []);
  const records = [...unobserved].sort((a, b) => compareText(a.id, b.id)).map(recordElement);
  return element("lrm", { id: `${config.self}` }, [element("lrm_resources", {}, histories), ...records]);
}

function historyWithPending(
  managed: ResourceState,
  { self: node, incarnation, name, digest }: ExecutorConfig,
  epochOffsetMs: number,
): Element | undefined {
  let { history } = managed;
  const { running } = managed;
  const pending = managed.queue.map(({ operation, arrivedMs }) => ({ operation, sinceMs: arrivedMs }));
  if (running !== undefined) pending.unshift({ operation: running.run.operation, sinceMs: running.run.startedMs });

  for (const { operation, sinceMs } of pending) {
    const startedEpochMs = Math.max(0, sinceMs + epochOffsetMs);
    history = recordPending(history, { operation, node, incarnation, startedEpochMs }, name, digest);
  }
  return history;
}
