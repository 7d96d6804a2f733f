// Decides whether a node may be destroyed: no process of it runs, and no cluster counts on it any more.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { mustExit, noteOf } from "../../../model/records/cluster-stop.ts";
import { rosterOf } from "../../../model/records/roster.ts";
import { isWatchdogArmed } from "../../../node/fencing/watchdog-device.ts";
import { realFiles } from "../../../node/store/files.ts";
import { recover } from "../../../node/store/recover.ts";
import { STORE_DIRECTORY } from "../../../node/store/store.ts";
import { refused } from "../../../os/errors.ts";
import { wasRemoved } from "../../../os/exit-reason.ts";
import { poll } from "../../../os/poll.ts";
import { lockHolder } from "../../../os/state-directory.ts";
import { connectApi } from "../../connection.ts";
import { queryReport } from "../../session.ts";
import { readUnit } from "./unit.ts";

/**
 * How long to wait for the node to exit. A removed node learns of its removal within seconds of its start, and the
 * nodes of a stopped cluster exit as fast.
 */
const EXIT_TIMEOUT_MS = 20_000;
const POLL_INTERVAL_MS = 250;

export interface LocalNode {
  readonly cluster: string;
  readonly node: string;
  readonly file: string;
  readonly keyFile: string;
  readonly stateDirectory: string;
  readonly socket: string;
  /** The number of nodes in its file. */
  readonly nodeCount: number;
}

function remedy({ node }: LocalNode): string[] {
  return [
    'To give up the whole cluster, run "systole cluster stop" while all nodes are online.',
    `To take only ${node} out, run "systole stop" here, and "systole member remove ${node}" on another node.`,
  ];
}

/** Whether the daemon says that it is a member with quorum, and was not told to exit. */
async function isStaying({ socket }: LocalNode): Promise<boolean> {
  const report = await connectApi(socket)
    .then((connection) => queryReport(connection).finally(() => connection.close()))
    .catch(() => undefined);
  if (report?.standing?.primary !== true || report.stopping) return false;
  return !mustExit(report.cib, report.node.id, report.node.incarnation);
}

/** Waits for a node that is about to exit. @throws SystoleError `cluster-active` */
export async function requireExited(local: LocalNode): Promise<void> {
  const check = async () => {
    if (lockHolder(local.stateDirectory) === undefined && !(await readUnit(local.file))?.isActive) return "exited";
    return (await isStaying(local)) && "staying";
  };
  if ((await poll(check, { intervalMs: POLL_INTERVAL_MS, timeoutMs: EXIT_TIMEOUT_MS })) === "exited") return;

  throw refused("cluster-active", `Node ${local.node} is running, so nothing was changed.`, [
    ...remedy(local),
    'If the cluster was stopped before this node started, "systole stop" suffices.',
  ]);
}

/** @throws SystoleError `watchdog` */
export function requireDisarmed({ node, stateDirectory }: LocalNode): void {
  if (!isWatchdogArmed(stateDirectory)) return;
  const text = `Node ${node} has exited with its watchdog armed, so nothing was changed. The watchdog resets this machine within seconds. If it does not, reboot by hand.`;
  throw refused("watchdog", text);
}

/**
 * Requires that no cluster counts on the node: it was removed, the whole cluster was stopped, or it is the only node.
 * The store has no record of a removal, because a node is stopped before it is removed.
 * @throws SystoleError `cluster-active`
 */
export async function requireReleased(local: LocalNode, startCommand: string): Promise<void> {
  if (wasRemoved(local.socket)) return;

  const directory = join(local.stateDirectory, STORE_DIRECTORY);
  const stored = existsSync(directory) ? await recover(directory, realFiles) : undefined;
  const cib = stored?.damage === undefined ? stored?.log.document : undefined;
  // A cluster stop writes the note "ending" when it tells the nodes to exit.
  if (cib !== undefined && noteOf(cib, "ending") !== undefined) return;

  const members = (cib && rosterOf(cib)?.nodes.length) ?? local.nodeCount;
  if (members === 1 && (cib === undefined || remoteNodes(cib).size === 0)) return;

  const text = `Node ${local.node} has no record that the cluster ${local.cluster} was stopped, or that it was removed. The other nodes may count on it, so nothing was changed.`;
  throw refused("cluster-active", text, [
    `If it was removed, start it once: ${startCommand}. It learns of its removal and exits. Then repeat this command.`,
    ...remedy(local),
  ]);
}
