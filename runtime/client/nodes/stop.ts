// Stops the connected node. Every check is best effort: a node that cannot report its state must still be stoppable.

import { randomUUID } from "node:crypto";
import { problemLine } from "../../advice/problem.ts";
import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { editNodeState, withTransientAttribute } from "../../formats/simulate/status-edit.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { emptyCib } from "../../kernel/cib/version.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { configuredNodes } from "../../model/cib/sections.ts";
import { boundOnlyTo } from "../../model/records/data-bindings.ts";
import { lockableServices } from "../../model/records/shutdown-lock.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { activeResources } from "../../services/controller/status/history.ts";
import type { ApplyOptions, PreviewOptions, WaitOptions } from "../change/types.ts";
import { unreadyTargets } from "../change/unready-targets.ts";
import { checkVetoes } from "../change/veto.ts";
import { mayRebalance, STICKINESS } from "../cluster/stickiness.ts";
import { leftRunning } from "../left-running.ts";
import { restartDangers } from "../remote/unseen.ts";
import { queryCib, queryReport, type Session } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import { watch } from "../watch.ts";
import { stoppingNodes, warnOfDeparture } from "./departure.ts";
import { checkQuorumLoss } from "./quorum-loss.ts";
import { awaitedFenceDangers, releasedFenceDangers } from "./restarted.ts";

/**
 * How long to wait for the announcement, the transient attribute that tells the other nodes of the stop. It is written
 * within milliseconds, unless the coordinator changes meanwhile.
 */
const ANNOUNCE_TIMEOUT_MS = 5_000;
const WITHDRAW_PAUSE_MS = 200;

export interface StopNodeOptions extends PreviewOptions, Pick<ApplyOptions, "onDanger"> {
  /** The node's services keep running, unmanaged, until it is back. */
  readonly keepServices?: boolean | undefined;
  /** With `keepServices`: stop even if the other nodes lose quorum. */
  readonly force?: boolean | undefined;
}

export interface StoppingNode {
  readonly node: string;
  /**
   * The node has not joined, because its peers run too old a release. It manages no services, so none stops or moves.
   */
  readonly isWaiting?: boolean;
  /** The node or the cluster is in maintenance, so no service stops or moves. */
  readonly isInMaintenance?: boolean;
  /** The unmanaged resources that keep running. */
  readonly leftRunning: readonly string[];
  /** The services that stop and wait for the node (shutdown-lock). */
  readonly locked: readonly string[];
  /** Those that wait for it because it alone has their data. */
  readonly bound: readonly string[];
  /**
   * Waits until the other nodes know of the stop, so that the next stop counts this node as gone. False if that is not
   * seen within seconds.
   */
  announced(): Promise<boolean>;
  /** Waits until the node's process has exited, and returns a sentence that says so. */
  settled(options?: WaitOptions): Promise<string>;
}

/** Resolves once the node has accepted the request. */
export async function stopNode(session: Session, options: StopNodeOptions = {}): Promise<StoppingNode> {
  const { node } = session.hello;
  const report = await reportIfAvailable(session);
  const isWaiting = report?.standing === undefined && report?.transport.peers.some(({ isTooOld }) => isTooOld) === true;
  if (report !== undefined) await warnOfLastStop(report, options);
  if (!isWaiting) await (options.keepServices ? unmanageServices : warnOfStop)(session, report, options);

  const cib = await cibIfAvailable(session);
  if (cib !== undefined && !options.keepServices) await checkVetoes(session, cib, withShutdown(cib, node), options);
  const kept = (cib && leftRunning(withShutdown(cib, node)))?.find((left) => left.node === node)?.resources ?? [];

  await session.call("shutdown", { who: session.who }, { timeoutMs: QUERY_TIMEOUT_MS });
  return {
    node,
    isWaiting,
    isInMaintenance: report !== undefined && isInMaintenance(report),
    leftRunning: kept,
    ...(cib === undefined ? { locked: [], bound: [] } : waitingFor(cib, node, kept)),
    async announced() {
      const report = await awaitAnnouncement(session);
      return report === undefined || isAnnounced(report);
    },
    async settled(waitOptions) {
      // Imported on demand, because the scheduler is large.
      const { awaitGoal } = await import("../wait/await-goal.ts");
      const before = cib ?? emptyCib();
      const goal = { kind: "shut-down", node, otherwise: `The request to stop ${node} stays in force.` } as const;
      return awaitGoal(session, { before, after: before }, goal, waitOptions);
    },
  };
}

function isInMaintenance(report: StatusReport): boolean {
  const { maintenance, nodes } = statusOfReport(report);
  return maintenance || nodes.some((node) => node.name === report.node.name && node.maintenance);
}

function waitingFor(cib: Element, node: string, kept: readonly string[]): Pick<StoppingNode, "locked" | "bound"> {
  const lockable = lockableServices(configurationAt(cib, momentNow()));
  const nodeId = configuredNodes(cib).find(({ attributes }) => attributes["uname"] === node)?.attributes["id"];
  const stopped = activeResources(cib, nodeId ?? "").filter((id) => !kept.includes(id));
  const bound = boundOnlyTo(cib, momentNow(), node).flatMap(({ id }) => (stopped.includes(id) ? id : []));
  return { locked: stopped.filter((id) => lockable.has(id) && !bound.includes(id)), bound };
}

