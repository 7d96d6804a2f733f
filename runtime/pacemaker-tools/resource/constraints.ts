// crm_resource --constraints and --stack: the locations and colocations around a resource.

import { type Element, element } from "../../kernel/cib/element.ts";
import { formatScore } from "../../model/values/score.ts";
import { unpackConstraints } from "../../services/scheduler/plan.ts";
import { roleText } from "../../services/scheduler/state/roles.ts";
import { type Colocation, type Resource, Role } from "../../services/scheduler/state/state.ts";
import { topResource } from "../../services/scheduler/state/tree.ts";
import type { Handler, ResourceCall } from "./call.ts";
import { requireInstance, unpack } from "./state.ts";

/** The same facts as nested lists and as flat XML. */
interface Listing {
  readonly lines: string[];
  readonly elements: Element[];
}

type Side = "dependent" | "primary";

function withConstraints(cib: Element, call: ResourceCall): Resource {
  const cluster = unpack(cib);
  unpackConstraints(cluster);
  return requireInstance(cluster, call.resourceId());
}

/** The ids of all resources that are colocated with the named one, directly or not. */
export function dependentsOf(cib: Element, call: ResourceCall): string[] {
  const found = new Set([withConstraints(cib, call)]);
  for (const { withThis } of found) for (const { dependent, score } of withThis) if (score > 0) found.add(dependent);
  return [...found].slice(1).map(({ configId }) => configId);
}

export const constraints: Handler = async (call) => {
  const named = withConstraints(await call.context.cib.read(), call);
  const resource = call.options.has("force") ? named : topResource(named);
  const listing: Listing = { lines: [], elements: [] };
  addLocations(listing, resource, 0);
  for (const side of ["dependent", "primary"] as const)
    addColocations(listing, resource, 0, { side, seen: new Set(), recursive: call.options.has("stack", "recursive") });
  if (call.isXml) call.printElement(element("constraints", {}, listing.elements));
  else call.printLines(listing.lines);
  return "ok";
};

const item = (depth: number, text: string): string => (depth === 0 ? text : `${"  ".repeat(depth)}* ${text}`);

function addLocations({ lines, elements }: Listing, { id: rsc, locations }: Resource, depth: number): void {
  const all = locations
    .toReversed()
    .flatMap(({ id, nodes }) =>
      nodes.toReversed().map(({ node, score }) => ({ node: node.name, rsc, id, score: formatScore(score) })),
    );
  if (all.length > 0) lines.push(item(depth, "Locations:"));
  for (const one of all) {
    lines.push(item(depth + 1, `Node ${one.node} (score=${one.score}, id=${one.id}, rsc=${rsc})`));
    elements.push(element("rsc_location", one));
  }
}

interface Walk {
  /** The end of each colocation that is followed. */
  readonly side: Side;
  readonly recursive: boolean;
  readonly seen: Set<Resource>;
}

function addColocations(listing: Listing, resource: Resource, depth: number, walk: Walk): void {
  const { side, recursive, seen } = walk;
  seen.add(resource);
  const colocations = side === "dependent" ? resource.withThis : resource.thisWith;
  const heading = side === "dependent" ? `colocated with ${resource.id}` : `${resource.id} is colocated with`;
  if (colocations.length > 0) listing.lines.push(item(depth, `Resources ${heading}:`));
  for (const colocation of colocations) {
    const other = colocation[side];
    listing.elements.push(colocationElement(colocation));
    const text = seen.has(other) ? `id=${colocation.id} - loop` : colocationText(colocation, side);
    listing.lines.push(item(depth + 1, `${other.id} (${text})`));
    if (seen.has(other)) continue;
    addLocations(listing, other, depth + 2);
    if (recursive) addColocations(listing, other, depth + 2, walk);
  }
}

function colocationText({ id, score, primaryRole }: Colocation, side: Side): string {
  const hasRole = primaryRole === Role.Promoted || primaryRole === Role.Unpromoted;
  const role = hasRole ? `, ${side === "dependent" ? "needs" : "with"} role=${roleText(primaryRole)}` : "";
  return `score=${formatScore(score)}${role}, id=${id}`;
}

function colocationElement({
  id,
  dependent,
  primary,
  score,
  attribute,
  dependentRole,
  primaryRole,
}: Colocation): Element {
  const named = (role: Role) => (role === Role.Unknown ? undefined : roleText(role));
  return element("rsc_colocation", {
    id,
    rsc: dependent.id,
    "with-rsc": primary.id,
    score: formatScore(score),
    "node-attribute": attribute === "#uname" ? undefined : attribute,
    "rsc-role": named(dependentRole),
    "with-rsc-role": named(primaryRole),
  });
}
