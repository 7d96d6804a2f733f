// Reads the history without the cluster's own records, which the coordinator writes at any time.

import type { Connection } from "../../runtime/client/connection.ts";
import type { Cluster } from "../../runtime/client/mod.ts";

export async function operatorChanges(source: Cluster | Connection) {
  const changes =
    "cib" in source ? await source.cib.history() : (await source.call("cib-history", { limit: 1000 })).changes;
  return changes.filter(({ who }) => !who.startsWith("coordinator "));
}
