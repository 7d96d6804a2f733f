// Predicts the outcome of the loss of each node from one snapshot of the cluster. Does no I/O. See
// docs/internals/forecast.md.
//
// The verdict for a loss is `fails` if the other nodes could not act, a running service would stay down, or the cluster
// is impaired already. It is `unknown` if there is only a doubt: something that the recovery depends on was not
// verified. A service that by design has no other node is "pinned", and does not count.

import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { isConnected } from "../../model/cib/remote-nodes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { configSection } from "../../model/cib/sections.ts";
import { LocalData } from "../../model/records/preflight/local-data.ts";
import { preflightOf } from "../../model/records/preflight.ts";
import { BLOT } from "../../model/secrets.ts";
import { withMembers } from "../../model/status/kinds.ts";
import type { Evidence, Fault } from "../../model/status/readiness-schema.ts";
import type { StatusEvent } from "../../model/status/schema.ts";
import { statusSteps } from "../../model/status.ts";
import type { Steps } from "../../model/steps.ts";
import { localZone } from "../../os/time-zone.ts";
import { type InstanceExplanation, mergedReasons, type Reason, scheduleCluster } from "../../services/scheduler/mod.ts";
import { readCluster } from "../../services/scheduler/read.ts";
import { Comparisons, fileFaults, isEqual, LATE_RENEWAL } from "../standbys/comparisons.ts";
import { evidenceOf, type FailedDrill, failedDrills } from "../standbys/evidence.ts";
import { restartFaults } from "../standbys/restarts.ts";
import {
  isStalledBy,
  type Replicated,
  refusalOf,
  replicaDoubts,
  replicatedServices,
  scoreEdits,
  vetoDoubts,
} from "./candidates.ts";
import { Causes, withoutReplica } from "./causes.ts";
import { isFence, type ServiceChange, serviceChanges } from "./changes.ts";
import { Durations } from "./durations.ts";
import { canAct, playFailover, type Situation, scheduleOptions } from "./failover.ts";
import { type FenceInput, fenceProspect } from "./fencing.ts";
import { withoutIdleHistory } from "./lean-cib.ts";
import { connectedRemotes, fencedRemotes } from "./remote-nodes.ts";
import { readServices, type Service, servicesWithoutPrimary } from "./services.ts";
import { startDoubts, startWarnings, unreadyReason } from "./starts.ts";
import { type LostNode, membersOf, survivorsOf } from "./survivors.ts";
import { chainTo, layOut } from "./timeline.ts";
import {
  type Downtime,
  type Effect,
  type EffectKind,
  type FailureCause,
  isFailure,
  isOutage,
  type NodeLoss,
  overallVerdict,
  type Remark,
  type WhatIfReport,
} from "./types.ts";
import { effectText, estimate, lossSummary, reportSummary, someNames } from "./wording.ts";

const MAX_REASONS = 6;
const ABSENCE: ReadonlySet<string> = new Set(["node-offline", "node-unclean"]);

export interface Snapshot extends Omit<FenceInput, "moment"> {
  /** Oldest first. */
  readonly events: readonly StatusEvent[];
  /** The members may not have finished renewing their preflight checks. See `renewChecks`. */
  readonly isRenewalLate?: boolean;
  /** The faults of the last assessment. */
  readonly knownFaults?: readonly Fault[];
}

/** What the predictions of all losses have in common. */
interface Baseline extends Situation {
  readonly replicated: readonly Replicated[];
  readonly causes: Causes;
  readonly withoutPrimary: readonly string[];
  readonly data: LocalData;
  readonly files: Comparisons;
  readonly evidence: Evidence;
  readonly failedDrills: readonly FailedDrill[];
  /** What the cluster is about to do anyway, by service. */
  readonly pending: ReadonlyMap<string, ServiceChange>;
  /** Unclean nodes whose fence has failed. Every start waits for them. */
  readonly unfenced: readonly string[];
  /** The cluster is starting, stopping or fencing. */
  readonly isBusy: boolean;
}

/** The most severe first. */
const SEVERITY: readonly EffectKind[] = ["down", "unpromoted", "stalled", "promoted", "moved", "restarted", "reduced"];
const CAUSE_PRECEDENCE: readonly FailureCause[] = ["defect", "outage", "planned", "configuration"];
const CHANGING: ReadonlySet<string> = new Set(["start", "stop", "promote", "demote", "migrate_to"]);

const LATE: Remark = { code: "checks-late", text: LATE_RENEWAL };
const BUSY: Remark = {
  code: "busy",
  text: "The cluster is starting, stopping or fencing. Ask again when it is done.",
};

