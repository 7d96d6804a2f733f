// Describes briefly what a configuration leaves unmanaged, so that the end of that can be noticed.

import { childNamed } from "../kernel/cib/element.ts";
import { cachedPerConfiguration } from "./cib/configuration.ts";
import { idOf } from "./cib/elements.ts";
import { unmanagedPrimitives } from "./cib/guest-holds.ts";
import { hasMode, nodeAttributes } from "./cib/node-attributes.ts";
import { propertiesIn } from "./cib/properties.ts";
import { checksumOf } from "./values/checksum.ts";

const CLUSTER = "*";
/** Begins the checksum that stands for more resources than MAX_LISTED. */
const MANY = "#";
const MAX_LISTED = 100;

export const nodeWord = (id: string): string => `@${id}`;
export const isWholeCluster = (word: string): boolean => word === CLUSTER || word.startsWith(MANY);

/**
 * What is unmanaged, as words: the cluster, or else nodes and primitives. The transient maintenance of a node that
 * keeps its services does not count.
 */
export const unmanagedScope = cachedPerConfiguration((configuration): string => {
  if (propertiesIn(configuration).maintenance) return CLUSTER;

  const nodes = childNamed(configuration.element, "nodes")?.children.map(idOf) ?? [];
  const ids = [...unmanagedPrimitives(configuration).keys()];
  return [
    ...nodes.filter((id) => hasMode(nodeAttributes(configuration, id), "maintenance")).map(nodeWord),
    ...(ids.length > MAX_LISTED ? [MANY + checksumOf(ids.join())] : ids),
  ].join(" ");
});

/** The words of the scope `before` that `after` lacks. */
export function resumedScope(before: string, after: string): string[] {
  return after === CLUSTER ? [] : before.split(" ").filter((word) => word !== "" && !after.split(" ").includes(word));
}
