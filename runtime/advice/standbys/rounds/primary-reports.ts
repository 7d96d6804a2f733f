// Renews the reports and vetoes of this node's promoted instances. In its report, an agent names the replicas that
// could succeed the primary. That is as old as the last monitor, and a prediction needs it now. A veto is the agent's
// refusal of a switchover (standing-vetoes.ts).

import { setTimeout as sleep } from "node:timers/promises";
import { nodeState } from "../../../model/cib/status-section.ts";
import { presencesIn, targetsOn } from "../../../model/records/preflight/targets.ts";
import { reportAttribute, VETOES_ATTRIBUTE } from "../../../model/records/resource-report.ts";
import type { AgentLink } from "../../../node/agent-link.ts";
import type { ObserverScope } from "../../../node/observers.ts";
import { resultWithin } from "../../../os/deadline.ts";
import { transientAttribute } from "../../../services/attributes/edits.ts";
import { monitoredRole } from "../../history/witness/sightings.ts";
import type { StandingVetoes, VetoDeps } from "./standing-vetoes.ts";

/** Enough for a monitor that is running, and for the next. Well within the timeout of the health check. */
const REFRESH_TIMEOUT_MS = 8_000;
const POLL_INTERVAL_MS = 20;

export type PrimaryReportDeps = VetoDeps & { readonly host: { readonly agents: Pick<AgentLink, "recheck"> } };

/**
 * Returns a function that has each primary monitored again. It resolves when their reports are in the CIB, or at a
 * timeout.
 */
export function watchPrimaryReports(scope: ObserverScope, deps: PrimaryReportDeps): () => Promise<void> {
  const { nowMs } = scope.timers;
  /** When the last monitor began that found each resource promoted. */
  const monitoredMs = new Map<string, number>();
  let vetoes: StandingVetoes | undefined;
  scope.onClose(() => vetoes?.publish([]));
  scope.listen({
    changed: () => vetoes?.changed(),
    async monitored({ id }, outcome, tookMs) {
      if (monitoredRole(outcome) !== "promoted") return;
      monitoredMs.set(id, nowMs() - tookMs);

      const { StandingVetoes } = await import("./standing-vetoes.ts");
      vetoes ??= new StandingVetoes(deps, nowMs, scope.signal);
      await vetoes.askDue();
    },
  });

  return async () => {
    const resources = reportingPrimaries(deps);
    const sinceMs = nowMs();
    for (const id of resources) deps.host.agents.recheck(id, 0);

    const isRenewed = (id: string): boolean =>
      (monitoredMs.get(id) ?? -Infinity) >= sinceMs && deps.host.pendingAttribute(reportAttribute(id)) === undefined;
    const remainingMs = () => Math.max(0, sinceMs + REFRESH_TIMEOUT_MS - nowMs());
    const until = async (isDone: () => boolean): Promise<void> => {
      while (!isDone() && remainingMs() > 0) await sleep(POLL_INTERVAL_MS, undefined, { signal: scope.signal });
    };
    await until(() => resources.every(isRenewed));

    if (vetoes !== undefined) await resultWithin(remainingMs(), vetoes.askAll());
    await until(() => deps.host.pendingAttribute(VETOES_ATTRIBUTE) === undefined);
  };
}

/**
 * The promoted instances on this node that publish a report. Those in maintenance are left out: no monitor runs there.
 */
function reportingPrimaries({ self, host: { cib }, moment }: PrimaryReportDeps): string[] {
  const reporting = [...presencesIn(nodeState(cib, `${self.id}`))]
    .filter(([id, presence]) => presence === "promoted" && transientAttribute(cib, `${self.id}`, reportAttribute(id)))
    .map(([id]) => id);
  if (reporting.length === 0) return [];

  const targets = targetsOn(cib, self.name, moment());
  return reporting.filter((id) => targets.get(id)?.isPaused === false);
}
