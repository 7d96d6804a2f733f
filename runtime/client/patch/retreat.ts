// Brings back the services that have failed where a drain has sent them. The cluster would keep restarting them there,
// and never demotes a healthy primary for that reason.
//
// The drain is the standby that moves a node's services away before it is patched (turn.ts). A service is moved back as
// a drill moves it, with an expiring constraint (drill/service.ts).

import { problem } from "../../advice/table.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import { absenceFrom, moveTo, placementObstacle, requireUnmoved, serviceOf } from "../drill/service.ts";
import { temporary } from "../resources/rolling-steps.ts";
import { queryCib } from "../session.ts";
import { type Snapshot, snapshotOf } from "../wait/snapshot.ts";
import type { Link } from "./link.ts";
import { drainFailures } from "./obstacles.ts";

/** A former primary has to start, and catch up. */
const RETURN_TIMEOUT_MS = 3 * 60_000;

/** `before` is the cluster before the drain. Errors become warnings, so that they do not hide the drain's failure. */
export async function retreat(link: Link, before: Snapshot, node: string): Promise<void> {
  const warn = (error: unknown): void => {
    if (!(error instanceof SystoleError)) throw error;
    const text = `A service that has failed was not moved back to ${node}, and may be down: ${errorText(error)}`;
    link.options.onProgress?.({ kind: "warning", text });
  };

  const current = await link.session().then(queryCib).catch(warn);
  const failures = current ? drainFailures(before, snapshotOf(current.cib), node) : [];
  for (const { resource } of failures) await moveBack(link, before, resource, node).catch(warn);
}

/** Moves a service back. The constraint stays until it expires, or a preference could send the service away again. */
async function moveBack(link: Link, before: Snapshot, resource: string, node: string): Promise<void> {
  const { signal, onProgress } = link.options;
  const service = serviceOf(before, resource);
  if (service.home !== node) return;

  let isMoved = false;
  await link.until({ timeoutMs: RETURN_TIMEOUT_MS, signal }, async ({ now }, session) => {
    const absence = absenceFrom(now, service, node);
    if (absence === undefined) return undefined;

    if (!isMoved && placementObstacle(now, service, node) === undefined) {
      requireUnmoved(now, service);
      const summary = `"${service.id}" moves back to ${node}.`;
      await new Change(session, { edit: () => ({ ...moveTo(service, node), summary }) }).apply();
      isMoved = true;
    }
    return temporary(problem("not-returned", `"${service.id}" is not back on ${node} yet.`, service.id));
  });
  if (isMoved) onProgress?.({ kind: "step", text: `"${service.id}" is back on ${node}.` });
}
