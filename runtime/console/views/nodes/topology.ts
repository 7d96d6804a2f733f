// Shared by the cards of "Nodes and fencing": the result of the query `topology`, and a key that tells when to reload.

import type { Snapshot } from "../../../web/contract.ts";
import type { QueryResult } from "../../../web/queries/table.ts";
import { configurationVersion } from "../../data/state.ts";

export type Topology = QueryResult<"topology">;

/**
 * A version for `useQuery`. It changes with the configuration, with the node that the console is connected to, and with
 * the states of the nodes, but not with the states of resources.
 */
export function membershipVersion({ status }: Snapshot): string {
  return [configurationVersion.value, status.localNode, ...status.nodes.map(({ state }) => state)].join(" ");
}
