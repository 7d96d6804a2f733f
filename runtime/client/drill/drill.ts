// Plans a drill: which standbys it visits, what that interrupts, and how it checks the service. See
// docs/internals/drill.md.

import { findAnyNode } from "../../model/edits/plan.ts";
import { orThrow, refused, SystoleError } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import { asPlannedWork } from "../change/planned-work.ts";
import { requireWholeCib } from "../cib/whole.ts";
import { renewChecks } from "../diagnostics/renewal.ts";
import { usage } from "../errors.ts";
import { queryCib, type Session } from "../session.ts";
import { type Snapshot, snapshotOf } from "../wait/snapshot.ts";
import { takeBaseline } from "./checks.ts";
import { urlOf } from "./endpoints.ts";
import { Run } from "./run.ts";
import {
  absenceFrom,
  goalOn,
  knownFault,
  moveTo,
  requireCalm,
  requireUnmoved,
  type Service,
  serviceOf,
  standbyObstacle,
} from "./service.ts";
import type { Drill, DrillOptions, DrillPlan, DrillStep } from "./types.ts";

/** The default wait for an answer. A service that does not answer is down for this long before it is moved back. */
const CHECK_TIMEOUT_MS = 10_000;
/** The longest wait for an answer: a step must end before the constraint of its move expires. */
const MAX_CHECK_TIMEOUT_MS = 5 * 60_000;

const FENCE_NOTE = "The drill requests no fence. As in any move, a stop that fails gets its node fenced.";

/** Changes nothing. @throws SystoleError if the service or the cluster is in no state for a drill */
export async function planDrill(session: Session, id: string, options: DrillOptions = {}): Promise<Drill> {
  const { to, checks = [], checkTimeoutMs = CHECK_TIMEOUT_MS } = options;
  if (!(checkTimeoutMs >= 1_000 && checkTimeoutMs <= MAX_CHECK_TIMEOUT_MS))
    throw usage("The timeout of the check must be a duration between 1s and 5min.");

  // Renew the nodes' lists of the service's files, and once more if that was slow. The drill's result holds only while
  // those files are unchanged, so a result that rests on an outdated list would expire at once.
  if ((await renewChecks(session)).isLate) await renewChecks(session);
  const { cib } = await queryCib(session);
  requireWholeCib(cib);

  const before = snapshotOf(cib);
  const service = serviceOf(before, id);
  const nodes = candidatesOf(before, service, to);
  requireCalm(before);
  requireUnmoved(before, service);
  const fault = absenceFrom(before, service, service.home) ?? knownFault(before, service, service.home);
  if (fault !== undefined)
    throw refused("held", `Nothing was moved, because "${id}" might not return to ${service.home}: ${fault}`);

  const baseline = await takeBaseline(session, before, service, checks);
  const plan: DrillPlan = {
    resource: service.id,
    home: service.home,
    ...(await previewMoves(session, before, service, nodes)),
    checks: baseline.expected.map(({ check, answer }) => ({ url: urlOf(check), answer })),
    notes: [...baseline.notes, FENCE_NOTE],
  };

  const moving = service.moving.map(({ resource }) => resource);
  const prepared = { session, before, service, baseline, plan, checkTimeoutMs };
  return { plan, run: (how = {}) => asPlannedWork(session, moving, () => new Run(prepared, how).perform()) };
}

function candidatesOf({ cib, status }: Snapshot, { id, home }: Service, to: string | undefined): string[] {
  if (to === undefined)
    return status.nodes.flatMap(({ name, connection }) => (name === home || connection?.bundle ? [] : name));

  const { name } = orThrow(findAnyNode(cib, to));
  if (name === home) throw refused("refused", `"${id}" is on ${home} already. Name a standby.`);
  return [name];
}

async function previewMoves(session: Session, now: Snapshot, service: Service, nodes: readonly string[]) {
  const standbys: DrillPlan["standbys"][number][] = [];
  const skipped: DrillStep[] = [];

  for (const node of nodes) {
    const obstacle = standbyObstacle(now, service, node);
    if (obstacle !== undefined) {
      skipped.push({ node, outcome: "skipped", cause: obstacle });
      continue;
    }

    const move = new Change(session, { edit: () => moveTo(service, node), goal: () => goalOn(service, node) });
    const { actions, interruptions, veto, denial } = await move.preview();
    if (denial !== undefined) throw new SystoleError("not-allowed", `Nothing was moved. ${denial}`);
    if (veto === undefined) standbys.push({ node, actions, interruptions });
    else skipped.push({ node, outcome: "skipped", cause: veto.message });
  }
  return { standbys, skipped };
}
