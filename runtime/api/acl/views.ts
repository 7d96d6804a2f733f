// The status and the events for a user who may read only a part of the CIB.

import { given } from "../../kernel/objects.ts";
import { withHiddenHistory } from "../../model/acl/histories.ts";
import type { Privileges } from "../../model/acl/privileges.ts";
import type { ApiParams, StatusReport } from "../../protocol/control/schema.ts";
import { denial, type Limited } from "./limited.ts";

/** It names each member that it passes on, so that a new one stays hidden. */
export async function limitedStatus(
  { name, privileges, call }: Limited,
  params: ApiParams<"status">,
): Promise<StatusReport> {
  if (!privileges.readsMembership)
    throw denial(name, privileges, "read the status: it needs read access to <cib>, the nodes and their states");

  const report = await call("status", params);
  const cib = privileges.markedView(report.cib);
  const obscured = withHiddenHistory(report.cib, cib);
  if (obscured !== undefined)
    throw denial(name, privileges, `read the status: it needs read access to the operation history of ${obscured}`);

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
    cib,
    transport: { name: report.transport.name, links: [], peers: [] },
    plugins: { confinement: report.plugins.confinement, held: report.plugins.held, used: [] },
    inFlight: [],
    operations: [],
    fencingHistory: [],
    stateDirectory: "",
  };
}

type Pending = NonNullable<StatusReport["pending"]>;

/** A wait must outlast hidden work, which may be what a visible resource waits for. */
function visibleWork(privileges: Privileges, pending: Pending, { fencingHistory }: StatusReport): Pending {
  const resources = pending.resources.filter((id) => privileges.sees(id));
  const isFencing = fencingHistory.some(({ state }) => state === "pending");
  return { resources, complete: pending.complete && resources.length === pending.resources.length && !isFencing };
}

interface EventSubject {
  readonly text: string;
  readonly resource?: string;
  readonly resources?: readonly string[];
}

/** Only events about resources that the user can read. Any other may quote anything. */
export function showsEvent(privileges: Privileges, { text, resource, resources = [] }: EventSubject): boolean {
  if (privileges.readsAll) return true;

  const subjects = resource === undefined ? resources : [resource, ...resources];
  const isAboutOwn = subjects.length > 0 && subjects.every((id) => privileges.sees(id));
  return privileges.readsMembership && isAboutOwn && !privileges.mentionsHidden(text);
}
