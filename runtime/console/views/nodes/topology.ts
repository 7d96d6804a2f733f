// What the cards of the view share: the type of a query, and the key for results that depend on the members.

import type { Snapshot } from "../../../web/contract.ts";
import type { QueryResult } from "../../../web/queries/table.ts";
import { configurationVersion } from "../../data/state.ts";

export type Topology = QueryResult<"topology">;

/** Changes with the configuration, the observer and the states of the nodes, but not with those of resources. */
export function membershipVersion({ status }: Snapshot): string {
  return [configurationVersion.value, status.localNode, ...status.nodes.map(({ state }) => state)].join(" ");
}
