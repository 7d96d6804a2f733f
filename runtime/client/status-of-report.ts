// Derives the cluster status from a node's report.

import { given } from "../kernel/objects.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import { momentAt } from "../model/cib/moment.ts";
import { sharedAddresses } from "../model/cib/virtual-ips.ts";
import { failedFences } from "../model/status/risks.ts";
import type { ClusterStatus, InFlight, PluginsStatus, StatusEvent, TransitionStatus } from "../model/status/schema.ts";
import { type StatusExtras, statusSteps } from "../model/status.ts";
import { runToCompletion, type Steps } from "../model/steps.ts";
import { localZone } from "../os/time-zone.ts";
import type { StatusReport } from "../protocol/control/schema.ts";
import { sharedPlugs, unfenceableNodes } from "../services/fence-coverage.ts";
import { awaitedAtStart } from "./start-wait.ts";

/** A link counts as lost when it has been silent this much longer than another link to the same peer. */
export const LOST_LINK_MS = 5_000;

/** The report has no events: they come from `subscribe`. */
export function statusOfReport(report: StatusReport, events: readonly StatusEvent[] = []): ClusterStatus {
  return runToCompletion(stepsOfReport(report, events));
}

/** Incremental, so that a node can compute it without blocking. */
export function* stepsOfReport(report: StatusReport, events: readonly StatusEvent[] = []): Steps<ClusterStatus> {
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
    ...arbiterOf(report),
    events,
    fencingHistory: report.fencingHistory,
    ...given({ changedAt: report.changedAt }),
    ...(report.transition === undefined ? {} : { transition: transitionOf(report.transition) }),
    inFlight: [...report.operations, ...report.inFlight.filter((call) => call.overdue).map(overdueCall)],
    plugins: pluginsOf(report),
    problems: [
      ...problemsOf(report),
      ...sharedPlugs(report.cib, moment, names),
      ...sharedAddresses(configurationAt(report.cib, moment)),
      ...pluginProblems(report),
    ],
  };

  const status = yield* statusSteps(report.cib, report.standing, extras);
  return {
    ...status,
    quorum: { ...status.quorum, ...given({ waitingFor: awaitedAtStart(report) }) },
    ...given({ advice: report.advice, readiness: report.readiness }),
    problems: [
      ...status.problems,
      ...failedFences(status),
      ...(report.readiness?.faults ?? []).map(({ text }) => text),
    ],
  };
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

function arbiterOf({ arbiter, nodes }: StatusReport): Pick<StatusExtras, "arbiter"> {
  if (arbiter === undefined) return {};
  const { votes, reachable, given: last, text } = arbiter;
  const nameOf = (id: number): string => nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
  return {
    arbiter: {
      votes,
      text,
      ...given({
        reachable,
        given: last && { nodes: last.members.map(nameOf), primaryNumber: last.primaryNumber },
      }),
    },
  };
}

/** The services report pending operations; only the plugin host knows of a call that hangs. */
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

/** While one link works, nothing else shows that another is lost. Losing the second would cause a failover. */
function lostLinks(report: StatusReport, peer: Peer): string[] {
  return peer.links.flatMap((link, index) => {
    // A local link that is down is reported once, not for each peer.
    if (report.transport.downLinks?.includes(report.transport.links[index] ?? "")) return [];
    if (!isLinkLost(report, peer, index)) return [];
    const since = link.silenceMs === undefined ? "yet" : `for ${Math.round(link.silenceMs / 1_000)} s`;
    return [
      `No packets from ${peer.name} at ${link.address} ${since}, so redundancy is reduced. Check the cable, interface and firewall of that network.`,
    ];
  });
}

/** Reported for as long as they last, except those that an alert problem already mentions. */
function pluginProblems({ node, plugins, alertProblems = [] }: StatusReport): string[] {
  const isReported = (problem = ""): boolean => problem !== "" && alertProblems.some((one) => one.includes(problem));
  const refused = plugins.used.filter(({ state, problem }) => state === "refused" && !isReported(problem));
  const names = refused.map(({ plugin }) => plugin).join(", ");
  if (plugins.confinement === "refused") {
    const without = refused.length === 0 ? "" : ` ${names} cannot be used here.`;
    return [
      `${node.name} starts no plugin: ${plugins.held}.${without} Install Systole with its optional package deno, or remove requireSandbox from the node's configuration.`,
    ];
  }
  const problems = refused.map(({ plugin, problem }) => `${plugin} cannot be used on ${node.name}: ${problem ?? ""}`);
  if (plugins.confinement === "sandboxed") return problems;
  const open = `Plugins are not sandboxed on ${node.name}: there is no Deno for this platform. They run in ${plugins.held} with all rights of the node. Install Systole with its optional package deno, or set "sandbox": { "requireSandbox": true } to run none.`;
  return [open, ...problems];
}

function problemsOf(report: StatusReport): string[] {
  const problems: string[] = [];
  if (report.standing === undefined) problems.push("This node has not joined the cluster yet.");
  if (report.heldSinceMs !== undefined) {
    problems.push(
      "This node's clock has jumped (it was suspended or stopped), so it does nothing until the others confirm it.",
    );
  }
  if (report.stopping) problems.push("This node is stopping.");
  problems.push(...(report.alertProblems ?? []), ...(report.fencingProblems ?? []));
  for (const { name, error } of report.disabledObservers ?? []) {
    problems.push(
      `The observer "${name}" is disabled on ${report.node.name} after an internal error: ${error}. It restarts by itself, and failover is not affected. Report this bug, with the file from "systole report".`,
    );
  }
  if (report.precedenceProblem !== undefined) problems.push(report.precedenceProblem);
  for (const link of report.transport.downLinks ?? []) {
    problems.push(
      `The link ${link} is down: ${report.node.name} cannot listen there, perhaps because it lacks that address. It is used as soon as it works. "ip address" shows the addresses.`,
    );
  }
  for (const peer of report.transport.peers) {
    if (peer.lastDrop !== undefined) problems.push(`From ${peer.name}: ${peer.lastDrop}`);
    problems.push(...lostLinks(report, peer));
  }
  return problems;
}