/** Predicts the loss of `only`, or else of each member and remote node. It stops when `hasTime` returns false. */
export function* predict(snapshot: Snapshot, only?: LostNode, hasTime = () => true): Steps<WhatIfReport> {
  const { report } = snapshot;
  const input = { ...snapshot, moment: momentAt(report.epochMs, localZone) };
  const members = membersOf(report);
  const cluster = readCluster(report.cib, scheduleOptions(input));
  const services = readServices(cluster);
  const hasFailed = (name: string): boolean =>
    report.fencingHistory.findLast(({ target, state }) => target === name && state !== "pending")?.state === "failed";
  const unfenced = [...cluster.distrusted.keys()].map(({ name }) => name).filter(hasFailed);
  const { graph } = scheduleCluster(cluster);
  yield;

  const online = [...members, ...connectedRemotes(report.cib)];
  const names = online.map(({ name }) => name);
  const files = new Comparisons(report.cib, input.moment, names, snapshot.isRenewalLate);
  const comparisons = yield* files.all();

  // Only the outcome of the pending transition matters here, not its timing.
  const origin = { beginMs: 0, endMs: 0, isLowerBound: false };
  const planned = layOut(graph, { origin, limit: 1, canRun: () => true, stepOf: () => undefined });
  const durations = new Durations(report, input.moment, snapshot.events);
  const situation = { ...input, leanCib: withoutIdleHistory(report.cib, cluster), cluster, services, durations };
  const replicated = replicatedServices(report.cib, services.values(), members);
  const baseline: Baseline = {
    ...situation,
    unfenced,
    isBusy: graph.synapses.some(
      ({ action }) => isFence(action) || (action.kind === "resource" && CHANGING.has(action.operation)),
    ),
    replicated,
    causes: new Causes(situation, replicated),
    withoutPrimary: servicesWithoutPrimary(services, cluster),
    data: new LocalData(report.cib, input.moment),
    files,
    evidence: yield* evidenceOf(report.cib, input.moment, comparisons),
    failedDrills: failedDrills(report.cib, input.moment),
    pending: new Map(serviceChanges(services, planned).map((change) => [change.service.id, change])),
  };

  const losses: NodeLoss[] = [];
  for (const node of only === undefined ? online : [only]) {
    if (hasTime()) losses.push(yield* predictLoss(baseline, node));
  }

  const byDesign = losses.flatMap(({ effects }) => effects.filter(({ isByDesign }) => isByDesign));
  const pinned = [...new Set(byDesign.map(({ resource }) => resource))];

  return {
    epochMs: report.epochMs,
    verdict: overallVerdict(losses),
    isSurvived: losses.every(({ isSurvived }) => isSurvived),
    summary: reportSummary(losses, pinned),
    losses,
    offlineNodes: [
      ...report.nodes.filter((node) => !members.includes(node)),
      ...fencedRemotes(report.cib).filter(({ name }) => !isConnected(report.cib, name)),
    ].map(({ name }) => name),
    alreadyDown: yield* servicesKnownDown(baseline),
    pinned,
    notes: [...notesOf(baseline), ...(snapshot.isRenewalLate && comparisons.length > 0 ? [LATE] : [])],
    evidence: baseline.evidence,
    missingFiles: fileFaults(comparisons),
    restartFaults: restartFaults(
      report.cib,
      input.moment,
      online.map(({ name }) => name),
    ),
  };
}

/**
 * The services that should run and do not. One that some node has yet to probe is left out: it may be running there.
 */
function* servicesKnownDown({ services, report: { cib, standing, nodes, epochMs } }: Baseline): Steps<string[]> {
  const down = [...services.values()].filter(isDown).map(({ id }) => id);
  if (down.length === 0) return down;

  const { resources } = yield* statusSteps(cib, standing, { nodes, epochMs, zoneMinutes: localZone });
  const unprobed = new Set(resources.flatMap(withMembers).flatMap(({ id, unprobedOn }) => (unprobedOn ? id : [])));
  return down.filter((id) => !unprobed.has(baseId(id)));
}

function isDown({ wanted, running, promoted }: Service): boolean {
  return wanted !== "stopped" && (wanted === "promoted" ? promoted : running).size === 0;
}

/**
 * Simulates one loss (failover.ts), and drops the changes that would happen without it. Then it finds the cause of each
 * outage (causes.ts). The loss is survived if no cause remains, and only then are the doubts collected.
 */
