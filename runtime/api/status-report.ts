// Builds this node's raw status, without redaction. `standing` is the node's membership view and quorum. It is
// `primary` if the view may commit changes and start resources.

import type { QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { effectiveQuorum } from "../kernel/quorum/effective.ts";
import { isSameRules, quorumRequestOf } from "../model/records/quorum.ts";
import { leftBehind } from "../model/status/left-behind.ts";
import type { NodeConfig } from "../node/config/config.ts";
import { detectionAdvice } from "../node/network/silence-history.ts";
import type { NetworkLink } from "../node/network/worker-link.ts";
import type { PeerReport, TransportReport } from "../node/network/worker-protocol.ts";
import type { NodeHost } from "../node/node-host.ts";
import type { Observers } from "../node/observers.ts";
import { lastChanges } from "../node/store/history.ts";
import { epochMs, nowMs, runClock } from "../os/clock.ts";
import { grantedPriority } from "../os/scheduling-priority.ts";
import { localZone } from "../os/time-zone.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import type { StatusReport } from "../protocol/control/schema.ts";
import type { ArbiterStatus } from "../services/arbiter/monitor.ts";
import { quorumUnder, recountVotes } from "../services/validation.ts";

export interface StatusDeps {
  readonly host: NodeHost;
  readonly observers: Observers;
  readonly plugins: PluginHost;
  readonly network: NetworkLink;
  readonly config: NodeConfig;
  readonly identity: StatusReport["node"];
}

export function statusOf(deps: StatusDeps, report: TransportReport): StatusReport {
  const { host, plugins, config, identity } = deps;
  const { standing, machine, heldSinceMs } = host;
  const { disabled: disabledObservers } = deps.observers;
  const atMs = nowMs();
  const runMs = runClock.nowMs();
  const silences = report.peers.map((peer) => peer.longestSilenceMs);
  // A backend with its own membership, such as corosync, has its own timeouts. `takesPeers` is false for such a
  // backend.
  const advice = deps.network.takesPeers ? detectionAdvice(silences, config.detectionTimeoutMs) : undefined;
  const links = config.self.links.map(({ address, port }) => `${address} port ${port}`);
  const downLinks = links.filter((_, link) => report.downLinks?.includes(link));
  const precedenceProblem = config.warnWithoutPriority ? grantedPriority()?.problem : undefined;
  const rules = effectiveQuorum(quorumUnder(host.cib, config.quorum), standing?.view);
  const { quorumVotes, twoNode, waitForAll, tieBreaker } = rules;

  return {
    cluster: config.cluster,
    node: identity,
    epochMs: epochMs(),
    nodes: config.nodes.map(({ id, name, votes }) => ({ id, name, votes })),
    ...given({ standing: standing && withDroppedPeers(shownStanding(standing, deps), report.peers) }),
    quorum: { neededVotes: quorumVotes, twoNode, waitForAll, autoTieBreaker: tieBreaker !== undefined },
    ...(deps.network.takesPeers ? { detectionTimeoutMs: config.detectionTimeoutMs } : {}),
    cib: host.cib,
    ...lastChanges(
      host,
      leftBehind(host.cib, epochMs(), localZone).flatMap(({ element }) => element ?? []),
    ),
    transport: {
      name: config.transport.name,
      links,
      ...(downLinks.length === 0 ? {} : { downLinks }),
      peers: report.peers.map(({ number, links, lastDrop, longestSilenceMs: _, ...peer }) => ({
        id: number,
        ...peer,
        links: links.map(({ address, silenceMs }) => ({ address, ...given({ silenceMs }) })),
        ...given({ lastDrop }),
      })),
    },
    inFlight: plugins.inFlight(),
    plugins: plugins.status(),
    operations: machine.inFlight.map(({ what, sinceMs }) => ({ what, sinceMs: Math.max(0, runMs - sinceMs) })),
    ...given({ transition: machine.transition, plannedWork: machine.plannedWork(epochMs()) }),
    fencingHistory: machine.fencingHistory,
    acceptsLoss: rules.acceptLoss,
    alertProblems: machine.alertProblems,
    failingSinks: machine.failingSinks,
    ...(disabledObservers.length === 0 ? {} : { disabledObservers }),
    fencingProblems: host.fencingProblems,
    distrustedDevices: machine.distrustedDevices,
    ...given({ arbiter: machine.arbiter && withoutProgress(machine.arbiter), precedenceProblem, advice }),
    ...(heldSinceMs === undefined ? {} : { heldSinceMs: Math.max(0, atMs - heldSinceMs) }),
    longestLagMs: Math.max(0, host.longestLagMs),
    stateDirectory: config.stateDirectory,
    stopping: host.stopping,
  };
}

/**
 * The quorum state as the status shows it. If this node's file has other quorum settings than the cluster, the reason
 * tells the operator why that has not brought quorum.
 */
function shownStanding(standing: QuorumState, { host, config }: StatusDeps): QuorumState {
  const wanted = quorumRequestOf(host.cib)?.wanted ?? config.quorum;
  if (standing.primary || isSameRules(config.quorum, wanted)) return recountVotes(standing, host.cib, config.quorum);

  const note = `This node's file has other quorum settings than the cluster, which changes them only with a majority.`;
  return { ...standing, reason: `${standing.reason} ${note}` };
}

function withoutProgress({ isChecking: _isChecking, checkedMs: _checkedMs, ...status }: ArbiterStatus): ArbiterStatus {
  return status;
}

/**
 * Replaces the reason if a peer has recently sent only datagrams with another key, as after this node's removal and a
 * key change. The usual advice, to continue without that peer, would be wrong then.
 */
function withDroppedPeers(quorumState: QuorumState, peers: readonly PeerReport[]): QuorumState {
  const peersWithOtherKey = peers.filter(
    ({ received, dropped, lastDrop }) => received === 0 && "wrong-key" in dropped && lastDrop,
  );
  if (quorumState.primary || peersWithOtherKey.length === 0) return quorumState;
  const what = `${peersWithOtherKey.map(({ name }) => name).join(", ")} ${peersWithOtherKey.length === 1 ? "runs" : "run"} with another cluster key`;
  const how = `If "systole member list" there does not show this node, it was removed from the cluster: stop it`;
  return { ...quorumState, reason: `No quorum, so nothing is started here: ${what}. ${how}.` };
}
