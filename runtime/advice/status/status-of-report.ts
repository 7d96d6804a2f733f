// Derives the cluster status from a node's report.

import { given } from "../../kernel/objects.ts";
import { hasRunningMember } from "../../kernel/quorum/effective.ts";
import { PREVIOUS_RELEASE } from "../../kernel/release.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { type Moment, momentAt } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { sharedAddresses } from "../../model/cib/virtual-ips.ts";
import { DISK_LOW } from "../../model/status/fault-codes.ts";
import { named } from "../../model/status/format.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { Fault } from "../../model/status/readiness-schema.ts";
import type {
  ClusterStatus,
  InFlight,
  NodeStatus,
  PluginsStatus,
  StatusEvent,
  TransitionStatus,
} from "../../model/status/schema.ts";
import type { StatusExtras } from "../../model/status.ts";
import { runToCompletion, type Steps } from "../../model/steps.ts";
import { nodeName } from "../../model/values/wording.ts";
import { localZone } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { isQuotedByText } from "../../protocol/older-texts.ts";
import { sharedPlugs, unfenceableNodes } from "../../services/fence-coverage.ts";
import { failedFences } from "../checks/nodes.ts";
import { quorumRuleProblems } from "../checks/quorum-rules.ts";
import { problem } from "../table.ts";
import { examinedStatus } from "./examined-status.ts";

/** Servers that are powered on together come up within this time of each other. It affects only the status text. */
export const ORDINARY_START_MS = 5 * 60_000;

/** A link counts as lost when it has been silent this much longer than another link to the same peer. */
export const LOST_LINK_MS = 5_000;

/** `events` come from the API method `subscribe`, because the report has none. */
export function statusOfReport(report: StatusReport, events: readonly StatusEvent[] = []): ClusterStatus {
  return runToCompletion(stepsOfReport(report, events));
}

/** Incremental, so that a node can compute it without blocking. */
export function* stepsOfReport(report: StatusReport, events: readonly StatusEvent[] = []): Steps<ClusterStatus> {
  if (report.overview !== undefined) return { ...report.overview, events: [...events] };

  const names = report.nodes.map(({ name }) => name);
  const moment = momentAt(report.epochMs, localZone);
  const extras: StatusExtras = {
    epochMs: report.epochMs,
    zoneMinutes: localZone,
    unfenceable: yield* unfenceableNodes(report.cib, moment, names),
    cluster: report.cluster,
    localNode: report.node.name,
    nodes: report.nodes,
    acceptsLoss: report.acceptsLoss,
    arbiter: arbiterStatus(report),
    events,
    fencingHistory: report.fencingHistory,
    ...given({ changedAt: report.changedAt, reasons: report.reasons }),
    ...(report.transition === undefined ? {} : { transition: transitionOf(report.transition) }),
    inFlight: [...report.operations, ...report.inFlight.filter((call) => call.overdue).map(overdueCall)],
    plugins: pluginsOf(report),
  };
  const ofNode = [
    ...daemonProblems(report),
    ...quorumRuleProblems(report.cib, isPairStuck(report, moment), report.standing?.view.backendVotes),
    ...report.transport.peers.flatMap((peer) => peerProblems(report, peer)),
    ...sharedPlugs(report.cib, moment, names).map((text) => problem("plug-shared", text)),
    ...sharedAddresses(configurationAt(report.cib, moment)).map((text) => problem("address-shared", text)),
    ...pluginProblems(report),
  ];

  const status = yield* examinedStatus(report.cib, report.standing, extras, ofNode);
  // The faults of the readiness assessment are added as texts, unless the status has the same problem already.
  const isReported = ({ code }: Fault) =>
    code === DISK_LOW || status.reportedProblems?.some((found) => found.code === code);
  const faults = report.readiness?.faults.filter((fault) => !isReported(fault)) ?? [];
  return {
    ...status,
    quorum: { ...status.quorum, ...given({ reason: reasonWithoutView(report), waitingFor: awaitedAtStart(report) }) },
    nodes: status.nodes.map((node) => withOlderRelease(node, report)),
    ...given({ advice: report.advice, readiness: report.readiness, plannedWork: report.plannedWork }),
    problems: [...status.problems, ...failedFences(status), ...faults.map(({ text }) => text)],
  };
}

/** The problems that only the reporting node can see. */
export function ownProblems(report: StatusReport): Problem[] {
  const ofPeers = report.transport.peers.flatMap((peer) => peerProblems(report, peer));
  return [...daemonProblems(report), ...ofPeers, ...pluginProblems(report)];
}

/** Why a node that has no view yet lacks quorum. Until its first view, the quorum in its CIB says nothing. */
function reasonWithoutView({ standing, node, transport }: StatusReport): string | undefined {
  if (standing !== undefined) return undefined;

  const older = transport.peers.filter(({ isTooOld }) => isTooOld).map(({ name }) => name);
  if (older.length === 0) return `${node.name} is starting.`;
  return `${node.name} cannot join the cluster, because a release before ${PREVIOUS_RELEASE} runs on ${named(older)}.`;
}

/**
 * Corrects the status of a peer whose release is too old to join. The CIB has only the version that it ran as a member.
 */
function withOlderRelease(node: NodeStatus, { transport }: StatusReport): NodeStatus {
  if (!transport.peers.some(({ name, isTooOld }) => isTooOld && name === node.name)) return node;
  const { version: _, ...known } = node;
  return { ...known, reason: `it runs a release before ${PREVIOUS_RELEASE}` };
}

