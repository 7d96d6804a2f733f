// Violation: a node that knows that its view is not primary starts or promotes a resource, whatever the no-quorum-policy.

import type { Checker, Observation } from "../observations.ts";

export class ActionWithoutQuorum implements Checker {
  readonly name = "action-without-quorum";
  readonly sees = ["agent-call"] as const;

  see(seen: Observation): string | undefined {
    if (seen.seen !== "agent-call") return undefined;
    const { verb } = seen.call;
    if (verb !== "start" && verb !== "promote") return undefined;

    const quorumState = seen.node.life?.standing;
    if (quorumState === undefined) return `${seen.node.name} does ${verb} of ${seen.resource} before its first view`;
    if (!quorumState.established || quorumState.primary) return undefined;
    return `${seen.node.name} does ${verb} of ${seen.resource} in a view that is not primary: ${quorumState.reason}`;
  }
}
