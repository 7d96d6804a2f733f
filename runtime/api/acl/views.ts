// The status and the events for a user who may read only a part of the CIB.

import { stepsOfReport } from "../../advice/status/status-of-report.ts";
import { given } from "../../kernel/objects.ts";
import { withHiddenHistory } from "../../model/acl/histories.ts";
import { Privileges } from "../../model/acl/privileges.ts";
import { createdEpochMs } from "../../model/records/creations.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { runInSlices } from "../../os/concurrency.ts";
import type { ApiParams, StatusReport } from "../../protocol/control/schema.ts";
import { denial, type Limited } from "./limited.ts";

/**
 * The status report, cut down to what the user may read. A client cannot derive the cluster's health from a partial
 * CIB, so the node adds that as `overview`. It refuses a user who sees a resource without all of its operation history.
 */
export async function limitedStatus(
  { name, privileges: earlier, call }: Limited,
  params: ApiParams<"status">,
): Promise<StatusReport & { readonly overview: ClusterStatus }> {
  if (!earlier.readsMembership)
    throw denial(name, earlier, "read the status: it needs read access to <cib>, the nodes and their states");

  const report = await call("status", params);
  // Privileges belong to one CIB. The report's may be another, because it is redacted or later.
  const privileges = report.cib === earlier.cib ? earlier : new Privileges(report.cib, earlier.rules);
  const visible = visibleReport(privileges, report);
  const resourceWithHiddenHistory = withHiddenHistory(report.cib, visible.cib);
  if (resourceWithHiddenHistory !== undefined)
    throw denial(
      name,
      privileges,
      `read the status: it needs read access to the operation history of ${resourceWithHiddenHistory}`,
    );

  const { filterStatus } = await import("../../advice/status/status-filter.ts");
  const wholeStatus = await runInSlices(stepsOfReport(report));
  const visibleStatus = await runInSlices(stepsOfReport(visible));
  return { ...visible, overview: await runInSlices(filterStatus(wholeStatus, visibleStatus, privileges)) };
}

/**
 * The part of the report that the user may see. It lists each member that it passes on, so that a member that is added
 * to the report stays hidden.
 */
function visibleReport(privileges: Privileges, report: StatusReport): StatusReport {
  const { cluster, node, epochMs, nodes, standing, quorum, pending, acceptsLoss, longestLagMs, stopping } = report;
  return {
    cluster,
    node,
    epochMs,
    nodes,
    acceptsLoss,
    longestLagMs,
    stopping,
    ...given({
      standing,
      quorum,
      // An error may quote anything.
      disabledObservers: report.disabledObservers?.map((observer) => ({ ...observer, error: "hidden by ACLs" })),
      pending: pending && visibleWork(privileges, pending, report),
    }),
    cib: privileges.markedView(report.cib),
    transport: { name: report.transport.name, links: [], peers: [] },
    plugins: { confinement: report.plugins.confinement, held: report.plugins.held, used: [] },
    inFlight: [],
    operations: [],
    fencingHistory: [],
    stateDirectory: "",
  };
}

type Pending = NonNullable<StatusReport["pending"]>;

/**
 * The pending operations that the user may see. Hidden work makes the list incomplete, so that a client keeps waiting:
 * a visible resource may depend on that work.
 */
function visibleWork(privileges: Privileges, pending: Pending, { fencingHistory }: StatusReport): Pending {
  const resources = pending.resources.filter((id) => privileges.sees(id));
  const isFencing = fencingHistory.some(({ state }) => state === "pending");
  return { resources, complete: pending.complete && resources.length === pending.resources.length && !isFencing };
}

interface EventSubject {
  readonly epochMs: number;
  readonly text: string;
  readonly resource?: string;
  readonly resources?: readonly string[];
}

/**
 * Whether the user may see an event. It must be about resources that the user can read: any other event may quote
 * anything. An event from before their creation is about former resources with the same ids.
 */
export function showsEvent(privileges: Privileges, { epochMs, text, resource, resources = [] }: EventSubject): boolean {
  if (privileges.readsAll) return true;

  const subjects = resource === undefined ? resources : [resource, ...resources];
  const isOwn = (id: string) => privileges.sees(id) && epochMs >= (createdEpochMs(privileges.cib, id) ?? 0);
  const isAboutOwn = subjects.length > 0 && subjects.every(isOwn);
  return privileges.readsMembership && isAboutOwn && !privileges.mentionsHidden(text);
}
