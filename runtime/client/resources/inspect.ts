// Collects all that explains one resource, from a single reading of the CIB. Secrets are redacted.

import { given } from "../../kernel/objects.ts";
import { isPartialView, PLAN_UNKNOWN } from "../../model/acl/partial.ts";
import { isPromotable } from "../../model/cib/pools.ts";
import { baseId, type ConfiguredResource, primitivesOf } from "../../model/cib/resources.ts";
import { type DependencyGraph, dependencyGraph } from "../../model/dependencies.ts";
import { findStatus } from "../../model/edits/move.ts";
import { findResource } from "../../model/edits/plan.ts";
import { oneLine } from "../../model/one-line.ts";
import { KINDS, referenceOf, SANDBOXED_KINDS } from "../../model/plugin-kinds.ts";
import { hasCode, orThrow } from "../../os/errors.ts";
import { MAX_EVENTS } from "../../protocol/peer/events.ts";
import { explainedNodes } from "../../services/scheduler/explain.ts";
import type { ReportLine } from "../../services/scheduler/mod.ts";
import type { Connection } from "../connection.ts";
import { ignoring } from "../errors.ts";
import { explanationLines, reportOn } from "../explain.ts";
import { queryReport } from "../session.ts";
import { DESCRIBE_TIMEOUT_MS } from "../timeouts.ts";
import {
  operationsOf,
  type Readings,
  type ResourceConfiguration,
  type ResourceDetails,
  resourceDetails,
} from "./details.ts";
import { recordedRuns, type TimedOperation, timedOperation } from "./durations.ts";
import { type Settings, settingsOf } from "./settings.ts";
import { chosen, redactedReadings } from "./show.ts";

const MAX_REASON_LINES = 500;
const MAX_LINE_LENGTH = 2_000;
/** Short: the events only supply durations, which are not worth a long wait for a member that does not respond. */
const EVENTS_TIMEOUT_MS = 2_000;

export interface Placement {
  /** The output of `systole resource why`. A line of depth 0 starts a statement. */
  readonly lines: readonly ReportLine[];
  /** The nodes that were not chosen, for a resource that runs on one node. */
  readonly rejected: readonly { readonly nodes: readonly string[]; readonly reason: string }[];
}

export interface Configured extends Pick<ResourceDetails, "description" | "tags" | "constraints" | "fenceLevels"> {
  readonly graph: DependencyGraph;
  readonly operations: readonly TimedOperation[];
  /** The resource's settings. For a clone of a primitive, also the primitive's. */
  readonly settings: readonly Settings[];
  readonly plugin?: { readonly kind: string; readonly name: string };
}

export interface Inspection {
  readonly epochMs: number;
  readonly placement: Placement;
  /** Absent for an orphan, and for a resource that a bundle implies. */
  readonly configured?: Configured;
}

/** @throws SystoleError `not-found` */
export async function inspectResource(connection: Connection, id: string): Promise<Inspection> {
  const report = await queryReport(connection);
  const place = findResource(report.cib, id);
  const readings = await redactedReadings(connection, report, "refused" in place ? [] : chosen(report.cib, id));
  if (findStatus(readings.status.resources, id) === undefined) orThrow(place);
  const [resource] = "refused" in place ? [] : chosen(readings.cib, id);
  return {
    epochMs: report.epochMs,
    ...given({ configured: resource && (await configured(connection, resource, readings)) }),
    placement: placementOf(readings, id),
  };
}