function* predictLoss(baseline: Baseline, node: LostNode): Steps<NodeLoss> {
  const { report, replicated } = baseline;
  const survivors = survivorsOf(baseline, node);
  const fence = fenceProspect(baseline, node, survivors);
  const isAble = canAct(survivors, fence.outlook.code);
  const blockers = isAble ? baseline.unfenced.filter((name) => name !== node.name) : [];
  const blockage = blockers.length === 0 ? undefined : `fencing of ${someNames(blockers)} keeps failing`;
  const canRecover = isAble && blockage === undefined;

  const orphaned = replicated.filter(({ primary }) => primary === node.name);
  const agentEdits = orphaned.flatMap((primary) => scoreEdits(report.cib, primary, survivors.nodes));
  const failover = yield* playFailover(baseline, { node, survivors, fence, canRecover, agentEdits });

  const caused = failover.changes.filter((change) => !isPending(baseline, change));
  const changes = caused
    .filter((change) => !endsDisabled(change))
    .map((change) => withStall(replicated, change))
    .sort((one, other) => SEVERITY.indexOf(one.kind) - SEVERITY.indexOf(other.kind));

  const reasonsOf = ({ service: { id }, kind }: ServiceChange): readonly Remark[] => {
    if (kind === "stalled") return [{ code: "no-standby", text: "too few replicas are left to confirm them" }];
    if (blockage !== undefined) return [{ code: "not-fenced", text: blockage }];
    if (!canRecover) return [paralysis(survivors.outlook.code, node.name)];
    const unready = failover.unready.filter(({ service }) => service === id);
    if (unready.length > 0) return unready.map(unreadyReason);
    const refusal = orphaned.filter(({ service }) => service.id === id).map(refusalOf)[0];
    return refusal === undefined ? outageReasons(failover.explained.get(id) ?? [], node.name) : [refusal];
  };
  const causes = yield* baseline.causes.ofOutages(node, canRecover ? changes.filter(isOutage) : []);
  // The loss of the last fit replica is not blamed on a defect. Whatever has taken the others is reported separately.
  for (const id of withoutReplica(baseline.cluster, changes)) if (causes.has(id)) causes.set(id, "configuration");

  const effects = changes.map((change) => {
    const effect = effectOf(change, node.name, isOutage(change) ? reasonsOf(change) : []);
    const isByDesign = causes.get(effect.resource) === "configuration" && lacksPlace(effect);
    return { ...effect, ...given({ basis: basisOf(baseline, change) }), ...(isByDesign && { isByDesign }) };
  });

  // A busy cluster may be about to promote.
  const withoutPrimary = baseline.isBusy ? [] : baseline.withoutPrimary;
  const isImpaired = !report.standing.quorate || baseline.unfenced.some((name) => name !== node.name);
  const cause = worstCause([
    ...(isImpaired || withoutPrimary.length > 0 ? ["outage" as const] : []),
    ...(isImpaired || canRecover ? [] : [baseline.causes.ofParalysis(node)]),
    ...effects.filter(isFailure).flatMap(({ resource }) => causes.get(resource) ?? []),
  ]);

  // If it is unknown whether quorum remains, the verdict is `unknown`, not `fails`.
  const isQuorumUnknown = survivors.outlook.code === "unknown";
  const isSurvived = cause === undefined || (isQuorumUnknown && !survivors.standing.quorate);
  const outlooks = { quorum: survivors.outlook, fencing: fence.outlook, effects };
  const summary = lossSummary(outlooks, canRecover, blockage, withoutPrimary);
  const ofRecovery = [...survivors.doubts, ...fence.doubts, ...startDoubts(failover)];
  const doubts = isSurvived ? doubtsOf(baseline, node, changes, ofRecovery) : [];
  const isSure = doubts.length === 0 && !isQuorumUnknown;

  return {
    node: node.name,
    verdict: isSurvived ? (isSure ? "survives" : "unknown") : "fails",
    ...(!isSurvived && given({ cause })),
    isSurvived,
    doubts,
    summary: [summary, ...doubts.slice(0, 1).map(({ text }) => text)].join(" "),
    ...outlooks,
    ...given({ downtime: longestDowntime(changes) }),
    warnings: [
      ...fence.warnings,
      ...fence.risks,
      ...(isSurvived ? startWarnings(failover) : []),
      ...dataLossWarnings(orphaned, changes),
      ...caused.filter(endsDisabled).map(disabledWarning),
    ],
  };
}

/**
 * Whether an outage is due to the service having no other node. Hanging writes and a lack of capacity are not, so they
 * count for the verdict even if the configuration alone causes them.
 */
function lacksPlace({ kind, reasons }: Effect): boolean {
  return kind !== "stalled" && !reasons.some(({ code }) => code === "utilization");
}

function worstCause(causes: readonly FailureCause[]): FailureCause | undefined {
  return CAUSE_PRECEDENCE.find((cause) => causes.includes(cause));
}

