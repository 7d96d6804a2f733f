// Finds the running services that a change sends to a node where they cannot start, or lack data or files, and
// those that it stops or demotes where they would not start again.
//
// It relies on two checks whose results the nodes record in the CIB. A preflight tests whether a service could start on
// a node. A survey lists the service's data paths and files there.

import { leaseDoubt } from "../../advice/forecast/lease-doubt.ts";
import { distinct, type Problem } from "../../advice/problem.ts";
import { restartFaults } from "../../advice/standbys/restarts.ts";
import { faultProblem, problem } from "../../advice/table.ts";
import { editNodeState, withTransientAttribute } from "../../formats/simulate/status-edit.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { baseId } from "../../model/cib/resources.ts";
import { allNodes, resourcePlaces } from "../../model/edits/plan.ts";
import { hasNotReady, hasSurveys, preflightOf, primitivesById } from "../../model/records/preflight.ts";
import { runToCompletion } from "../../model/steps.ts";
import { listed } from "../../model/values/wording.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { renewChecks } from "../diagnostics/renewal.ts";
import { queryCib, type Session } from "../session.ts";
import type { Snapshot } from "../wait/snapshot.ts";
import type { CibPair } from "./types.ts";

/** How long to wait for new preflight results. Short, because a move may be urgent. */
const RECHECK_MS = 3_000;

/** What follows from the failure, by the operation that brings a service to a node. */
const CONSEQUENCES: ReadonlyMap<string, string> = new Map([
  ["start", "It is stopped first, and is down until a start succeeds."],
  ["migrate_from", "After a failed migration it is stopped and started again."],
]);

/** Where the plan starts a service or migrates it to. `part` is the primitive, or a container of the bundle. */
function arrivals(snapshot: Snapshot, id: string): { part: string; node: string; consequence: string }[] {
  return snapshot.planned(id).actions.flatMap(({ operation, node, primitive }) => {
    const consequence = CONSEQUENCES.get(operation);
    return consequence === undefined || node === undefined
      ? []
      : [{ part: baseId(primitive?.id ?? id), node, consequence }];
  });
}

/** The model of the services' local data. Undefined if no running service has a problem with such data. */
async function dataAtRisk({ after }: CibPair, nodes: readonly string[]) {
  if (!nodes.some((node) => hasSurveys(after, node))) return undefined;

  const { LocalData } = await import("../../model/records/preflight/local-data.ts");
  const data = new LocalData(after, momentNow());
  return runToCompletion(data.faults(nodes, 1)).length > 0 ? data : undefined;
}

/**
 * The files of a service that other nodes lack. They are compared in the CIB before the change, because the change may
 * ban the node that the others are compared with.
 */
async function missingFiles({ before }: CibPair, nodes: readonly string[]) {
  if (!nodes.some((node) => hasSurveys(before, node))) return [];

  const { Comparisons, fileFaults } = await import("../../advice/standbys/comparisons.ts");
  const comparisons = runToCompletion(new Comparisons(before, momentNow(), nodes).all());
  return comparisons.flatMap((pair) => fileFaults([pair]).map((fault) => ({ ...fault, resource: pair.resource })));
}

function isActivatedOn(snapshot: Snapshot, id: string, target: string): boolean {
  const { actions } = snapshot.planned(id);
  return actions.some(
    ({ operation, node }) => node === target && (CONSEQUENCES.has(operation) || operation === "promote"),
  );
}

/** The nodes on which the plan stops or demotes a service. A demotion counts, because an agent may restart for it. */
function interruptedOn(snapshot: Snapshot, id: string): string[] {
  const { actions } = snapshot.planned(id);
  return actions.flatMap(({ operation, node }) => (operation === "stop" || operation === "demote" ? (node ?? []) : []));
}

/** The CIB as it would be after a failed start on each node where a preflight check has failed. */
function withFailedStarts({ cib, moment }: Snapshot, nodes: readonly string[]): Element {
  const ids = [...primitivesById(configurationAt(cib, moment)).keys()];
  let result = cib;
  for (const node of nodes.filter((name) => hasNotReady(cib, name)))
    for (const id of ids.filter((one) => preflightOf(cib, one, node, moment).state === "not-ready"))
      result = editNodeState(result, node, (state) =>
        withTransientAttribute(state, `fail-count-${id}#start_0`, "INFINITY"),
      );
  return result;
}