export function placementOf({ cib, status }: Omit<Readings, "definitions">, id: string): Placement {
  if (isPartialView(cib)) return { lines: [{ depth: 0, text: PLAN_UNKNOWN }], rejected: [] };

  try {
    const report = reportOn(cib, Math.floor(status.epochMs / 1_000), { resource: id, brief: true });
    const hasFailed = (instance: string, node: string): boolean =>
      findStatus(status.resources, baseId(instance))?.activities.some(
        (activity) => activity.node === node && activity.failed,
      ) === true;
    const all = explanationLines(report, status, hasFailed).filter(({ text }) => text !== "");
    const rest = all.length - MAX_REASON_LINES;
    const lines = all
      .slice(0, MAX_REASON_LINES)
      .map(({ depth, text }) => ({ depth, text: oneLine(text.replace(/^- /, ""), MAX_LINE_LENGTH) }));
    const first = report.all.find(({ resource }) => resource === report.instances[0]?.resource);

    // List the rejected nodes only for a resource that is placed on one node, and without the changes that would allow
    // them.
    const others =
      first?.node === undefined || first.room !== undefined
        ? []
        : explainedNodes({ ...first, nodes: first.nodes.map((node) => ({ ...node, changes: [] })) });
    return {
      lines: rest > 0 ? [...lines, { depth: 0, text: `${rest} more lines: systole resource why ${id}` }] : lines,
      rejected: others.flatMap(({ names, text }) =>
        text === undefined ? [] : { nodes: names, reason: oneLine(text) },
      ),
    };
  } catch (error) {
    // The scheduler knows the instances of an orphaned clone under other ids.
    if (hasCode(error, "not-found")) return { lines: [], rejected: [] };
    throw error;
  }
}

async function configured(
  connection: Connection,
  resource: ConfiguredResource,
  readings: Readings,
): Promise<Configured> {
  const details = resourceDetails(resource, readings);
  const { description, tags, constraints, fenceLevels, members } = details;
  const primitives = primitivesOf(resource);
  const cloned = details.kind === "group" ? undefined : members.find(({ kind }) => kind === "primitive");
  const agent = (cloned ?? details).agent;
  const plugin = agent === undefined ? undefined : primitives.flatMap(pluginOf)[0];

  const [operations, declared] = await Promise.all([
    timedOperations(connection, primitives, readings),
    agent === undefined ? [] : declaredParameters(connection, plugin ? referenceOf(plugin.kind, plugin.name) : agent),
  ]);

  return {
    ...given({ description: description && oneLine(description, MAX_LINE_LENGTH), plugin }),
    tags,
    constraints: constraints.map(({ id, text }) => ({ id, text: oneLine(text, MAX_LINE_LENGTH) })),
    fenceLevels,
    graph: dependencyGraph(readings.cib, resource.id),
    operations,
    settings: cloned
      ? [settingsOf(details), settingsOf(withoutInherited(cloned, details), declared)]
      : [settingsOf(details, declared)],
  };
}

function withoutInherited(member: ResourceConfiguration, clone: ResourceConfiguration): ResourceConfiguration {
  const own = Object.entries(member.meta).filter(([name, value]) => clone.meta[name] !== value);
  return { ...member, meta: Object.fromEntries(own) };
}

function pluginOf({ config }: ConfiguredResource) {
  return SANDBOXED_KINDS.flatMap((kind) => {
    const name = KINDS[kind].usedBy(config);
    return name === undefined ? [] : { kind, name };
  });
}

/** Empty for an agent that is not installed on this node, or has no metadata. */
async function declaredParameters(connection: Connection, name: string) {
  const request = connection.call("plugin-describe", { name }, { timeoutMs: DESCRIBE_TIMEOUT_MS });
  return (await request.catch(ignoring("not-found")))?.plugins[0]?.parameters ?? [];
}

async function timedOperations(
  connection: Connection,
  primitives: readonly ConfiguredResource[],
  { cib, definitions, status }: Readings,
): Promise<TimedOperation[]> {
  const ids = primitives.map(({ id }) => id);
  const query = { sinceEpochMs: 0, untilEpochMs: status.epochMs, resources: ids, limit: MAX_EVENTS };
  // Without an answer, the status section still has the latest runs.
  const logged = await connection.call("events", query, { timeoutMs: EVENTS_TIMEOUT_MS }).catch(ignoring("no-answer"));
  const runs = recordedRuns(cib, logged?.events ?? [], new Set(ids));
  return primitives.flatMap((primitive) => {
    const implicit = ["start", "stop", ...(isInPromotable(primitive) ? ["promote", "demote"] : [])];
    return operationsOf(definitions, primitive.id, implicit).map((operation) =>
      timedOperation(primitive.id, operation, runs),
    );
  });
}

function isInPromotable({ parent }: ConfiguredResource): boolean {
  return parent !== undefined && (isPromotable(parent) || isInPromotable(parent));
}
