// The reasons why Systole must not leave the maintenance of a migration: it would touch a service, or could not fail
// over.

import { setTimeout as sleep } from "node:timers/promises";
import type { NodeLoss } from "../../../advice/forecast/types.ts";
import { scheduleChanged, scheduleNow, settledCib } from "../../../client/change/plan.ts";
import { whatIfAssuming } from "../../../client/diagnostics/what-if.ts";
import { readStatus } from "../../../client/read-status.ts";
import { applyEdits } from "../../../kernel/cib/edits.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { maintenanceEdits } from "../../../model/edits/cluster.ts";
import { resourcePlaces } from "../../../model/edits/plan.ts";
import { orThrow, refused } from "../../../os/errors.ts";
import { isIdle, type LocalNode } from "./systole.ts";
import { until } from "./units.ts";

/**
 * The failover is judged several times, because the watchdog is armed, and the arbiter asked, only a moment after the
 * configuration arrives.
 */
const ATTEMPTS = 4;
const PAUSE_MS = 3_000;

/**
 * The reasons for an outage that count as obstacles. Other reasons follow from the configuration, and Pacemaker had the
 * same constraints.
 */
const FAULTS: ReadonlySet<string> = new Set(["not-fenced", "no-quorum", "preflight"]);
const UNVERIFIED: ReadonlySet<string> = new Set(["device-unread", "arbiter-unasked"]);

export async function systoleObstacles(node: LocalNode, lost: readonly string[]): Promise<string[]> {
  const { cib, failure } = await until("Systole has not probed the services on all nodes", async () => {
    const status = await node.use(readStatus);
    const now = await node.cib();
    if (isIdle(status, lost) && !hasProbes(now)) return { cib: now, failure: undefined };

    // The probes wait for an unfencing, which is retried for ever.
    const failure = status.fencingHistory.slice(-1).find(({ state }) => state === "failed");
    return failure !== undefined && { cib: now, failure };
  });
  if (failure !== undefined) return [`"${failure.action}" has failed for ${failure.target}: ${failure.text ?? ""}`];

  const touched = touchedServices(cib, withoutMaintenance(cib));

  for (let attempt = 1; ; attempt += 1) {
    const { losses } = await node.use((session) =>
      whatIfAssuming(session, (now) => settledCib(withoutMaintenance(now))),
    );
    const faults = losses.flatMap(faultsOf);
    if (faults.length === 0 || attempt === ATTEMPTS) return [...touched, ...new Set(faults)];
    await sleep(PAUSE_MS);
  }
}

function hasProbes(cib: Element): boolean {
  return scheduleNow(cib).graph.synapses.some(
    ({ action }) => action.kind === "resource" && action.operation === "monitor",
  );
}

function withoutMaintenance(cib: Element): Element {
  const edited = applyEdits(cib, orThrow(maintenanceEdits(cib, false)).edits);
  if (!edited.ok) throw refused(edited.code, edited.reason);
  return edited.cib;
}

/** The planned actions that affect a service. Those of fence devices do not count, because a device has no process. */
export function touchedServices(before: Element, after: Element): string[] {
  const places = resourcePlaces(before);
  const isDevice = (id: string) => places.get(baseId(id))?.isFenceDevice === true;
  return scheduleChanged(before, after)
    .summary.filter(({ subject, blocked }) => blocked !== true && !isDevice(subject))
    .map(({ verb, subject, detail, reason = "" }) =>
      `Planned: ${verb} ${subject} ${detail} ${reason}`.replace(/\s+/g, " ").trim(),
    );
}

function faultsOf({ node, quorum, fencing, effects, doubts }: NodeLoss): string[] {
  const withoutNode = (text: string) => `Without ${node}: ${text}`;
  if (quorum.code === "last-node") return [];
  if (quorum.code !== "kept") return [withoutNode(quorum.text)];
  if (fencing.code !== "ready" && fencing.code !== "disabled") return [fencing.text];

  const outages = effects.flatMap(({ resource, reasons }) =>
    reasons.filter(({ code }) => FAULTS.has(code)).map(({ text }) => `${resource} stays down, because ${text}.`),
  );
  return [...outages.map(withoutNode), ...doubts.filter(({ code }) => UNVERIFIED.has(code)).map(({ text }) => text)];
}
