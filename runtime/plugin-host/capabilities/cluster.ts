// What a plugin may know of the cluster around it: nodes, attributes of nodes, and where the other instances of its clone run. All of it
// only looks; setting an attribute is in attributes.ts.

import { AgentError, type Cluster } from "../../../sdk/mod.ts";
import type { ClusterView } from "../types.ts";
import type { InstanceLimits } from "./limits.ts";

/** A capability that is dead after its call. */
export type Guard = <Arguments extends readonly unknown[], Result>(
  perform: (...args: Arguments) => Promise<Result>,
) => (...args: Arguments) => Promise<Result>;

/** For a plugin that runs where there is no CIB, such as a transport. */
export function viewOrRefuse(view: ClusterView | undefined): ClusterView {
  if (view === undefined) throw new AgentError("unimplemented", "Nothing is known of the cluster here.");
  return view;
}

/** `ctx.cluster` of one instance. */
export function grantedCluster(
  view: ClusterView | undefined,
  resource: string,
  limits: InstanceLimits,
  guard: Guard,
): Cluster {
  return {
    nodes: guard(async () => {
      limits.count("cluster");
      return viewOrRefuse(view).nodes();
    }),
    instances: guard(async () => {
      limits.count("cluster");
      return viewOrRefuse(view).instances(resource);
    }),
  };
}
