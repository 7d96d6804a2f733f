// The readiness assessment: the prediction for the loss of every node (predict.ts) in a compact form, and the faults
// that endanger a failover.
//
// A fault is a defect that somebody should repair. It changes the exit codes of `status --check` and `doctor`. A loss
// that the configuration does not mean to survive is no fault, as with a single node, a service that is allowed on one
// node only, or two nodes without a quorum rule. Neither is a loss that is fatal only during planned work (causes.ts).

import { given, groupBy } from "../../kernel/objects.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { commandLine } from "../../model/command-line.ts";
import { fenceSeries, isLoop, loopText } from "../../model/records/fence-loops.ts";
import { lifetimesIn } from "../../model/records/lifetimes.ts";
import { patchFailure } from "../../model/records/patch-turn.ts";
import { LocalData } from "../../model/records/preflight/local-data.ts";
import { straysIn } from "../../model/records/preflight/strays.ts";
import { preflightOf, primitivesById } from "../../model/records/preflight.ts";
import { DISK_LOW_ATTRIBUTE } from "../../model/status/disk.ts";
import { DISK_LOW, FAILOVER_FAILS } from "../../model/status/fault-codes.ts";
import {
  type Fault,
  MAX_FAULTS,
  MAX_LOSSES,
  MAX_READINESS_CHARACTERS,
  type Readiness,
} from "../../model/status/readiness-schema.ts";
import type { Steps } from "../../model/steps.ts";
import { localZone } from "../../os/time-zone.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";
import { problemParagraph } from "../problem.ts";
import { editedFileFaults } from "../standbys/edited-files.ts";
import { failedDrills } from "../standbys/evidence.ts";
import { problem } from "../table.ts";
import { unexaminedFaults } from "./assessment/unexamined.ts";
import { vetoFaults } from "./candidates.ts";
import { clockFaults } from "./clocks.ts";
import { outageCaveats } from "./fence-risks.ts";
import { predict, type Snapshot } from "./predict.ts";
import { lossText } from "./readiness.ts";
import { connectedRemotes } from "./remote-nodes.ts";
import { UNCHECKED } from "./starts.ts";
import { membersOf } from "./survivors.ts";
import { isBusy, isFailure, type NodeLoss, overallVerdict, type WhatIfReport } from "./types.ts";
import { reportSummary, someNames } from "./wording.ts";

/** Maps the code of a reason for an outage to the code of its fault. */
const OUTAGE_FAULTS: ReadonlyMap<string, string> = new Map([
  ["utilization", "capacity"],
  ["out-of-sync", "replication"],
  ["followers-absent", "replication"],
  ["no-candidate", "replication"],
]);
const DEVICE_WARNINGS: ReadonlySet<string> = new Set(["level-failing", "device-partly-failing"]);

/** Assesses the loss of each node. Once `hasTime` returns false, the remaining losses get the verdict `unknown`. */
export function* assess(snapshot: Snapshot, hasTime?: () => boolean): Steps<Readiness> {
  const predicted = yield* predict(snapshot, undefined, hasTime);
  const byNode = new Map(predicted.losses.map((loss) => [loss.node, loss]));
  const losses = [...membersOf(snapshot.report), ...connectedRemotes(snapshot.report.cib)].map(({ name }) => {
    const loss = byNode.get(name);
    const text = loss?.summary ?? 'The cluster is too large to plan every loss. "systole what-if NODE" plans one.';
    return { node: name, verdict: loss?.verdict ?? "unknown", text };
  });

  const found = yield* faultsOf(snapshot, predicted);
  const faults = [...found, ...unexaminedFaults(snapshot, predicted, found)];
  const down = isBusy(predicted) ? [] : predicted.alreadyDown;
  const alreadyDown = down.length === 0 ? [] : [`Down already, and not counted: ${someNames(down)}.`];
  const isPartlyChecked = predicted.losses.some(({ warnings }) => warnings.some(({ code }) => code === UNCHECKED));
  const caveat = isPartlyChecked ? ["Some starts cannot be checked in advance."] : [];
  const uncovered = outageCaveats(predicted.losses.flatMap(({ warnings }) => warnings));
  return {
    verdict: overallVerdict(losses),
    text: [reportSummary(losses, predicted.pinned), ...uncovered, ...alreadyDown, ...caveat].join(" "),
    isCurrent: true,
    losses: losses.slice(0, MAX_LOSSES),
    faults: faults.slice(0, MAX_FAULTS),
    evidence: predicted.evidence,
  };
}

