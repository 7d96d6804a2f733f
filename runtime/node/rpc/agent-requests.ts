// Brings an operator action or a veto to the executor of any member, and its outcome back.

import { randomUUID } from "node:crypto";
import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import type { AgentMessage, AgentQuestion } from "../../protocol/peer/agent-requests.ts";
import type { AgentRequest, RequestOutcome } from "../../services/messages.ts";
import { PeerQuestions } from "./peer-rpc.ts";

/** The first feature level that knows these messages. */
export const LEVEL_OF_AGENT_REQUESTS = 5;
/** The executor answers within the request's timeout; this is for the way there and back. */
const TRANSIT_MS = 5_000;

export interface AgentExchangeOptions {
  readonly self: NodeId;
  readonly send: (to: NodeId, message: AgentMessage) => void;
  /** Asks the executor of this node. Never rejects. */
  readonly askAgent: (request: AgentRequest) => Promise<RequestOutcome>;
}

export class AgentExchange {
  readonly #options: AgentExchangeOptions;
  readonly #questions = new PeerQuestions<RequestOutcome>();

  constructor(options: AgentExchangeOptions) {
    this.#options = options;
  }

  /** Sent once and never repeated: an action need not be idempotent. Undefined if no answer came in time. */
  ask(node: NodeId, question: AgentQuestion): Promise<RequestOutcome | undefined> {
    if (node === this.#options.self) return this.#askHere(question);
    return this.#questions.ask(node, question.timeoutMs + TRANSIT_MS, (request) =>
      this.#options.send(node, { type: "agent-wanted", request, question }),
    );
  }

  /** A message of another node. */
  async hear(from: NodeId, message: AgentMessage): Promise<void> {
    const { request } = message;
    if (message.type === "agent-given") this.#questions.answered(from, request, message.outcome);
    else this.#options.send(from, { type: "agent-given", request, outcome: await this.#askHere(message.question) });
  }

  #askHere({ resource, call, timeoutMs }: AgentQuestion): Promise<RequestOutcome> {
    const meta =
      call.verb === "action"
        ? { action: call.action }
        : given({ target: call.target, preview: call.isPreview && "true" });
    return this.#options.askAgent({ id: randomUUID(), resource, verb: call.verb, meta, timeoutMs });
  }
}
