// Detects that a node is in the normal wait for its peers after a start. Its quorum reason then ends with disaster
// recovery steps, which the status should not show at every boot.

import { hasRunningMember } from "../kernel/quorum/effective.ts";
import type { StatusReport } from "../protocol/control/schema.ts";
import { advisesRecoveryByText } from "./older-texts.ts";

/** Servers that are powered on together come up within this time of each other. It affects only the status text. */
export const ORDINARY_START_MS = 5 * 60_000;

/** The names of the missing voters; undefined when the wait is abnormally long, or an operator has begun a recovery. */
export function awaitedAtStart({ standing, node, nodes, epochMs, fencingHistory }: StatusReport): string[] | undefined {
  if (standing === undefined || standing.primary || hasRunningMember(standing.view)) return undefined;
  const advisesRecovery = standing.advisesRecovery ?? advisesRecoveryByText(standing.reason);
  if (!advisesRecovery || fencingHistory.length > 0) return undefined;
  if (epochMs - node.startedEpochMs >= ORDINARY_START_MS) return undefined;
  const absent = nodes.filter(({ id, votes }) => votes > 0 && !standing.view.members.some((one) => one.id === id));
  return absent.length === 0 ? undefined : absent.map(({ name }) => name);
}
