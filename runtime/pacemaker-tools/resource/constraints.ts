// crm_resource --constraints and --stack: the locations and colocations around a resource.

import { type Element, element } from "../../kernel/cib/element.ts";
import { formatScore } from "../../model/values/score.ts";
import { compareText } from "../../model/values/text.ts";
import type { Cluster, Colocation } from "../../services/scheduler/mod.ts";
import type { Handler, ResourceCall } from "./call.ts";
import { clusterOf, requireResource } from "./state.ts";

/** The output under construction, in both formats: nested lists as text, and flat XML. */
interface Listing {
  readonly cluster: Cluster;
  readonly lines: string[];
  readonly elements: Element[];
}

type Side = "dependent" | "primary";

const opposite = (side: Side): Side => (side === "dependent" ? "primary" : "dependent");

/** The colocations that link a resource to its dependents, or to its primaries, sorted by the other resource's id. */
function colocationsOf({ colocations }: Cluster, id: string, side: Side): Colocation[] {
  const found = colocations.filter((colocation) => colocation[opposite(side)].id === id);
  return found.sort((a, b) => compareText(a[side].id, b[side].id));
}

/** The ids of all resources that are colocated with the named one, directly or not. */
export function dependentsOf(cib: Element, call: ResourceCall): string[] {
  const cluster = clusterOf(cib);
  const found = new Set([requireResource(cluster, call.resourceId()).definition.id]);
  for (const id of found) {
    for (const { dependent, score } of colocationsOf(cluster, id, "dependent")) if (score > 0) found.add(dependent.id);
  }
  return [...found].slice(1);
}

export const constraints: Handler = async (call) => {
  const cluster = clusterOf(await call.context.cib.read());
  const named = requireResource(cluster, call.resourceId());
  const resource = call.options.has("force") ? named.definition.id : named.service.id;
  const listing: Listing = { cluster, lines: [], elements: [] };
  addLocations(listing, resource, 0);
  for (const side of ["dependent", "primary"] as const)
    addColocations(listing, resource, 0, { side, seen: new Set(), recursive: call.options.has("stack", "recursive") });
  if (call.isXml) call.printElement(element("constraints", {}, listing.elements));
  else call.printLines(listing.lines);
};

const item = (depth: number, text: string): string => (depth === 0 ? text : `${"  ".repeat(depth)}* ${text}`);

function addLocations({ cluster, lines, elements }: Listing, rsc: string, depth: number): void {
  const locations = cluster.locations.filter(({ subject }) => subject.id === rsc).reverse();
  const all = locations.flatMap(({ origin, scores }) => {
    const id = origin.element ?? origin.constraint;
    return [...scores].map(([node, score]) => ({ node: node.name, rsc, id, score: formatScore(score) }));
  });
  if (all.length > 0) lines.push(item(depth, "Locations:"));
  for (const location of all) {
    lines.push(item(depth + 1, `Node ${location.node} (score=${location.score}, id=${location.id}, rsc=${rsc})`));
    elements.push(element("rsc_location", location));
  }
}

interface Walk {
  /** The end of each colocation that is followed. */
  readonly side: Side;
  readonly recursive: boolean;
  readonly seen: Set<string>;
}

function addColocations(listing: Listing, resource: string, depth: number, walk: Walk): void {
  const { side, recursive, seen } = walk;
  seen.add(resource);
  const colocations = colocationsOf(listing.cluster, resource, side);
  const heading = side === "dependent" ? `colocated with ${resource}` : `${resource} is colocated with`;
  if (colocations.length > 0) listing.lines.push(item(depth, `Resources ${heading}:`));
  for (const colocation of colocations) {
    const other = colocation[side].id;
    listing.elements.push(colocationElement(colocation));
    const text = seen.has(other) ? `id=${colocation.origin.constraint} - loop` : colocationText(colocation, side);
    listing.lines.push(item(depth + 1, `${other} (${text})`));
    if (seen.has(other)) continue;
    addLocations(listing, other, depth + 2);
    if (recursive) addColocations(listing, other, depth + 2, walk);
  }
}

function colocationText({ origin, score, primaryRole }: Colocation, side: Side): string {
  const hasRole = primaryRole === "Promoted" || primaryRole === "Unpromoted";
  const role = hasRole ? `, ${side === "dependent" ? "needs" : "with"} role=${primaryRole}` : "";
  return `score=${formatScore(score)}${role}, id=${origin.constraint}`;
}

function colocationElement(colocation: Colocation): Element {
  const { origin, dependent, primary, score, attribute, dependentRole, primaryRole } = colocation;
  return element("rsc_colocation", {
    id: origin.constraint,
    rsc: dependent.id,
    "with-rsc": primary.id,
    score: formatScore(score),
    "node-attribute": attribute === "#uname" ? undefined : attribute,
    "rsc-role": dependentRole,
    "with-rsc-role": primaryRole,
  });
}