/**
 * All faults that the snapshot and the prediction show. A fatal loss gets the general fault `failover-fails` only if a
 * defect is its cause, and no specific fault names that defect.
 */
export function* faultsOf(snapshot: Snapshot, predicted: WhatIfReport): Steps<Fault[]> {
  const ofQuorum = quorumFaults(snapshot);
  const faults = [
    ...ofQuorum,
    ...patchFaults(snapshot),
    ...maintenanceFaults(snapshot),
    ...fenceLoopFaults(snapshot),
    ...diskFaults(snapshot),
    ...predicted.losses.flatMap(deviceFaults),
    ...vetoFaults(snapshot.report.cib),
    ...(yield* preflightFaults(snapshot)),
    ...(predicted.restartFaults ?? []),
    ...(isBusy(predicted) ? [] : predicted.losses.flatMap(outageFaults)),
    ...(snapshot.observations ?? []).flatMap((observation) =>
      clockFaults(observation.node, observation.clockAheadMs, snapshot.report.node.name),
    ),
    ...(yield* dataFaults(snapshot)),
    ...(predicted.missingFiles ?? []),
    ...failedDrills(snapshot.report.cib, momentAt(predicted.epochMs, localZone)).map(({ fault }) => fault),
    ...failoverFaults(predicted.losses.filter((loss) => loss.cause === "defect" && !isExplained(loss, ofQuorum))),
  ];
  return [...new Map(faults.map((fault) => [fault.text, fault])).values()];
}

function quorumFaults({ report, observations = [] }: Snapshot): Fault[] {
  const faults: Fault[] = [];
  if (report.standing.view.backendVotes?.device === 0) {
    const text = "The quorum device of Corosync gives no vote. Check corosync-qdevice on each node, and its server.";
    faults.push({ code: "quorum-device", text, command: "corosync-quorumtool -s" });
  }

  const cutOff = observations.filter(({ reachesArbiter }) => reachesArbiter === false).map(({ node }) => node);
  if (cutOff.length > 0) {
    const text = `The arbiter cannot be reached from ${someNames(cutOff)}, so it cannot decide a tie. Check its server, and the network.`;
    faults.push({ code: "arbiter", text, command: commandLine("quorum") });
  }
  return faults;
}

function patchFaults({ report }: Snapshot): Fault[] {
  const text = patchFailure(report.cib, report.epochMs);
  return text === undefined ? [] : [{ code: "patch-halted", text, command: commandLine("patch", "--status") }];
}

function maintenanceFaults({ report }: Snapshot): Fault[] {
  return lifetimesIn(report.cib).flatMap(({ node, until, objection }) => {
    if (objection === undefined) return [];

    const text = `The maintenance of ${node ?? "the cluster"} was to end at ${until}, but stays on. At that time, ${objection}`;
    const command = commandLine("maintenance", "off", ...(node === undefined ? [] : ["--node", node]), "--plan");
    return { code: "maintenance-overdue", text, command, ...given({ node }) };
  });
}

function fenceLoopFaults({ report }: Snapshot): Fault[] {
  return fenceSeries(report.cib)
    .filter(isLoop)
    .map(({ resource, node }) => {
      const text = `${resource} ${loopText(node)}. Repair it there first.`;
      return { code: "fence-loop", node, text, command: commandLine("resource", "cleanup", resource, "--node", node) };
    });
}

/**
 * Reports nearly full state disks. A node that cannot write its store leaves the cluster at the next change of the CIB,
 * and a failover is such a change.
 */
function diskFaults({ report }: Snapshot): Fault[] {
  return membersOf(report).flatMap(({ id, name: node }) => {
    const freeBelowMiB = Number(transientAttribute(report.cib, `${id}`, DISK_LOW_ATTRIBUTE));
    if (!(freeBelowMiB > 0)) return [];
    return [{ code: DISK_LOW, node, text: problemParagraph(problem(DISK_LOW, node, freeBelowMiB)), command: "df -h" }];
  });
}