async function warnOfStop(
  session: Session,
  report: StatusReport | undefined,
  { onDanger }: StopNodeOptions,
): Promise<void> {
  if (onDanger === undefined || report === undefined) return;

  const { node } = session.hello;
  const status = statusOfReport(report);
  const unready = await unreadyTargets({ before: report.cib, after: withShutdown(report.cib, node) }).catch(() => []);
  const dangers = [
    ...awaitedFenceDangers(status, node),
    ...releasedFenceDangers(status, node),
    ...unready.map(problemLine),
  ];
  if (dangers.length > 0) await onDanger(dangers);
  await warnOfDeparture(session, report, node, onDanger);
}

async function warnOfLastStop(report: StatusReport, { onDanger }: StopNodeOptions): Promise<void> {
  const going = [report.node, ...stoppingNodes(report)].map(({ id }) => id);
  const isLast = report.standing?.view.members.every(({ id }) => going.includes(id)) === true;
  const dangers = isLast ? restartDangers(report.cib) : [];
  if (dangers.length > 0) await onDanger?.(dangers);
}

async function cibIfAvailable(session: Session): Promise<Element | undefined> {
  return (await queryCib(session).catch(() => undefined))?.cib;
}

function reportIfAvailable(session: Session): Promise<StatusReport | undefined> {
  return queryReport(session).catch(() => undefined);
}

/** Sets maintenance as a transient attribute, so that it ends when the node returns. */
async function unmanageServices(
  session: Session,
  report: StatusReport | undefined,
  { force = false, onProgress }: StopNodeOptions,
): Promise<void> {
  const warn = (text: string): void => onProgress?.({ kind: "warning", text: `Warning: ${text}` });
  let quorumWarnings = report === undefined ? [] : await checkQuorumLoss(session, report, force);
  await setAttribute(session, "maintenance", "true");
  quorumWarnings = (await confirmAnnouncement(session, report?.standing?.quorate === true && !force)) ?? quorumWarnings;
  quorumWarnings.forEach(warn);

  const cib = await cibIfAvailable(session);
  if (cib !== undefined && mayRebalance(cib))
    warn(
      `No default stickiness is set, so services may be rebalanced when this node returns. To prevent that: systole defaults set ${STICKINESS} 1`,
    );
}

/** Sets a transient attribute of the connected node. Null deletes it. */
async function setAttribute(session: Session, name: string, value: string | null): Promise<void> {
  const { node } = session.hello;
  const body = { request: "attribute", node, name, value, dampeningMs: 0 } as const;
  const outcome = await session.call("request", { request: { ...body, id: randomUUID(), who: session.who } });
  if (outcome.outcome === "refused")
    throw refused({ relayed: outcome.code }, `The node keeps running: ${outcome.reason}`);
}

function isAnnounced(report: StatusReport): boolean {
  return stoppingNodes(report).some(({ id }) => id === report.node.id);
}

/**
 * The first report with the announcement, or the last one before the timeout. Undefined if the node no longer answers.
 */
async function awaitAnnouncement(session: Session): Promise<StatusReport | undefined> {
  let report: StatusReport | undefined;
  for await (const _ of watch(session, { timeoutMs: ANNOUNCE_TIMEOUT_MS })) {
    report = await reportIfAvailable(session);
    if (report === undefined || isAnnounced(report)) break;
  }
  return report;
}

/**
 * Waits until the CIB shows the announcement, because the node would otherwise stop its services. With `checksQuorum`,
 * checks the quorum again and returns the new warnings: announcements are written in one order, so of two nodes that
 * stop at once, at least one sees the other's. If either step fails, the announcement is withdrawn.
 */
async function confirmAnnouncement(session: Session, checksQuorum: boolean): Promise<readonly string[] | undefined> {
  const report = await awaitAnnouncement(session);
  if (report === undefined) return undefined;

  try {
    if (!isAnnounced(report))
      throw refused(
        "timeout",
        "Not stopped: the cluster has not recorded that the services are to keep running. Try again.",
      );
    return checksQuorum ? await checkQuorumLoss(session, report, false) : undefined;
  } catch (error) {
    if (!(error instanceof SystoleError) || (await withdraw(session))) throw error;
    const { node } = session.hello;
    const remedy = `${node} may still be in maintenance. Run "systole attribute delete ${node} maintenance --transient".`;
    throw refused(error.code, error.message, [...error.details, remedy]);
  }
}

/**
 * Withdraws the announcement. The request is repeated until its effect is seen, because the coordinator may be the
 * other node that is stopping. False on timeout.
 */
async function withdraw(session: Session): Promise<boolean> {
  for await (const _ of watch(session, { timeoutMs: ANNOUNCE_TIMEOUT_MS, throttleMs: WITHDRAW_PAUSE_MS })) {
    await setAttribute(session, "maintenance", null).catch(() => {});
    const report = await reportIfAvailable(session);
    if (report !== undefined && !isAnnounced(report)) return true;
  }
  return false;
}

/** The CIB as it will be once the node has requested its shutdown. */
function withShutdown(cib: Element, node: string): Element {
  const since = `${Math.floor(Date.now() / 1000)}`;
  return editNodeState(cib, node, (state) => withTransientAttribute(state, "shutdown", since));
}
