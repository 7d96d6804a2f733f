// Decides how dlm_stonith answers a fence request of dlm_controld, the daemon of the distributed lock manager (DLM).
// DLM releases the locks of the failed node when dlm_stonith returns, so it may return only for an observed fence.
//
// The cluster loses a node at the same moment as DLM, and fences it by itself, with the delays that decide a fence
// race. So dlm_stonith waits, and requests a fence only if the cluster does not. It never gives up: after a failure,
// DLM would block its file systems until "dlm_tool fence_ack".

import type { CorosyncNode } from "../../../sdk/corosync.ts";
import { fulfils } from "../../client/nodes/fence-outcome.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { sameText } from "../../model/values/text.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { isDown } from "../../services/controller/status/node-states.ts";
import type { FenceRecord } from "../../services/fencer/types.ts";
import { addressesOf } from "../corosync/links.ts";
import { completedEpochMs } from "./events.ts";

/** Time for the cluster to notice the loss that Corosync has reported to DLM. Also the pause between two requests. */
const NOTICE_MS = 15_000;
/** Time for the cluster's own fence to begin, and for a fence race to be decided. In maintenance it never begins. */
const LOST_MS = 60_000;
/** Time for the cluster to start DLM on a machine that has rebooted by itself. dlm_controld then ends its request. */
const REJOIN_MS = 120_000;
/**
 * The tolerance when a fence record, which has the coordinator's time, is compared with DLM's time of the failure. It
 * applies only to a record that appears during the wait. A record that is older still is an earlier fence, of which
 * this node has only just learned.
 */
const MAX_CLOCK_SKEW_MS = 60_000;

/**
 * The name of the node with this id in Corosync; undefined unless exactly one matches. Corosync's ids need not be the
 * cluster's, so nodes are matched by name, or else by address, as the Corosync backend does.
 */
export function nodeOfCorosyncId(
  report: StatusReport,
  listed: readonly CorosyncNode[],
  id: number,
): string | undefined {
  const { name, addresses = [] } = listed.find((node) => node.id === id) ?? {};
  const isNamed = (node: string) => listed.some((entry) => sameText(entry.name, node));
  const byName = report.nodes.filter((node) => sameText(name, node.name));
  const byAddress = report.nodes.filter(
    (node) =>
      !isNamed(node.name) &&
      [node.name, ...addressesOf(report, node.id)].some((address) => addresses.includes(address)),
  );
  const [found, other] = byName.length > 0 ? byName : byAddress;
  return other === undefined ? found?.name : undefined;
}

/** Decides the next step from successive reports. */
export class DlmFence {
  readonly #node: string;
  readonly #failedEpochMs: number;
  /** The start times of the fences in the first report. */
  #earlier: ReadonlySet<number> | undefined;
  #wasLost = false;
  #requestAtMs: number;

  constructor(node: string, failedEpochMs: number, nowMs: number) {
    this.#node = node;
    this.#failedEpochMs = failedEpochMs;
    this.#requestAtMs = nowMs + NOTICE_MS;
  }

  next(report: StatusReport, nowMs: number): "fenced" | "wait" | "request" {
    const fences = report.fencingHistory.filter((record) => fulfils(record, { node: this.#node, action: "reboot" }));
    this.#earlier ??= new Set(fences.map(({ epochMs }) => epochMs));
    const earlier = this.#earlier;
    const isLater = (record: FenceRecord) =>
      completedEpochMs(record) + (earlier.has(record.epochMs) ? 0 : MAX_CLOCK_SKEW_MS) >= this.#failedEpochMs;
    // While the node is lost and awaits a fence, no record counts, whatever its time.
    const isLost = this.#isLost(report);
    if (!isLost && fences.some(isLater)) return "fenced";

    if (isLost !== this.#wasLost) this.#requestAtMs = nowMs + (isLost ? LOST_MS : REJOIN_MS);
    this.#wasLost = isLost;
    if (report.standing?.quorate !== true || nowMs < this.#requestAtMs) return "wait";
    this.#requestAtMs = nowMs + NOTICE_MS;
    return "request";
  }

  /** Whether the node has left without being recorded as down, so that the cluster is going to fence it. */
  #isLost({ nodes, standing, cib }: StatusReport): boolean {
    const id = nodes.find(({ name }) => name === this.#node)?.id;
    const state = nodeState(cib, `${id}`);
    if (state === undefined || isDown(state)) return false;
    return state.attributes["in_ccm"] === "false" || !standing?.view.members.some((member) => member.id === id);
  }
}
