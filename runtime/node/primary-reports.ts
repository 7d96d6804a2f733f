// Renews the reports of this node's promoted instances. Their failover candidates are as old as the last monitor, and a
// prediction needs them now.

import { setTimeout as sleep } from "node:timers/promises";
import type { Element } from "../kernel/cib/element.ts";
import type { Moment } from "../model/cib/moment.ts";
import { presencesIn, targetsOn } from "../model/preflight/targets.ts";
import { reportAttribute } from "../model/records/resource-report.ts";
import { nodeState, transientAttribute } from "../services/attributes/edits.ts";
import type { AgentLink } from "./agent-link.ts";
import type { OwnResources } from "./own-resources.ts";

/** Enough for a monitor that is running, and for the next. Well within the timeout of the health check. */
const REFRESH_TIMEOUT_MS = 8_000;
const POLL_INTERVAL_MS = 20;

export interface PrimaryReportDeps {
  readonly self: { readonly id: number; readonly name: string };
  readonly host: {
    readonly cib: Element;
    readonly agents: Pick<AgentLink, "recheck">;
    readonly own: Pick<OwnResources, "lastMonitorStartMs">;
    pendingAttribute(name: string): string | null | undefined;
  };
  readonly moment: Moment;
}

/** Resolves when each has been monitored again and its report is in the CIB, or after a timeout. */
export async function refreshPrimaryReports(deps: PrimaryReportDeps): Promise<void> {
  const { agents, own } = deps.host;
  const resources = reportingPrimaries(deps);
  const sinceMs = performance.now();
  for (const id of resources) agents.recheck(id, 0);

  const isRenewed = (id: string): boolean =>
    own.lastMonitorStartMs(id) >= sinceMs && deps.host.pendingAttribute(reportAttribute(id)) === undefined;
  while (!resources.every(isRenewed) && performance.now() < sinceMs + REFRESH_TIMEOUT_MS)
    await sleep(POLL_INTERVAL_MS, undefined, { ref: false });
}

/** Not those in maintenance, where no monitor runs. */
function reportingPrimaries({ self, host: { cib }, moment }: PrimaryReportDeps): string[] {
  const reporting = [...presencesIn(nodeState(cib, `${self.id}`))]
    .filter(([id, presence]) => presence === "promoted" && transientAttribute(cib, `${self.id}`, reportAttribute(id)))
    .map(([id]) => id);
  if (reporting.length === 0) return [];

  const targets = targetsOn(cib, self.name, moment);
  return reporting.filter((id) => targets.get(id)?.isPaused === false);
}
