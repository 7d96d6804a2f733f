// Violation: a node that knows that its view is not primary starts or promotes a resource, whatever the
// no-quorum-policy.

import type { Checker, Observation } from "../observations.ts";

export class ActionWithoutQuorum implements Checker {
  readonly name = "action-without-quorum";
  readonly sees = ["agent-call", "link-call"] as const;

  see(seen: Observation): string | undefined {
    // A remote node knows no quorum. Its owner answers for the call when it sends it.
    if ((seen.seen !== "agent-call" && seen.seen !== "link-call") || seen.node.isRemote) return undefined;
    const { verb, resource } = seen.call;
    if (verb !== "start" && verb !== "promote") return undefined;

    const quorumState = seen.node.life?.standing;
    if (quorumState === undefined) return `${seen.node.name} does ${verb} of ${resource.id} before its first view`;
    if (!quorumState.established || quorumState.primary) return undefined;
    return `${seen.node.name} does ${verb} of ${resource.id} in a view that is not primary: ${quorumState.reason}`;
  }
}
