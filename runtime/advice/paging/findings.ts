// Turns the problems of `status --check` into findings for pagers: one for each key (topics.ts), marked as planned where
// planned work explains it. services/alerts/problems/pages.ts follows them over time.

import type { Element } from "../../kernel/cib/element.ts";
import { given, groupBy } from "../../kernel/objects.ts";
import { mentions } from "../../model/acl/privileges.ts";
import { baseId } from "../../model/cib/resources.ts";
import { commandLine } from "../../model/command-line.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { formatStartWait, holdOf, noteOf } from "../../model/records/cluster-stop.ts";
import { hasRunningRetry } from "../../model/records/retries.ts";
import { withoutOutput } from "../../model/secrets.ts";
import { sentence } from "../../model/status/format.ts";
import { promotablePrimitives, withMembers } from "../../model/status/kinds.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { isTrue } from "../../model/values/text.ts";
import {
  CLUSTER_KEY,
  type Findings,
  type KeyedProblem,
  matches,
  nodeKey,
} from "../../services/alerts/problems/findings.ts";
import { problemsOf } from "../checks/status.ts";
import { bySeverity, distinct, type Problem, problemLine, problemParagraph } from "../problem.ts";
import { rulesOf } from "../table.ts";
import { ASSESSED_KEYS, FENCING, OUTAGES, resourceKey, type Subjects, type Topic, topicOf } from "./topics.ts";

/** Further findings share one page. */
export const MAX_FINDINGS = 100;
const MAX_TEXTS = 3;

/** These are normal for some minutes, as during a reboot, the copy of a database or an outage of the uplink. */
const SLOW = new Set([
  "alert-failing",
  "node-offline",
  "node-left-running",
  "node-changing",
  "role-changing",
  "shutdown-lock",
]);
/** These say that the node is joining or leaving, which the problems of the cluster say too. */
const OF_TRANSIT = new Set(["not-joined", "node-stopping"]);

/** The problems that only one member sees. `problems` is absent if it has not answered. */
export interface OwnProblems {
  readonly node: string;
  readonly problems?: readonly Problem[];
}

interface Sorted extends Topic {
  readonly problem: Problem;
  readonly witness: string | undefined;
  readonly urgency: KeyedProblem["urgency"];
}

/** `status`: that of the coordinator. `members`: all configured ones, including the coordinator. */
export function findingsOf(cib: Element, status: ClusterStatus, members: readonly OwnProblems[]): Findings {
  const silent = members.filter(({ problems }) => problems === undefined).map(({ node }) => node);
  const subjects = subjectsOf(cib, status);
  const inMaintenance = keysInMaintenance(cib, status, subjects);
  const isExpected = expectedIn(status);
  // The services are down until the missing nodes have booted.
  const isAwaiting = formatStartWait(cib) !== undefined;

  const sort = (found: Problem, witness?: string): Sorted[] => {
    const topic = OF_TRANSIT.has(found.code) ? undefined : topicOf(found, subjects);
    if (topic === undefined) return [];

    const isPlanned = isExpected(found) || (matches(inMaintenance, topic.key) && found.code !== "patch-halted");
    const isSlow = SLOW.has(found.code) && !(found.code === "node-offline" && isAwaiting);
    const urgency = isPlanned ? "planned" : isSlow ? "slow" : "due";
    return [{ ...topic, problem: found, witness, urgency }];
  };

  const own = members.flatMap(({ node, problems = [] }) => problems.map((found) => [found, node] as const));
  const ownKeys = new Set(own.map(([{ code, subject }]) => `${code} ${subject}`));
  const common = problemsOf(status).filter(({ code, subject }) => !ownKeys.has(`${code} ${subject}`));
  const all = [...common.flatMap((found) => sort(found)), ...own.flatMap(([found, node]) => sort(found, node))];

  // Another partition may be running everything.
  const isAlone = !status.quorum.primary && !status.quorum.unfenced;
  const found = [...groupBy(all, ({ key }) => key)].flatMap(findingOf);
  return {
    found: bounded(isAlone ? found.filter(({ key }) => key === CLUSTER_KEY) : found),
    unexamined: isAlone ? ["*"] : unexaminedKeys(cib, status, subjects),
    inMaintenance,
    silent,
  };
}

function subjectsOf(cib: Element, { resources, nodes }: ClusterStatus): Subjects {
  const tops = new Map(resources.flatMap((top) => withMembers(top).map(({ id }) => [id, top] as const)));
  const keyOf = (id: string): string => {
    const top = tops.get(id);
    return top?.agent?.startsWith("stonith:") ? FENCING.key : resourceKey(top?.id ?? id);
  };

  const ids = new Set(tops.keys());
  return {
    ofResource(instance) {
      const id = baseId(instance);
      const needed = new Set([...prerequisitesOf(cib, id)].map(keyOf));
      needed.delete(keyOf(id));
      return { key: keyOf(id), causes: [...OUTAGES, ...needed] };
    },
    resourcesIn: (text) => mentions(text, ids),
    isGuest: (node) => nodes.some(({ name, kind }) => name === node && kind === "guest"),
  };
}

