// Adds monitor reports (records/resource-report.ts) to the status, and formats them.

import { given } from "../../kernel/objects.ts";
import { unknownStateText } from "../history/unknown-state.ts";
import { isDegradedBy, readReport, reportAttribute } from "../records/resource-report.ts";
import type { ResourceOnNode } from "./history.ts";
import { cannotTell, isObserved } from "./kinds.ts";
import type { NodeFacts } from "./nodes.ts";
import type { Activity, ResourceStatus } from "./schema.ts";

/**
 * Whether the instance is known to run. The report of any other instance is stale, because the attribute and the
 * history are not written together.
 */
export function isReporting(activity: Activity): boolean {
  const { role, failed, pending } = activity;
  return role !== "Stopped" && !failed && isObserved(activity) && pending !== "stopping";
}

export function isDegraded(activity: Activity): boolean {
  return activity.degraded !== undefined && isReporting(activity);
}

export function withReports(histories: readonly ResourceOnNode[], nodes: readonly NodeFacts[]): ResourceOnNode[] {
  const attributes = new Map(nodes.map((node) => [node.name, node.attributes]));
  return histories.map((history) => {
    const { node, base, activity } = history;
    const text = attributes.get(node)?.get(reportAttribute(base));
    if (text === undefined || !isReporting(activity)) return history;
    return { ...history, activity: { ...activity, ...readReport(text) } };
  });
}

/** An instance that works but needs attention. */
export interface Degradation {
  readonly resource: string;
  readonly node: string;
  /** May be empty. */
  readonly reason: string;
  /** It does not serve, and no other instance in its role does. */
  readonly isOutage: boolean;
  /** Its monitor cannot tell. */
  readonly isAssumed?: boolean | undefined;
  /** Its agent cannot be called. */
  readonly isUncallable?: boolean | undefined;
}

/** All degraded instances, by report or by OCF exit code. */
export function degradations(resources: readonly ResourceStatus[]): Degradation[] {
  return resources.flatMap(({ id, activities, members }) => [
    ...activities.filter(isDegraded).map(({ instance = id, node, role, degraded = "", degradedBy, assumed }) => ({
      resource: instance,
      node,
      reason: degraded,
      ...(assumed && { isAssumed: true }),
      ...(isDegradedBy({ degraded, ...given({ degradedBy }) }, "uncallable") && { isUncallable: true }),
      isOutage:
        role !== "Unpromoted" &&
        activities.every((other) => other.role !== role || other.unavailable !== undefined || !isReporting(other)),
    })),
    ...degradations(members),
  ]);
}

/** "db is degraded on n2: it does not stream from n1" */
export function degradationText({ resource, node, reason }: Omit<Degradation, "isOutage">): string {
  return `${resource} is degraded on ${node}${reason === "" ? "" : `: ${reason}`}`;
}

/** "The state of db on n2 is unknown. Its monitor cannot tell: …", for each probe that cannot tell. */
export function unknownStateTexts(resources: readonly ResourceStatus[]): string[] {
  return resources.flatMap(({ id, activities, members }) => [
    ...activities.filter(cannotTell).map(({ node, degraded = "" }) => unknownStateText(id, node, degraded)),
    ...unknownStateTexts(members),
  ]);
}

export interface InstanceWarning {
  readonly resource: string;
  readonly node: string;
  readonly warning: string;
}

export function instanceWarnings(resources: readonly ResourceStatus[]): InstanceWarning[] {
  return resources.flatMap(({ id, activities, members }) => [
    ...activities.flatMap(({ instance = id, node, warning }) => (warning ? { resource: instance, node, warning } : [])),
    ...instanceWarnings(members),
  ]);
}

/** "db on n2: Replaced data is kept in /srv/db.kept-20300101T000000Z." */
export function warningText({ resource, node, warning }: InstanceWarning): string {
  return `${resource} on ${node}: ${warning}`;
}

/** "n2: streaming, lag 1.5 MiB, lag 40 ms"; undefined if its monitor reported neither detail nor figures. */
export function instanceText({ node, instance, detail, figures = {} }: Activity): string | undefined {
  const parts = [...(detail === undefined ? [] : [detail]), ...Object.entries(figures).map(figureText)];
  if (parts.length === 0) return undefined;
  return `${instance === undefined ? node : `${node} [${instance}]`}: ${parts.join(", ")}`;
}

/** Ascending: each unit with its size in the first. */
type Scale = readonly (readonly [unit: string, size: number])[];

/** By the last word of a figure's name. */
const SCALES: ReadonlyMap<string, Scale> = new Map([
  ["bytes", ["B", "KiB", "MiB", "GiB", "TiB"].map((unit, power) => [unit, 1024 ** power] as const)],
  ["ms", Object.entries({ ms: 1, s: 1_000, min: 60_000, h: 3_600_000 })],
  ["seconds", Object.entries({ s: 1, min: 60, h: 3_600 })],
  ["percent", Object.entries({ "%": 1 })],
]);

/** "lag 1.5 MiB" */
export function figureText([name, value]: readonly [string, number]): string {
  const words = name.split(/(?=[A-Z])/).map((word) => word.toLowerCase());
  const scale = SCALES.get(words.at(-1) ?? "") ?? [];
  const step = scale.findLast(([, size], at) => at === 0 || size <= Math.abs(value));
  if (step === undefined) return `${words.join(" ")} ${Number(value.toFixed(3))}`;
  const [unit, size] = step;
  return [...words.slice(0, -1), Number((value / size).toFixed(1)), unit].join(" ");
}