function deviceFaults({ node, fencing, warnings }: NodeLoss): Fault[] {
  const remarks =
    fencing.code === "device-failing" ? [fencing] : warnings.filter(({ code }) => DEVICE_WARNINGS.has(code));
  return remarks.map(({ text }) => ({ code: "fence-device", node, text, command: commandLine("fencing") }));
}

/**
 * One fault for each node and reason of a failed preflight check, whether or not a single loss would move the resource
 * there.
 */
function* preflightFaults({ report }: Snapshot): Steps<Fault[]> {
  const moment = momentAt(report.epochMs, localZone);
  const ids = [...primitivesById(configurationAt(report.cib, moment)).keys()];
  const faults: Fault[] = [];
  for (const { name: node } of [...membersOf(report), ...remoteNodes(report.cib).values()]) {
    // A stray copy of the resource is reported separately, and is usually what its preflight check objects to.
    const strays = straysIn(findNodeState(report.cib, node)).map(({ instance }) => baseId(instance));
    const unready = ids.flatMap((id) => {
      const result = preflightOf(report.cib, id, node, moment);
      return result.state === "not-ready" && !strays.includes(id) ? [{ id, reason: result.reason }] : [];
    });
    for (const [reason, group] of groupBy(unready, (entry) => entry.reason)) {
      const text = `${someNames(group.map(({ id }) => id))} would fail to start on ${node}: ${reason}`;
      faults.push({ code: "preflight", node, text, command: commandLine("what-if") });
    }
    faults.push(...editedFileFaults(report.cib, node, moment));
    yield;
  }
  return faults;
}

/**
 * One fault for each running service that would lack its data elsewhere, whether or not a single loss would move it.
 */
function* dataFaults({ report }: Snapshot): Steps<Fault[]> {
  const nodes = [...membersOf(report), ...connectedRemotes(report.cib)].map(({ name }) => name);
  const faults = yield* new LocalData(report.cib, momentAt(report.epochMs, localZone)).faults(nodes, MAX_FAULTS);
  return faults.map(({ command, ...fault }) => ({
    ...fault,
    command: command !== undefined && command.length <= MAX_READINESS_CHARACTERS ? command : commandLine("what-if"),
  }));
}

/** Whether another fault names a defect that makes the loss fatal. */
function isExplained({ quorum, fencing, effects }: NodeLoss, ofQuorum: readonly Fault[]): boolean {
  if (fencing.code === "device-failing" || (quorum.code !== "kept" && ofQuorum.length > 0)) return true;

  const reasons = effects.filter(isFailure).flatMap(({ reasons }) => reasons);
  return reasons.some(({ code }) => code === "preflight" || code === "local-data" || OUTAGE_FAULTS.has(code));
}

/** Losses with the same outcome share a fault, which is about the first of them. */
function failoverFaults(losses: readonly NodeLoss[]): Fault[] {
  return [...groupBy(losses, ({ summary }) => summary)].map(([summary, group]) => {
    const nodes = group.map(({ node }) => node);
    const [node = ""] = nodes;
    return { code: FAILOVER_FAILS, node, text: lossText(nodes, summary), command: commandLine("what-if", node) };
  });
}

/** The faults for a lack of capacity or of fit replicas after one loss, unless planned work is the cause. */
function outageFaults({ node, effects, cause }: NodeLoss): Fault[] {
  if (cause === "planned") return [];

  const causes = effects.filter(isFailure).flatMap(({ resource, reasons }) =>
    reasons.flatMap(({ code, text }) => {
      const fault = OUTAGE_FAULTS.get(code);
      return fault === undefined ? [] : [{ fault, resource, text }];
    }),
  );
  return [...groupBy(causes, ({ fault }) => fault)].map(([code, group]) => {
    const names = someNames([...new Set(group.map(({ resource }) => resource))]);
    const text = `If ${node} is lost, ${names} cannot fail over: ${group[0]?.text}.`;
    return { code, node, text, command: commandLine("what-if", node) };
  });
}