/** The problem of the running services that the plan keeps up, but that have no node left once those starts fail. */
function strandedServices(after: Snapshot, failed: Snapshot): Problem[] {
  const isPlaced = (snapshot: Snapshot, id: string) =>
    snapshot.planned(id).placements.some(({ node, role }) => node !== undefined && role !== "Stopped");
  const ids = after.services.filter(
    (id) => after.running(id).length > 0 && isPlaced(after, id) && !isPlaced(failed, id),
  );
  if (ids.length === 0) return [];

  const text = `No node that is left can start ${listed(ids)}, so ${ids.length === 1 ? "it" : "they"} will be down.`;
  return [problem("not-running", text, ids.join(", "))];
}

/**
 * Makes the nodes repeat their checks, because a file may have been edited since the last ones. If the new checks are
 * slow or refused, the last results count.
 */
export async function recheckTargets(session: Session): Promise<void> {
  const { cib } = await queryCib(session);
  if (!allNodes(cib).some(({ name }) => hasSurveys(cib, name))) return;

  await renewChecks(session, RECHECK_MS).catch((error: unknown) => {
    if (!(error instanceof SystoleError)) throw error;
  });
}

/**
 * The problems of the starts, promotions and stops that the change adds to the plan. For a move, only the first that
 * applies is reported: a failed preflight, a doubt whether the node can be fenced (`leaseDoubt`), or data that the node
 * lacks. If no other node can step in after a failed preflight, a further problem says that the service will be down.
 */
export async function unreadyTargets(change: CibPair): Promise<Problem[]> {
  const nodes = allNodes(change.after).map(({ name }) => name);
  const data = await dataAtRisk(change, nodes);
  const files = await missingFiles(change, nodes);
  const isSuspect = (node: string) => hasNotReady(change.after, node) || leaseDoubt(change.after, node) !== undefined;
  if (data === undefined && files.length === 0 && !nodes.some(isSuspect)) return [];

  // Imported on demand, because the scheduler is large.
  const { snapshotOf } = await import("../wait/snapshot.ts");
  const epochMs = Date.now();
  const before = snapshotOf(change.before, epochMs);
  const after = snapshotOf(change.after, epochMs);

  const lacking = files
    .filter(({ resource, node }) => isActivatedOn(after, resource, node) && !isActivatedOn(before, resource, node))
    .map(faultProblem);

  const unready = [...after.primitives.keys()].flatMap((id) => {
    // Skip a service that is not stopped anywhere: a failed start costs it nothing.
    const source = after.planned(id).actions.find(({ operation }) => operation === "stop")?.node;
    if (source === undefined) return [];

    const planned = arrivals(before, id).map(({ node }) => node);
    const added = arrivals(after, id).filter(({ node }) => !planned.includes(node));
    return added.flatMap(({ part, node, consequence }) => {
      const result = preflightOf(change.after, part, node, after.moment);
      if (result.state === "not-ready") {
        const text = `${part} would fail to start on ${node}: ${result.reason.replace(/\.?$/, ".")} ${consequence}`;
        return faultProblem({ code: "preflight", node, text });
      }

      const doubt = resourcePlaces(change.after).get(id)?.isFenceDevice ? undefined : leaseDoubt(change.after, node);
      if (doubt !== undefined)
        return problem("start-doubtful", `${part} may fail to start on ${node}: ${doubt} ${consequence}`, node);

      const risk = data?.risk(part, source, node);
      return risk === undefined || risk.code === "data-unknown" ? [] : faultProblem(risk);
    });
  });

  const hasFailingStart = unready.some(({ code }) => code === "preflight");
  const stranded = hasFailingStart ? strandedServices(after, snapshotOf(withFailedStarts(after, nodes), epochMs)) : [];

  const unrestartable = [...after.primitives.keys()].flatMap((id) => {
    const added = interruptedOn(after, id).filter((node) => !interruptedOn(before, id).includes(node));
    return restartFaults(change.after, after.moment, added, [id]).map(faultProblem);
  });
  return [...unready, ...stranded, ...unrestartable, ...distinct(lacking)];
}
