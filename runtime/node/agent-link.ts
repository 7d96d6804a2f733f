// Connects resource agents to the node machine for everything but regular operations: actions, vetoes, shared records,
// rechecks and diagnoses.
//
// A veto is an agent's refusal of a switchover or a stop. A shared record is a value in the CIB that the instances of
// one resource share.

import { randomUUID } from "node:crypto";
import { given } from "../kernel/objects.ts";
import type { Waiters } from "../os/waiters.ts";
import type { AgentRequest, NodeInput, RequestOutcome } from "../services/messages.ts";
import { RECORD_DIFFERS } from "../services/shared-records.ts";

export class AgentLink {
  readonly #input: (input: NodeInput) => void;
  readonly #outcomes: Waiters<RequestOutcome>;

  constructor(input: (input: NodeInput) => void, outcomes: Waiters<RequestOutcome>) {
    this.#input = input;
    this.#outcomes = outcomes;
  }

  /** Runs an operator action or a veto. */
  request(request: AgentRequest): Promise<RequestOutcome> {
    return this.#submit(request.id, { type: "agent-request", request });
  }

  /** Compare-and-swap of a resource's shared record. Rejects without quorum, and when the outcome is unknown. */
  async replaceRecord(
    resource: string,
    expected: string | undefined,
    value: string,
    remote?: string,
  ): Promise<boolean> {
    const id = randomUUID();
    const outcome = await this.#submit(id, {
      type: "record-replace",
      id,
      resource,
      expected,
      value,
      ...given({ remote }),
    });
    if (outcome.outcome === "refused" && outcome.code !== RECORD_DIFFERS) throw new Error(outcome.reason);
    return outcome.outcome === "done";
  }

  /** Brings the next recurring monitor forward. */
  recheck(resource: string, afterMs: number, isEvent = false): void {
    this.#input({ type: "recheck", resource, afterMs, isEvent });
  }

  /** Sets the text to report if the call with this id times out. */
  diagnose(callId: number, text: string): void {
    this.#input({ type: "diagnosis", callId, text });
  }

  #submit(id: string, input: NodeInput): Promise<RequestOutcome> {
    const outcome = this.#outcomes.wait(id);
    this.#input(input);
    return outcome;
  }
}
