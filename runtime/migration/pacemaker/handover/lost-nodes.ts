// The nodes that a handover goes on without, because the operator has confirmed that they are off.

import { readStatus } from "../../../client/read-status.ts";
import { findNodeState } from "../../../formats/simulate/status-edit.ts";
import { refused, SystoleError } from "../../../os/errors.ts";
import { hasReached, type Journal } from "./journal.ts";
import type { Manager } from "./managers.ts";
import { liveCib } from "./pacemaker.ts";
import type { LocalNode } from "./systole.ts";

/** The members that either manager has now. */
export async function onlineNodes(local: LocalNode, { nodes }: Journal): Promise<string[]> {
  const status = await local.attempt(readStatus);
  const cib = await liveCib();
  const isInSystole = (node: string) => status?.nodes.some(({ name, state }) => name === node && state === "online");
  // Pacemaker writes a boolean or the time of the join, depending on its version.
  const isInPacemaker = (node: string) =>
    !/^(false|0)$/.test((cib && findNodeState(cib, node))?.attributes["in_ccm"] ?? "false");
  return nodes.filter((node) => isInSystole(node) || isInPacemaker(node));
}

/** @throws SystoleError `usage`, `migration-blocked` unless the handover can go on without these nodes */
export function requireDispensable(lost: readonly string[], journal: Journal, online: readonly string[]): void {
  const others = journal.nodes.filter((node) => node !== journal.node);
  for (const node of lost) {
    if (!others.includes(node))
      throw new SystoleError("usage", `--without takes the other nodes of the cluster: ${others.join(", ")}.`);
    if (online.includes(node))
      throw refused("migration-blocked", `${node} is still online. Power it off, or leave out --without.`);
  }

  if (lost.length > 0 && journal.direction === "forward" && !hasReached(journal.done, "frozen")) {
    const text = `Pacemaker still has the services, and a migration needs all nodes. Run: systole migrate back --without ${lost.join()}`;
    throw refused("migration-blocked", text);
  }
}

/**
 * The commands that restore quorum and fencing without the lost nodes. They are left to the operator, because they can
 * lose changes or give quorum to both sides of a partition.
 */
export function recoveryAdvice(manager: Manager["name"], lost: readonly string[]): string {
  const each = (command: string) => lost.map((node) => `${command} ${node}`).join("; ");
  return manager === "Systole"
    ? `If "systole status" shows no quorum, run: ${each("systole fence confirm")}; systole cib recover --accept-loss`
    : `If Pacemaker cannot fence, run: ${each("stonith_admin --force --confirm")}. If it has no quorum, run: corosync-cmapctl -s quorum.cancel_wait_for_all u8 1 (two nodes), or corosync-quorumtool -e VOTES`;
}
