// Finds the resources that have a pending operation on any member. The CIB cannot tell: it gets an operation only with
// its result.

import type { Element } from "../../kernel/cib/element.ts";
import { compareVersions, versionOf } from "../../kernel/cib/version.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { PeerRpc } from "./peer-rpc.ts";

/**
 * Read the CIB after this call, so that it has the results of the operations that are not listed. `complete` is false
 * if a member is silent, or has a newer CIB than this node.
 */
export async function collectPending(host: {
  readonly rpc: Pick<PeerRpc, "call">;
  readonly standing: QuorumState | undefined;
  readonly cib: Element;
}): Promise<NonNullable<StatusReport["pending"]>> {
  const members = host.standing?.view.members ?? [];
  const all = await Promise.all(members.map(({ id }) => host.rpc.call(id, "pending", {})));
  return {
    resources: [...new Set(all.flatMap((response) => response?.resources ?? []))],
    complete: all.every(
      (response) => response !== undefined && compareVersions(response.version, versionOf(host.cib)) <= 0,
    ),
  };
}
