// `ctx.cluster`: a read-only view of the nodes and of the clone's instances.

import { AgentError } from "../../../sdk/errors.ts";
import type { Cluster } from "../../../sdk/mod.ts";
import type { ClusterReader } from "../types.ts";
import type { InstanceLimits } from "./limits.ts";

/** Wraps a capability function, for example to revoke it when its call ends. */
export type Guard = <Arguments extends readonly unknown[], Result>(
  perform: (...args: Arguments) => Promise<Result>,
) => (...args: Arguments) => Promise<Result>;

/** Returns the reader of the cluster's state. Throws where there is no CIB, as in a transport. */
export function viewOrRefuse(view: ClusterReader | undefined): ClusterReader {
  if (view === undefined) throw new AgentError("unimplemented", "Cluster information is not available here.");
  return view;
}

export function ownAttribute(view: ClusterReader | undefined, node: string, name: string): string | undefined {
  const value = view?.attribute(node, name);
  return typeof value === "string" ? value : undefined;
}

export function grantedCluster(
  view: ClusterReader | undefined,
  resource: string,
  limits: InstanceLimits,
  guard: Guard,
): Cluster {
  return {
    nodes: guard(async () => {
      limits.count("cluster");
      return viewOrRefuse(view).nodes(resource);
    }),
    instances: guard(async () => {
      limits.count("cluster");
      return viewOrRefuse(view).instances(resource);
    }),
  };
}
