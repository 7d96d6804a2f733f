// Handles incarnation numbers that are too low because the clock was wrong at the start. A node without a stored
// incarnation takes the number from the clock alone. If that is below its last number, the peers drop its datagrams as
// replays. So once the clock is set, the node starts a new incarnation, which the peers accept by their usual rule.

import type { Element } from "../../kernel/cib/element.ts";
import type { Timers } from "../../kernel/driver.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { configuredNodes } from "../../model/cib/sections.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { lastIncarnation } from "../../services/controller/fencing/fences.ts";
import type { NetworkLink } from "./worker-link.ts";
import type { TransportReport } from "./worker-protocol.ts";

const CHECK_INTERVAL_MS = 1_000;
/**
 * After this many checks in a row, the node counts as shut out. A node that hears a peer normally shares a view with it
 * in less than one interval.
 */
const SHUT_OUT_CHECKS = 3;
/** A smaller error of the clock is ignored. It shuts no node out, because replacing a machine takes longer. */
const MIN_STEP_MS = 10_000;

export interface IncarnationWatch {
  readonly incarnation: Incarnation;
  /** The number that the present clock would have given at the start. */
  readonly startByClock: () => number;
  /** Whether the node has a peer in its view, or may act alone. */
  readonly isAdmitted: () => boolean;
  readonly report: () => Promise<TransportReport>;
  readonly timers: Pick<Timers, "after">;
  /** Called at most once, and never after the node has had a peer or quorum: nobody depends on this incarnation. */
  readonly onOutdated: () => void;
}

function hearsPeer({ peers }: TransportReport): boolean {
  return peers.some(({ links }) =>
    links.some(({ silenceMs }) => (silenceMs ?? Number.POSITIVE_INFINITY) < 2 * CHECK_INTERVAL_MS),
  );
}

/** Call `changed` whenever `isAdmitted` may have changed. */
export function watchIncarnation(watch: IncarnationWatch): { changed(): void; stop(): void } {
  let isOver = false;
  let shutOutChecks = 0;

  const changed = (): void => {
    if (watch.isAdmitted()) stop();
  };

  const check = async (): Promise<void> => {
    const isBehind = watch.startByClock() - watch.incarnation > MIN_STEP_MS;
    shutOutChecks = isBehind && hearsPeer(await watch.report()) ? shutOutChecks + 1 : 0;
    if (isOver) return;

    if (shutOutChecks >= SHUT_OUT_CHECKS) watch.onOutdated();
    else cancel = watch.timers.after(CHECK_INTERVAL_MS, () => void check());
  };

  let cancel = watch.timers.after(CHECK_INTERVAL_MS, () => void check());
  const stop = (): void => {
    isOver = true;
    cancel();
  };
  return { changed, stop };
}

/**
 * Tells the network thread the last known incarnation of each absent peer, so that it refuses lower numbers. The thread
 * may never have heard that incarnation, if this node has restarted since. A fence of an incarnation covers all lower
 * numbers, so a member with a lower number would count as off while it runs. Call the result whenever the quorum state
 * or the CIB may have changed.
 */
export function refuseOutdatedPeers(
  node: { readonly cib: Element; readonly standing: QuorumState | undefined },
  network: Pick<NetworkLink, "post">,
): () => void {
  const told = new Map<NodeId, Incarnation>();

  return () => {
    const { cib, standing } = node;
    // A node that only waits for its peers must not refuse them: it has decided nothing about them.
    if (!standing?.quorate && !standing?.missing.some(({ account }) => account === "fenced")) return;

    for (const { attributes } of configuredNodes(cib)) {
      const id = Number(attributes["id"]);
      if (standing.view.members.some((member) => member.id === id)) continue;

      const last = lastIncarnation(standing, nodeState(cib, `${id}`), id);
      if (last > (told.get(id) ?? 0)) {
        told.set(id, last);
        network.post({ type: "refuse-before", node: id, incarnation: last });
      }
    }
  };
}
