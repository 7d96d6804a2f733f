// Preconditions of a restart: it is not deferred, and not known to end with a service that cannot start.

import { restartFaults } from "../../advice/standbys/restarts.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isRestartDue } from "../../model/edits/restart.ts";
import { isDegradedBy } from "../../model/records/resource-report.ts";
import { degradationText } from "../../model/status/reports.ts";
import { clusterStatus } from "../../model/status.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import { Related } from "../../services/controller/planning/related.ts";
import { type Unmanaged, unmanagedIn } from "../change/deferred-restarts.ts";
import type { Check } from "../change/types.ts";
import { renewChecks } from "../diagnostics/renewal.ts";
import { queryCib, type Session } from "../session.ts";
import { Snapshot } from "../wait/snapshot.ts";

type InstanceFilter = (instance: { readonly node: string }) => boolean;

/**
 * Refuses a restart that the cluster would defer, or after which the agent says that the service cannot start. Unless
 * `ignoreFailedReload`, it also refuses after a failed reload or a failed preflight check. `node`: only the instances
 * there are restarted.
 */
export function checkRestart(
  session: Session,
  resources: readonly string[],
  ignoreFailedReload: boolean,
  node?: string,
): Check {
  return async (now, next) => {
    const after = new Snapshot(next, clusterStatus(next, undefined, { epochMs: Date.now() }));
    const isRestarting: InstanceFilter = (instance) => node === undefined || after.isOn(instance, node);
    const ids = after.partsOf(resources).filter((id) => isRestartDue(next, new Set([id])));
    refuseDeferred(now, after, ids, isRestarting);
    for (const id of ids) refuseUnstartable(after, id, isRestarting);
    if (ignoreFailedReload) return [];

    for (const id of ids) refuseFailedReload(after, id, isRestarting);
    for (const id of ids) await refuseFailedCheck(session, after, id, isRestarting);
    return [];
  };
}

/**
 * Refuses a restart that would not happen now, because the resource is unmanaged, or has to wait for the stop of an
 * unmanaged resource.
 */
function refuseDeferred(now: Element, after: Snapshot, ids: readonly string[], isRestarting: InstanceFilter): void {
  // `Related` puts resources into one set if groups, clones or constraints tie them together.
  const related = new Related(now);
  const sets = new Set(ids.map((id) => related.setOf(id)));
  const unmanaged = unmanagedIn(now, (resource) => sets.has(related.setOf(resource)));
  const refusal = ({ cause, remedy }: Unmanaged, before = "") =>
    refused("unmanaged", `Not restarted: ${before}${cause}. ${remedy} first.`);

  const own = unmanaged.filter(isRestarting).find(({ resource }) => ids.includes(after.primitiveOf(resource)));
  if (own !== undefined) throw refusal(own);

  // If the plan lacks the stop of an instance, blame an unmanaged resource of its set.
  if (unmanaged.length === 0) return;
  for (const id of ids) {
    const stops = after.planned(id).actions.filter(({ operation }) => operation === "stop");
    if (
      after
        .running(id)
        .filter(isRestarting)
        .every(({ node }) => stops.some((stop) => stop.node === node))
    )
      continue;
    const blocker = unmanaged.find(({ resource }) => related.setOf(resource) === related.setOf(id));
    if (blocker !== undefined) throw refusal(blocker, `${id} cannot stop before ${blocker.resource}, and `);
  }
}

function refuseUnstartable(after: Snapshot, id: string, isRestarting: InstanceFilter): void {
  const instance = after.running(id).find((one) => isRestarting(one) && isDegradedBy(one, "unstartable"));
  if (instance === undefined) return;
  const { node, degraded: reason = "" } = instance;
  throw refused("unstartable", `Not restarted: ${degradationText({ resource: id, node, reason })}`);
}

/** A configuration that failed to reload usually fails to start, too. */
function refuseFailedReload(after: Snapshot, id: string, isRestarting: InstanceFilter): void {
  const nodes = after.running(id).filter((one) => isRestarting(one) && isDegradedBy(one, "failed-reload"));
  if (nodes.length === 0) return;
  const text = `Not restarted: the last reload of ${id} failed on ${nodes.map(({ node }) => node).join(" and ")}, so it may not start again. "systole status" shows the error. Correct it, then reload.`;
  throw new SystoleError("reload-failed", text, { data: { option: "ignoreFailedReload" } });
}

async function refuseFailedCheck(
  session: Session,
  after: Snapshot,
  id: string,
  isRestarting: InstanceFilter,
): Promise<void> {
  const instances = after.running(id).filter(isRestarting);
  const nodes = instances.map(({ node }) => node);
  if (restartFaults(after.cib, after.moment, nodes, [id]).length === 0) return;

  // Check again before refusing, because the service's files may have just been repaired.
  await renewChecks(session);

  const [fault] = restartFaults((await queryCib(session)).cib, after.moment, nodes, [id]);
  if (fault === undefined) return;
  throw new SystoleError("unstartable", `Not restarted: ${fault.text} Correct that.`, {
    category: "failed",
    data: { option: "ignoreFailedReload" },
  });
}
