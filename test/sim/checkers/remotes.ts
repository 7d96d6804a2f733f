// Checks that every remote node has returned. No operator helps: the repair cleans up services, and no connection.

import { ownerOf, remoteState } from "../../../runtime/services/remote/node-state.ts";
import type { Facts } from "../observations.ts";

/** Says what is missing; undefined when nothing is. */
export function remotesMissing({ remotes = [], members }: Facts): string | undefined {
  const cib = members[0]?.life?.cib;
  for (const { name, life } of remotes) {
    if (life === undefined) return `no daemon runs on ${name}`;
    if (life.isAskedToStop === true) return `the daemon of ${name} was asked to stop, and runs on`;
    if (cib === undefined || remoteState(cib, name)?.attributes["in_ccm"] !== "true") return `${name} is not online`;

    const owner = ownerOf(cib, name);
    const isAlive = members.some(({ id, life }) => id === owner?.member && life?.incarnation === owner.incarnation);
    if (!isAlive) return `${name} has no owner`;
  }
  return undefined;
}
