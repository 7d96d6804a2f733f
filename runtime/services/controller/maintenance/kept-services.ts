// Makes sure that a service which may be running is probed, even where the configuration disables probes
// (enable-startup-probes=false, resource-discovery=never). Otherwise it would count as stopped, and start twice.
//
// Two sources name such services. A node reports its start records. And while any probe is disabled, the coordinator
// lists the services that a node leaves running in `systole-kept-services`; this covers services that the first release
// started, which have no start record. (`systole-kept-state` is another record: see returning.ts.)
//
// To get their probes, the scheduler is given a CIB with probes enabled, and the other probes are removed from its
// plan.

import { childNamed, childrenNamed, type Element, withAttributes, withChildren } from "../../../kernel/cib/element.ts";
import { memoize } from "../../../kernel/objects.ts";
import { type Configuration, cachedPerConfiguration, configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten } from "../../../model/cib/moment.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { KEPT_SERVICES, nodeRecord, nodeRecordEdits } from "../../../model/records/node-records.ts";
import { sameText } from "../../../model/values/text.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import type { Synapse, TransitionGraph } from "../../transition.ts";
import { type ControllerContext, configurationOf } from "../effects.ts";
import { activeResources, lastCallId } from "../status/history.ts";
import { type ConfiguredNode, isDown, isLeaving } from "../status/node-states.ts";
import { hasMigrationMark } from "../transition/broken-migrations.ts";
import { isProbe } from "../transition/operations.ts";
import { unmanagedServices } from "./unmanaged.ts";

const STARTUP_PROBES = "enable-startup-probes";
const DISCOVERY = "resource-discovery";

/**
 * Keeps each node's list up to date. A service stays on it until a later incarnation of the node has a result for it.
 */
export function recordKeptServices(context: ControllerContext): void {
  if (!context.primary) return;
  const configuration = configurationOf(context);
  for (const node of context.config.nodes) {
    const cib = context.writer.working;
    const id = `${node.id}`;
    const listed = keptOn(cib, id);
    const kept = skipsProbes(configuration) ? leftRunning(cib, configuration, id) : [];
    const pending = context.incarnationOf(node.id) === undefined ? listed : unprobedOn(cib, id);
    const wanted = [...new Set([...kept, ...pending])].sort().join(" ");
    if (wanted !== listed.join(" ")) context.writer.write(nodeRecordEdits(cib, id, KEPT_SERVICES, wanted || undefined));
  }
}

/**
 * The reason to refuse a node's maintenance, if any: without quorum its services cannot be listed, so nothing would
 * probe them later.
 */
export function refuseKeepServices(cib: Element, node: ConfiguredNode, isPrimary: boolean): string | undefined {
  if (isPrimary || !skipsProbes(configurationAt(cib, lastWritten(cib)))) return undefined;
  const listed = keptOn(cib, `${node.id}`);
  const unlisted = activeResources(cib, `${node.id}`).filter((resource) => !listed.includes(resource));
  if (unlisted.length === 0) return undefined;
  return `${node.name} has no quorum and probes are disabled, so ${unlisted.join(", ")} could start a second time later. Restore quorum first, or stop ${node.name} with its services.`;
}

/** The scheduler's input, with the probes of kept services enabled. Usually the working CIB itself. */
export function withKeptServicesProbed(context: ControllerContext): Element {
  const cib = context.writer.working;
  if (!skipsProbes(configurationOf(context))) return cib;

  const returning = context.config.nodes.filter(
    ({ id }) => context.incarnationOf(id) !== undefined && wantedOn(cib, `${id}`).length > 0,
  );
  if (returning.length === 0) return cib;

  const names = new Set(returning.flatMap(({ id }) => wantedOn(cib, `${id}`)).flatMap((id) => lineage(cib, id)));
  /** Whether this location constraint disables the probe of such a service on such a node. */
  const hidesKept = (location: Element): boolean => {
    const { node, rsc, [DISCOVERY]: discovery } = location.attributes;
    const isThere = node === undefined || returning.some(({ name }) => sameText(name, node));
    return discovery === "never" && isThere && (rsc === undefined || names.has(rsc));
  };
  const enable = (part: Element): Element => {
    if (part.name === "rsc_location") return hidesKept(part) ? withAttributes(part, { [DISCOVERY]: undefined }) : part;
    if (part.name === "nvpair" && part.attributes["name"] === STARTUP_PROBES)
      return withAttributes(part, { value: "true" });
    return HOLDS_PROBE_SETTINGS.has(part.name) ? withChildren(part, part.children.map(enable)) : part;
  };
  return enable(cib);
}

