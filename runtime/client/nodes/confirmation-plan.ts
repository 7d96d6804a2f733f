// Checks a manual confirmation of a fence before it is made.

import { findAnyNode } from "../../model/edits/plan.ts";
import { orThrow, refused } from "../../os/errors.ts";
import type { Connection } from "../connection.ts";
import { readStatus } from "../read-status.ts";
import { queryCib } from "../session.ts";

/**
 * Returns the exact name of the node. @throws SystoleError `not-found`; `stale` for a node that is evidently not off
 */
export async function confirmableNode(connection: Connection, name: string): Promise<string> {
  const node = orThrow(findAnyNode((await queryCib(connection)).cib, name)).name;
  const { state, kind } = (await readStatus(connection)).nodes.find((entry) => entry.name === node) ?? {};
  if (state === "online" || state === "shutting-down")
    throw refused(
      "stale",
      `${node} is ${kind === "member" ? "a member of" : "connected to"} the cluster, so it is not powered off. Nothing was confirmed.`,
    );
  return node;
}