function doubtsOf(
  baseline: Baseline,
  lost: LostNode,
  changes: readonly ServiceChange[],
  ofRecovery: readonly Remark[],
): Remark[] {
  const recovered = changes.filter((change) => !isOutage(change));
  const doubts = [
    ...(baseline.isBusy ? [BUSY] : []),
    ...dataDoubts(baseline.data, recovered),
    ...recovered.flatMap((change) => targetDoubts(baseline, change)),
    ...ofRecovery,
    ...replicationDoubts(baseline.replicated, recovered, lost.name),
    ...vetoDoubts(baseline.report.cib, recovered),
  ];
  return [...new Map(doubts.map((doubt) => [doubt.text, doubt])).values()];
}

/** Whether the same, or an outage, would happen without the loss. */
function isPending({ pending }: Baseline, change: ServiceChange): boolean {
  const anyway = pending.get(change.service.id);
  if (anyway === undefined) return false;
  const keyOf = ({ kind, from, to }: ServiceChange): string => JSON.stringify([kind, from, to]);
  return anyway.kind === "down" || keyOf(anyway) === keyOf(change);
}

/** Whether the change only ends a disabled service, which maintenance has kept running. Nobody expects its recovery. */
function endsDisabled(change: ServiceChange): boolean {
  return change.service.wanted === "stopped" && isOutage(change);
}

function disabledWarning({ service: { id }, from }: ServiceChange): Remark {
  const text = `${id} is disabled, but still runs on ${someNames(from)}. It would stop there, and stay stopped.`;
  return { code: "disabled-but-running", text };
}

function withStall(replicated: readonly Replicated[], change: ServiceChange): ServiceChange {
  const { interruption: _, ...rest } = change;
  const isStalled = replicated.some((entry) => entry.service === change.service && isStalledBy(entry, change));
  return isStalled ? { ...rest, kind: "stalled" } : change;
}

function replicationDoubts(replicated: readonly Replicated[], changes: readonly ServiceChange[], lost: string) {
  return replicated.flatMap((entry) => {
    const change = changes.find(({ service }) => service === entry.service);
    return change === undefined ? [] : replicaDoubts(entry, change, lost);
  });
}

/**
 * The doubts about services that may lack their data on their new node. That is no outage: the service starts, and
 * something outside the cluster may copy its data.
 */
function dataDoubts(data: LocalData, changes: readonly ServiceChange[]): Remark[] {
  return changes
    .filter(({ kind, service }) => kind === (service.promoted.size > 0 ? "promoted" : "moved"))
    .flatMap(({ service, from, to }) =>
      from.flatMap((source) => to.flatMap((target) => data.risk(service.id, source, target) ?? [])),
    )
    .map(({ code, text }) => ({ code, text }));
}

/**
 * The doubts from missing files and failed drills on the nodes that take over. They are no outage: only a start would
 * tell whether the service needs the file, or fails again.
 */
function targetDoubts(baseline: Baseline, { service, kind, from, to, running }: ServiceChange): Remark[] {
  // The remaining instances of a plain clone take over the work of the lost one.
  const remaining = kind === "reduced" && service.promoted.size === 0 ? running : [];
  const nodes = kind === "restarted" ? from : [...to, ...remaining];
  const drills = baseline.failedDrills.filter(({ primitives }) => primitives.includes(baseId(service.id)));
  return [...fileFaults(baseline.files.of(service.id)), ...drills.map(({ fault }) => fault)]
    .filter(({ node }) => nodes.includes(node))
    .map(({ code, text }) => ({ code, text }));
}

/** The best evidence that the service works on its new nodes. */
function basisOf(baseline: Baseline, change: ServiceChange): Effect["basis"] {
  const { report, moment, files, evidence } = baseline;
  const { service, to } = change;
  if (to.length === 0 || targetDoubts(baseline, change).length > 0) return undefined;

  const proven = evidence.proofs.filter(({ resource }) => resource === baseId(service.id)).map(({ node }) => node);
  if (to.every((node) => proven.includes(node))) return "proven";

  const equal = files.of(service.id).filter(isEqual);
  if (to.every((node) => equal.some(({ standby }) => standby === node))) return "compared";
  return to.every((node) => preflightOf(report.cib, service.id, node, moment).state === "ready")
    ? "checked"
    : undefined;
}

/** The reason for an outage if the other nodes cannot act: they lack quorum, or cannot fence the lost node. */
function paralysis(quorum: NodeLoss["quorum"]["code"], lost: string): Remark {
  if (quorum === "kept") return { code: "not-fenced", text: `${lost} cannot be fenced` };
  return { code: "no-quorum", text: quorum === "last-node" ? "no node is left" : "the other nodes have no quorum" };
}

