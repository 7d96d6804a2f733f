// Violation: a device's response for one incarnation is delivered to another, which would take it for the response to
// its own call.

import type { Incarnation } from "../../../runtime/kernel/membership/view.ts";
import type { Checker, Observation } from "../observations.ts";

export class AnswerToAnotherLife implements Checker {
  readonly name = "answer-to-another-life";
  readonly sees = ["send"] as const;
  /** CALLER CALLEE NUMBER: the incarnation that last used this call number. */
  readonly #callers = new Map<string, Incarnation>();

  see(seen: Observation): string | undefined {
    if (seen.seen !== "send") return undefined;
    const { node, to, message } = seen;
    if (message.type === "device-call") {
      this.#callers.set(`${node.id} ${to} ${message.call.id}`, seen.incarnation);
      return undefined;
    }
    if (message.type !== "device-outcome") return undefined;
    const asker = this.#callers.get(`${to} ${node.id} ${message.id}`);
    const present = node.life?.standing?.view.members.find(({ id }) => id === to)?.incarnation;
    if (present === undefined || present === asker) return undefined;
    return `${node.name} answers call ${message.id}, which life ${asker ?? "?"} of node ${to} has made, to its life ${present}`;
  }
}
