// Formats a clone as text: copies in an ordinary state are reduced to lists of nodes.

import { groupBy } from "../../kernel/objects.ts";
import { compareNames, isUnpromotedRole } from "../../model/values/text.ts";
import type { Node } from "../../services/scheduler/mod.ts";
import { unlistedGuests } from "../../services/scheduler/read.ts";
import {
  hasFailed,
  hasIgnoredFailure,
  highestRole,
  isActive,
  isManaged,
  isOnline,
  isRemoved,
  nodesOf,
  pendingFact,
  targetRoleOf,
} from "./conditions.ts";
import { type Item, remarks } from "./outline.ts";
import { headerRemarks, probeText } from "./primitive-text.ts";
import { isUnique, type Resource } from "./resources.ts";
import { isShownBlocked, shownCopies, showsNode, type View } from "./view.ts";

/** `copyItems` formats a copy in full. */
export function cloneItems(view: View, clone: Resource, copyItems: (copy: Resource) => Item[]): Item[] {
  const { definition, service } = clone;
  const copies = shownCopies(view, clone);
  if (definition.kind !== "clone" || copies.length === 0) return [];

  const notable = new Set(copies.filter((copy) => isNotable(view, copy)));
  const ordinary = copies.filter((copy) => !notable.has(copy) && isActive(view.cluster, copy, "fully"));
  const items = [
    ...[...notable].flatMap(copyItems),
    ...roleLines(clone, ordinary),
    ...stoppedLines(view, clone, ordinary),
  ];
  const kinds = [service.pool?.promotable && "promotable", isUnique(clone) && "unique"];
  const state = remarks(...kinds, ...headerRemarks(view, clone));
  return [{ header: `Clone Set: ${clone.id} [${definition.content.id}]${state}`, items }];
}

/** True if the copy needs a line of its own, because a list of nodes would hide something about it. */
function isNotable(view: View, copy: Resource): boolean {
  const { cluster } = view;
  const runs = isActive(cluster, copy, "partly");
  if (view.detail) return true;
  if (isUnique(copy)) return runs || !isRemoved(copy);
  if (view.pending && copy.instance !== undefined && pendingFact(copy.instance) !== undefined) return true;
  if (!runs) return false;

  const isPlain = isActive(cluster, copy, "fully") && isManaged(copy) && !isRemoved(copy);
  const isTroubled = copy.instances.some(
    (instance) => hasFailed(cluster, instance) || hasIgnoredFailure(instance) || isShownBlocked(view, instance),
  );
  const [node, ...others] = nodesOf(copy);
  return !isPlain || isTroubled || others.length > 0 || node === undefined || !isOnline(node);
}

function nodesLine(label: string, nodes: readonly Node[]): string[] {
  const names = nodes.map(({ name }) => name).sort(compareNames);
  return names.length === 0 ? [] : [`${label}: [ ${names.join(" ")} ]`];
}

function roleLines(clone: Resource, copies: readonly Resource[]): string[] {
  const isHeldBack = isUnpromotedRole(targetRoleOf(clone));
  return (["Promoted", "Unpromoted", "Started"] as const).flatMap((role) =>
    nodesLine(
      role === "Unpromoted" && isHeldBack ? `${role} (target-role)` : role,
      copies.filter((copy) => highestRole(copy) === role).flatMap(nodesOf),
    ),
  );
}

/** The nodes without a copy, unless all copies run as they should. */
function stoppedLines(view: View, clone: Resource, ordinary: readonly Resource[]): string[] {
  if (!view.inactive || view.detail || isUnique(clone) || ordinary.length >= (clone.service.pool?.size ?? 0)) return [];

  const occupied = new Set(nodesOf(clone));
  const free = candidateNodes(view, clone).filter((node) => !occupied.has(node) && showsNode(view, node));
  const isDisabled = targetRoleOf(clone)?.toLowerCase() === "stopped";
  const byLabel = groupBy(free, (node) => {
    const probe = probeText(view, clone.instances, node);
    return `Stopped${remarks(probe ?? (isDisabled && "disabled"))}`;
  });
  return [...byLabel.keys()].sort().flatMap((label) => nodesLine(label, byLabel.get(label) ?? []));
}

/**
 * The nodes on which the clone can be shown as stopped. In an opt-in cluster, these are only the nodes where it has
 * been probed. A bundle's node counts only if it has a <node> element.
 */
function candidateNodes({ cluster: { definitions, nodes, links } }: View, { instances }: Resource): Node[] {
  const probed = new Set(instances.flatMap(({ facts }) => facts.filter(({ known }) => known).map(({ node }) => node)));
  const unlisted = unlistedGuests(definitions);
  return nodes.filter((node) => {
    if (!definitions.properties.symmetric) return probed.has(node);
    return !unlisted.has(node.name) && links.get(node)?.connection.removed !== true;
  });
}
