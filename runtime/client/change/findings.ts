// Finds out what runs before a change makes resources managed again, by the probes that the coordinator will then
// repeat (services/controller/maintenance/resumed.ts). These are not recorded: if only one node is in maintenance, the
// cluster would act on them at once.

import { scheduleOptionsAt } from "../../advice/schedule-options.ts";
import { withResult } from "../../formats/simulate/history-edit.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { groupBy } from "../../kernel/objects.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { nodeState, nodeStatePath, nodeStates } from "../../model/cib/status-section.ts";
import { FENCE_WAITS, fenceObstacleIn, hasRestartFault, isHeldByMaintenance } from "../../model/fencing/waits.ts";
import { historiesOf, isLastOperation } from "../../model/history/entries.ts";
import { parseScore } from "../../model/values/score.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { refused } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { PeerAgentRequest } from "../../protocol/peer/agent-requests.ts";
import { attributeEdit } from "../../services/attributes/edits.ts";
import { stopRetryEdits } from "../../services/controller/fencing/stop-retries.ts";
import { type Uncertain, uncertainFacts } from "../../services/controller/maintenance/resumed.ts";
import { historyPath } from "../../services/controller/status/history.ts";
import { UNCLEAN } from "../../services/controller/status/node-states.ts";
import { MAX_REQUESTS } from "../../services/executor/requests.ts";
import type { Cluster } from "../../services/scheduler/mod.ts";
import { currentDigests, readCluster } from "../../services/scheduler/read.ts";

/** Three times the default timeout of a monitor. */
const PROBE_TIMEOUT_MS = 60_000;
/** Requests that are sent together share their messages. A node refuses more than MAX_REQUESTS, so room is left. */
const CONCURRENT_PROBES = MAX_REQUESTS - 16;

const RESULTS: Readonly<Record<string, number>> = { stopped: OCF.notRunning, running: OCF.ok, promoted: OCF.promoted };
const DIGESTS = ["op-digest", "op-force-restart", "op-restart-digest", "op-secure-params", "op-secure-digest"];

export type Ask = (node: string, question: PeerAgentRequest) => Promise<ApiResult<"agent-request">>;

export interface Findings {
  /** The CIB with the results in its status, and without the waits for the maintenance. */
  readonly cib: Element;
  /** Clauses that name what could not be probed. Its recorded state stands in. */
  readonly gaps: readonly string[];
  /** Clauses that name what runs twice, or has too many primaries. No clause quotes an agent. */
  readonly doubles: readonly string[];
}

interface Probed extends Uncertain {
  /** An OCF exit code. */
  readonly result: number;
}

/**
 * Anticipates what the coordinator does about the fences that have waited for the end of a maintenance
 * (services/controller/fencing/admission.ts), so that a preview shows it. A node with a fault of its restart becomes
 * unclean, and the others wait for their turn. Without such a node, the failed stops are tried again.
 */
function releasedWaitEdits(after: Element): CibEdit[] {
  const configuration = configurationAt(after, momentNow());
  const released = nodeStates(after).filter(
    (state) => fenceObstacleIn(state) === "maintenance" && !isHeldByMaintenance(after, configuration, idOf(state)),
  );

  // The coordinator goes last.
  const due = released.filter((state) => hasRestartFault(state, Date.now()));
  const first = due.find((state) => idOf(state) !== after.attributes["dc-uuid"]) ?? due[0];
  if (first !== undefined) return [stateEdit(first, { [FENCE_WAITS]: null, ...UNCLEAN })];

  return released.flatMap((state) => [
    ...historiesOf(state).flatMap((history) => stopRetryEdits(idOf(state), history, Number.POSITIVE_INFINITY)),
    stateEdit(state, { [FENCE_WAITS]: null }),
  ]);
}

function stateEdit(state: Element, attributes: Record<string, string | null>): CibEdit {
  return { edit: "set", path: nodeStatePath(idOf(state)), attributes };
}