function keysInMaintenance(cib: Element, status: ClusterStatus, { ofResource }: Subjects): string[] {
  // After `cluster stop --start-again`, the services should run as soon as the nodes have booted.
  const isAwaited = formatStartWait(cib) !== undefined || (isTrue(noteOf(cib, "startAgain")) && !status.quorum.primary);
  // A maintenance that should have ended excuses nothing.
  if (status.readiness?.faults.some(({ code }) => code === "maintenance-overdue")) return [];
  if (status.maintenance || (holdOf(cib) !== undefined && !isAwaited)) return ["*"];

  const isLeftAlone = (resource: ResourceStatus) => resource.maintenance || !resource.managed;
  const nodes = status.nodes.filter(({ maintenance }) => maintenance).map(({ name }) => nodeKey(name));
  const resources = status.resources.filter(isLeftAlone).map(({ id }) => ofResource(id).key);
  return [...nodes, ...(nodes.length > 0 ? ["links", FENCING.key] : []), ...resources];
}

/** Returns whether a problem follows from planned work, or from a missing node, which is a problem of its own. */
function expectedIn(status: ClusterStatus): (found: Problem) => boolean {
  const { nodes, resources, quorum, plannedWork } = status;
  const resting = new Set(nodes.filter(({ standby, maintenance }) => standby || maintenance).map(({ name }) => name));
  const lacksNode = resting.size > 0 || nodes.some(({ kind, state }) => kind === "member" && state !== "online");
  const replicated = new Set(promotablePrimitives(resources).map(({ id }) => id));

  return (found) => {
    const { code, level, node = "", resource = "" } = found;
    if (code === "no-quorum") return quorum.waitingFor !== undefined;
    if (code === "not-primary") return !quorum.established;
    if (code === "node-offline") return resting.has(node);
    if (code === "link-lost") return lacksNode;
    if (code === "resource-degraded" && level === 1)
      return plannedWork !== undefined || (lacksNode && replicated.has(baseId(resource)));
    return rulesOf(found).followsPlannedWork === true && (plannedWork !== undefined || lacksNode);
  };
}

function unexaminedKeys(cib: Element, { resources, readiness }: ClusterStatus, { ofResource }: Subjects): string[] {
  const isUnsettled = ({ unprobedOn, activities }: ResourceStatus) =>
    unprobedOn !== undefined || activities.some(({ pending }) => pending !== undefined);
  // A retry hides the failure that it has cleared, until it fails again.
  const isAssessed =
    readiness === undefined || (readiness.isCurrent && !readiness.unconfirmed && !hasRunningRetry(cib));
  const unsettled = resources.filter((top) => withMembers(top).some(isUnsettled));
  return [...(isAssessed ? [] : ASSESSED_KEYS), ...unsettled.map(({ id }) => ofResource(id).key)];
}

/** `all`: the problems of one key. Those that are planned count only if all are. */
function findingOf([key, all]: readonly [string, readonly Sorted[]]): KeyedProblem[] {
  const urgency = (["due", "slow"] as const).find((one) => all.some((each) => each.urgency === one)) ?? "planned";
  const counted = all.filter((each) => each.urgency !== "planned" || urgency === "planned");
  const problems = bySeverity(distinct(counted.map(({ problem }) => problem)));
  const [worst] = problems;
  if (worst === undefined || worst.level === 0) return [];

  const { code, level, title, node, resource, command } = worst;
  const texts = [problemParagraph(worst), ...problems.slice(1, MAX_TEXTS).map(problemLine)].map(sentence);
  const more = problems.length > MAX_TEXTS ? [`Further problems: ${problems.length - MAX_TEXTS}.`] : [];
  const finding: KeyedProblem = {
    key,
    code,
    level,
    // Alerts leave the cluster, so they do not quote a service's output.
    title: code === "maintenance-overdue" ? "The maintenance is overdue" : withoutOutput(title),
    text: [...texts.map(withoutOutput), ...more].join(" "),
    ...given({ node, resource, command }),
    witnesses: [...new Set(all.flatMap(({ witness }) => witness ?? []))],
    causes: [...new Set(all.flatMap(({ causes }) => causes))].filter((cause) => cause !== key),
    urgency,
  };
  return [finding];
}

function bounded(found: readonly KeyedProblem[]): readonly KeyedProblem[] {
  const rest = found.slice(MAX_FINDINGS);
  if (rest.length === 0) return found;

  const [key, title] = ["further-problems", `There are ${rest.length} further problems`];
  const text = `${title}. "${commandLine("doctor")}" lists them.`;
  const level = rest.some((one) => one.level === 2) ? 2 : 1;
  const urgency = rest.some((one) => one.urgency !== "planned") ? "due" : "planned";
  return [
    ...found.slice(0, MAX_FINDINGS),
    { key, code: key, level, title, text, witnesses: [], causes: OUTAGES, urgency },
  ];
}