function effectOf(change: ServiceChange, lost: string, reasons: readonly Remark[]): Effect {
  const { service, kind, from, to, interruption } = change;
  const downtime =
    interruption && estimate(interruption.end.endMs - interruption.sinceMs, interruption.end.isLowerBound);
  return { resource: service.id, kind, from, to, text: effectText(change, lost), reasons, ...given({ downtime }) };
}

function longestDowntime(changes: readonly ServiceChange[]): Downtime | undefined {
  const all = changes.flatMap(({ service, interruption }) =>
    interruption === undefined
      ? []
      : [{ service, ...interruption, durationMs: interruption.end.endMs - interruption.sinceMs }],
  );
  const [longest] = all.toSorted((one, other) => other.durationMs - one.durationMs);
  if (longest === undefined) return undefined;
  // A service without a record may take longest.
  const isLowerBound = all.some(({ end }) => end.isLowerBound);
  return { ...estimate(longest.durationMs, isLowerBound), resource: longest.service.id, steps: chainTo(longest.end) };
}

function dataLossWarnings(orphaned: readonly Replicated[], changes: readonly ServiceChange[]): Remark[] {
  return orphaned
    .filter(
      ({ service, failover }) =>
        failover?.isAsynchronous === true &&
        changes.some((change) => change.service === service && change.kind === "promoted"),
    )
    .map(({ service: { id } }) => ({
      code: "asynchronous",
      isNote: true,
      text: `${id} replicates asynchronously, so its last writes can be lost.`,
    }));
}

function notesOf({ report, board, isBusy, cluster }: Baseline): Remark[] {
  const notes: Remark[] = isBusy ? [BUSY] : [];
  if (board === undefined && cluster.canFence)
    notes.push({
      code: "devices-unread",
      text: "The fence devices were not read, so only their configuration counts.",
    });
  // BLOT replaces a value that is redacted for this user.
  const hidden = new Set(
    cluster.nodes.flatMap(({ attributes }) =>
      [...attributes].filter(([, value]) => value === BLOT).map(([name]) => name),
    ),
  );
  const used = attributesUsedIn(configSection(report.cib, "constraints")).filter((name) => hidden.has(name));
  if (used.length > 0) {
    const text = `Constraints use node attributes that are redacted for you: ${someNames([...new Set(used)])}. The placement may differ.`;
    notes.push({ code: "redacted-attribute", text });
  }
  return notes;
}

function attributesUsedIn(part: Element | undefined): string[] {
  if (part === undefined) return [];
  const named = ["attribute", "score-attribute", "node-attribute"].flatMap((name) => part.attributes[name] ?? []);
  return [...named, ...part.children.flatMap(attributesUsedIn)];
}

/**
 * Selects from the scheduler's explanation why a service does not come back.
 * `instances`: those of one service. The loss itself is no news, so it is left out.
 */
function outageReasons(instances: readonly InstanceExplanation[], lost: string): Remark[] {
  const relevant = (reasons: readonly Reason[]): Reason[] =>
    mergedReasons(reasons.filter(({ code, node }) => node !== lost || !ABSENCE.has(code)));
  const sentence = ({ text, because = [] }: Reason): string => {
    const causes = relevant(because).map(sentence);
    return causes.length === 0 ? text : `${text}: ${someNames(causes)}`;
  };
  const placed = instances.filter(({ node }) => node !== undefined);
  const all = (placed.length > 0 ? placed : instances).flatMap(obstacles);
  const remarks = new Map(relevant(all).map((reason) => [sentence(reason), reason.code]));
  const list = [...remarks].map(([text, code]) => ({ code, text }));
  if (list.length === 0) return [{ code: "no-node", text: "no other node may run it" }];
  if (list.length <= MAX_REASONS) return list;
  return [...list.slice(0, MAX_REASONS - 1), { code: "more", text: `${list.length - MAX_REASONS + 1} more reasons` }];
}

/** The scheduler's reasons why one instance is not started or promoted. */
function obstacles({ role, because, actions }: InstanceExplanation): readonly Reason[] {
  const blocked = actions.filter(({ state }) => state === "blocked");
  const awaited = blocked.find(({ operation }) => operation === "start" || operation === "promote") ?? blocked[0];
  if (awaited !== undefined) return awaited.because;
  const ofPromotion = because.filter(({ code }) => code.includes("promot") && code !== "promotion-score");
  return role === "Unpromoted" && ofPromotion.length > 0 ? ofPromotion : because;
}