/** `after`: the CIB after the change. `resumed`: the result of `resumedScope`. */
export async function findingsIn(after: Element, resumed: readonly string[], ask: Ask): Promise<Findings> {
  const options = scheduleOptionsAt(Date.now());
  const cluster = readCluster(after, options);
  const uncertain = uncertainFacts(cluster, resumed);
  const limit = concurrencyLimit(CONCURRENT_PROBES);
  const gaps: string[] = [];
  /** One timeout is enough for a node, or hung agents could hold the answer for hours. */
  const silent = new Set<string>();

  const probe = async (one: Uncertain): Promise<Probed[]> => {
    const { historyId: resource, node } = one.fact;
    const question = { resource, call: { verb: "monitor" }, timeoutMs: PROBE_TIMEOUT_MS } as const;
    const answer = silent.has(node.name) ? undefined : await ask(node.name, question);
    if (answer?.outcome === "done") return [{ ...one, result: RESULTS[answer.text] ?? OCF.genericError }];
    if (answer?.code === "agent-refused") return [{ ...one, result: OCF.genericError }];

    if (answer?.code === "timeout") silent.add(node.name);
    gaps.push(`${resource} could not be probed on ${node.name}`);
    return [];
  };

  const probed = (await Promise.all(uncertain.map((one) => limit(() => probe(one))))).flat();
  const released = edited(after, releasedWaitEdits(after));
  const isFenced = ({ fact }: Probed) => nodeState(released, fact.node.id)?.attributes["crmd"] === "offline";
  const repeated = probed.filter((one) => one.probe !== "none" && !isFenced(one));
  const cib = edited(released, [
    ...repeated.flatMap((one) => probeEdits(cluster, one)),
    ...[...groupBy(repeated, ({ instance }) => instance.primitive).values()].flatMap((copies) =>
      scoreEdits(after, copies),
    ),
  ]);

  // What runs twice depends on all results, whatever stays on record.
  const seen = probed.flatMap((one) => probeEdits(cluster, { ...one, probe: "replaces", result: claimOf(one) }));
  const ids = new Set(uncertain.map(({ instance }) => instance.primitive.id));
  return { cib, gaps: gaps.sort(), doubles: doublesIn(readCluster(edited(after, seen), options), ids) };
}

/** A primary whose probe fails may still be one. */
function claimOf({ result, fact }: Probed): number {
  return result === OCF.genericError && fact.role === "Promoted" ? OCF.promoted : result;
}

function edited(cib: Element, edits: readonly CibEdit[]): Element {
  const result = applyEdits(cib, edits);
  if (!result.ok) throw refused(result.code, result.reason);
  return result.cib;
}

/**
 * Records the result of a probe in a history. A service that the cluster has started keeps the parameters of that
 * start, and any other gets the configured ones.
 */
function probeEdits({ definitions }: Cluster, { instance, fact, probe, result }: Probed): CibEdit[] {
  const { history, historyId: resource, node, role } = fact;
  const last = history?.children.find(isLastOperation);
  if (history === undefined || last === undefined) return [];

  const recorded = Object.fromEntries(DIGESTS.map((name) => [name, last.attributes[name]]));
  const digests =
    role === "Stopped" ? { ...recorded, ...currentDigests(definitions, instance.primitive, node, last) } : recorded;
  const ran = {
    resource,
    operation: "monitor",
    intervalMs: 0,
    target: OCF.notRunning,
    result,
    exitReason: "",
    node: node.name,
  };
  const probed = withResult(probe === "adds" ? history : withChildren(history, []), ran, scheduleOptionsAt(Date.now()));
  const element = withChildren(
    probed,
    probed.children.map((entry) => (history.children.includes(entry) ? entry : withAttributes(entry, digests))),
  );
  return [{ edit: "put", parent: historyPath(node.id), element }];
}

/**
 * Moves the best promotion score of a primitive to a copy that was promoted by hand, and takes it from a primary that
 * was stopped or demoted. The agent will do so in the real probes, but the scores of these are dropped.
 */
function scoreEdits(cib: Element, copies: readonly Probed[]): CibEdit[] {
  const nameOf = ({ fact }: Probed) => `master-${fact.historyId}`;
  const best = Math.max(...copies.map((one) => parseScore(one.fact.node.attributes.get(nameOf(one)) ?? "0") ?? 0));

  return copies.flatMap((one) => {
    const isPromoted = one.result === OCF.promoted;
    if (isPromoted === (one.fact.role === "Promoted") || one.result === OCF.genericError) return [];
    return attributeEdit(cib, one.fact.node.id, nameOf(one), isPromoted ? `${best}` : null) ?? [];
  });
}

function doublesIn({ instances }: Cluster, ids: ReadonlySet<string>): string[] {
  const probed = instances.filter(({ primitive }) => ids.has(primitive.id));
  return [...groupBy(probed, ({ primitive }) => primitive)].flatMap(([{ id }, copies]) => {
    const online = (facts: Cluster["instances"][number]["active"]) =>
      facts.filter(({ node }) => node.presence === "online");
    const names = (facts: ReturnType<typeof online>) =>
      facts
        .map(({ node }) => node.name)
        .sort()
        .join(" and ");

    const primaries = online(copies.flatMap(({ active }) => active)).filter(({ role }) => role === "Promoted");
    if (primaries.length > (copies[0]?.service.pool?.promotedMax ?? 1))
      return `${id} is the primary on ${names(primaries)}`;

    const twice = copies.find(({ multiplyActive, active }) => multiplyActive && online(active).length > 1);
    return twice === undefined ? [] : `${id} runs on ${names(online(twice.active))}`;
  });
}