function pluginsOf({ plugins: { used, fullTrust, dropIns, ...rest } }: StatusReport): PluginsStatus {
  return {
    ...rest,
    used: [...used],
    ...given({ fullTrust: fullTrust && [...fullTrust], dropIns: dropIns && [...dropIns] }),
  };
}

function transitionOf({ moves = [], ...rest }: NonNullable<StatusReport["transition"]>): TransitionStatus {
  return { ...rest, moves: [...moves] };
}

function arbiterStatus({ arbiter, nodes }: StatusReport): StatusExtras["arbiter"] {
  if (arbiter === undefined) return undefined;

  const { votes, reachable, given: last, text } = arbiter;
  const vote = last && { nodes: last.members.map((id) => nodeName(nodes, id)), primaryNumber: last.primaryNumber };
  return { votes, text, ...given({ reachable, given: vote }) };
}

/** Describes a plugin call that hangs. The node's list of operations does not show that: only the plugin host knows. */
function overdueCall(call: StatusReport["inFlight"][number]): InFlight {
  const what = `${call.verb} of ${call.subject} is overdue: the plugin ${call.plugin} hangs`;
  return { what, sinceMs: call.ageMs };
}

type Peer = StatusReport["transport"]["peers"][number];

function silencesOf({ epochMs, node }: StatusReport, { links }: Peer): number[] {
  return links.map((link) => link.silenceMs ?? epochMs - node.startedEpochMs);
}

export function isLinkLost(report: StatusReport, peer: Peer, link: number): boolean {
  const silences = silencesOf(report, peer);
  return (silences[link] ?? 0) - Math.min(...silences) >= LOST_LINK_MS;
}

/**
 * Reports a peer's dropped packets and lost links. While one link works, nothing else shows that another is lost, and
 * losing the last would cause a failover.
 */
function peerProblems(report: StatusReport, peer: Peer): Problem[] {
  const { name, lastDrop, isTooOld, isCopied } = peer;
  const dropCode = isTooOld ? "node-too-old" : isCopied ? "node-copied" : "packets-dropped";
  const { links, downLinks = [] } = report.transport;
  // A local link that is down is reported once, not for each peer.
  const lost = peer.links.filter((_, link) => !downLinks.includes(links[link] ?? "") && isLinkLost(report, peer, link));
  return [
    ...(lastDrop === undefined ? [] : [problem(dropCode, name, lastDrop)]),
    ...lost.map(({ address, silenceMs }) => problem("link-lost", name, address, silenceMs)),
  ];
}

/** The problems of the sandbox and of refused plugins. The plugin of a failing alert is reported with that alert. */
function pluginProblems({ node, plugins, alertProblems = [], failingSinks }: StatusReport): Problem[] {
  const refused = plugins.used
    .filter(({ state }) => state === "refused")
    .filter((use) => !(failingSinks?.includes(use.plugin) ?? isQuotedByText(alertProblems, use.problem)));
  const names = refused.map(({ plugin }) => plugin);
  if (plugins.confinement === "refused") return [problem("sandbox-required", node.name, plugins.held, names)];

  return [
    ...(plugins.confinement === "sandboxed" ? [] : [problem("sandbox-missing", node.name, plugins.held)]),
    ...refused.map((use) => problem("plugin-refused", node.name, use.plugin, use.problem ?? "")),
  ];
}

/**
 * Whether one of two nodes would lack quorum alone. False if fencing is disabled, an arbiter exists or a node is
 * offline: other problems cover those cases.
 */
function isPairStuck({ cib, nodes, standing, quorum, arbiter }: StatusReport, moment: Moment): boolean {
  if (nodes.length !== 2 || standing?.view.members.length !== 2 || quorum.twoNode) return false;

  const hasThirdVote = arbiter !== undefined || standing.view.backendVotes?.device !== undefined;
  return quorum.neededVotes > 1 && !hasThirdVote && propertiesOf(cib, moment).fencingEnabled;
}

function daemonProblems(report: StatusReport): Problem[] {
  const { node, transport, alertProblems, fencingProblems, disabledObservers = [], precedenceProblem } = report;
  return [
    ...(report.standing === undefined ? [problem("not-joined")] : []),
    ...(report.heldSinceMs === undefined ? [] : [problem("clock-jumped")]),
    ...(report.standing?.rivalry === undefined ? [] : [problem("eras-conflict", report.standing.rivalry)]),
    ...(report.stopping ? [problem("node-stopping")] : []),
    ...[...new Set(alertProblems)].map((text) => problem("alert-failing", text)),
    ...[...new Set(fencingProblems)].map((text) => problem("fencing-impaired", text)),
    ...disabledObservers.map(({ name, error }) => problem("observer-disabled", node.name, name, error)),
    ...(precedenceProblem === undefined ? [] : [problem("priority-missing", precedenceProblem, node.name)]),
    ...(transport.downLinks ?? []).map((link) => problem("link-down", node.name, link)),
  ];
}

/**
 * The names of the missing voters, if the node is in the normal wait for its peers after a start. The status then shows
 * them instead of the quorum's reason, whose disaster recovery steps should not appear at every boot. Undefined if the
 * wait is abnormally long, or an operator has begun a recovery.
 */
function awaitedAtStart({ standing, node, nodes, epochMs, fencingHistory }: StatusReport): string[] | undefined {
  if (standing === undefined || standing.primary || hasRunningMember(standing.view)) return undefined;
  if (!standing.advisesRecovery || fencingHistory.length > 0) return undefined;
  if (epochMs - node.startedEpochMs >= ORDINARY_START_MS) return undefined;
  const absent = nodes.filter(
    ({ id, votes }) => votes > 0 && !standing.view.members.some((member) => member.id === id),
  );
  return absent.length === 0 ? undefined : absent.map(({ name }) => name);
}
