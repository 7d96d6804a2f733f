// Detects maintenance mode, for several checkers.

import { childNamed, childrenNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import type { NodeFacts } from "../observations.ts";

/** The cluster or this node is in maintenance. `stop --keep-services` sets the node's attribute in the status. */
export function isUnmanaged(cib: Element, { id }: { readonly id: NodeFacts["id"] | string }): boolean {
  const configuration = childNamed(cib, "configuration");
  const state = childNamed(childNamed(cib, "status"), "node_state", `${id}`);
  const owners = [
    childNamed(childNamed(configuration, "nodes"), "node", `${id}`),
    childNamed(state, "transient_attributes"),
  ];
  return (
    isSet(childrenNamed(childNamed(configuration, "crm_config"), "cluster_property_set"), "maintenance-mode") ||
    owners.some((owner) => isSet(childrenNamed(owner, "instance_attributes"), "maintenance"))
  );
}

function isSet(sets: readonly Element[], name: string): boolean {
  return sets.some(({ children }) =>
    children.some(({ attributes }) => attributes["name"] === name && attributes["value"] === "true"),
  );
}
