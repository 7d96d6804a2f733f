// Reads the history without the cluster's own records, which the coordinator writes at any time.

import type { Cluster } from "../../runtime/client/mod.ts";

export async function operatorChanges({ cib }: Cluster) {
  return (await cib.history()).filter(({ who }) => !who.startsWith("coordinator "));
}