const HOLDS_PROBE_SETTINGS = new Set(["cib", "configuration", "crm_config", "cluster_property_set", "constraints"]);

/** Turns the other probes, which enable-startup-probes=false forbids, into pseudo actions. */
export function withOnlyKeptProbes(graph: TransitionGraph, context: ControllerContext): TransitionGraph {
  if (propertiesIn(configurationOf(context)).startupProbes) return graph;
  const cib = context.writer.working;
  const wanted = new Map(context.config.nodes.map(({ id }) => [`${id}`, new Set(wantedOn(cib, `${id}`))]));
  const withoutProbe = (synapse: Synapse): Synapse => {
    const { action } = synapse;
    if (!isProbe(action) || wanted.get(action.nodeId ?? "")?.has(action.primitive?.id ?? "")) return synapse;
    if (hasMigrationMark(action.primitive?.id ?? "", context)) return synapse;
    return { ...synapse, action: { ...action, kind: "pseudo" } };
  };
  return { ...graph, synapses: graph.synapses.map(withoutProbe) };
}

/** The services in the node's `systole-kept-services`. */
function keptOn(cib: Element, id: string): readonly string[] {
  return nodeRecord(cib, id, KEPT_SERVICES)?.split(" ") ?? [];
}

function unprobedOn(cib: Element, id: string): readonly string[] {
  return keptOn(cib, id).filter((resource) => lastCallId(cib, id, resource) <= 0 && isConfigured(cib, resource));
}

/** The configured services that must be probed on a node. */
function wantedOn(cib: Element, id: string): readonly string[] {
  const recorded = unobservedOn(cib, id).map((resource) => resource.id);
  return [...unprobedOn(cib, id), ...recorded.filter((resource) => isConfigured(cib, resource))];
}

/** Accepts clone instance ids too. */
export function isConfigured(cib: Element, resource: string): boolean {
  return lineage(cib, resource).length > 0;
}

/**
 * The services that the node has left running, or would if it stopped now. Unmanaged services are listed in advance,
 * because the last nodes to leave have no quorum to write the list.
 */
function leftRunning(cib: Element, configuration: Configuration, id: string): readonly string[] {
  const state = nodeState(cib, id);
  const isGoing = state !== undefined && (isLeaving(state) || isDown(state));
  return isGoing ? activeResources(cib, id) : unmanagedServices(cib, configuration, id);
}

/** Whether the configuration disables any probe. */
export const skipsProbes = cachedPerConfiguration((configuration) => {
  const locations = childrenNamed(childNamed(configuration.element, "constraints"), "rsc_location");
  const hasNever = locations.some(({ attributes }) => attributes[DISCOVERY] === "never");
  return hasNever || !propertiesIn(configuration).startupProbes;
});

/** The lineage of each primitive, cached per <resources>. */
const lineagesById = memoize((resources: Element) => new Map(lineagesIn(resources, [])));

/** The ids of a primitive and of the groups and clones around it; none if it is not configured. */
function lineage(cib: Element, instance: string): readonly string[] {
  const resources = configSection(cib, "resources");
  if (resources === undefined) return [];
  return lineagesById(resources).get(baseId(instance)) ?? [];
}

function lineagesIn(parent: Element, around: readonly string[]): [string, readonly string[]][] {
  return parent.children.flatMap((child): [string, readonly string[]][] => {
    const id = child.attributes["id"] ?? "";
    return child.name === "primitive" ? [[id, [...around, id]]] : lineagesIn(child, [...around, id]);
  });
}
