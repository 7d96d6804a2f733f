// What happened, as all members of the view have written it down: who is asked asks the others, and puts the answers in one row.

import type { NodeId } from "../../kernel/membership/view.ts";
import type { EventMessage, EventQuestion } from "../../protocol/peer/events.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import { PeerQuestions } from "./peer-rpc.ts";

/** A node that is not busy answers in a fraction of this. */
const PATIENCE_MS = 5_000;
/** Each question reads some megabytes. */
const MAX_SEARCHES = 4;
/** The members write down the same change of the view, each on its own. */
const SAME_WITHIN_MS = 2_000;

/** What it takes. */
export interface EventExchangeOptions {
  readonly send: (to: NodeId, message: EventMessage) => void;
  /** The other members of the view. */
  readonly peers: () => readonly NodeId[];
  readonly isTooOld?: (peer: NodeId) => boolean;
  /** Looks on this node. */
  readonly find: (question: EventQuestion) => Promise<readonly ClusterEvent[]>;
}

/** What was found, oldest first, and who did not answer. */
export interface EventAnswer {
  readonly events: readonly ClusterEvent[];
  readonly silent: readonly NodeId[];
}

/** Asks other nodes for events, and answers them. */
export class EventExchange {
  readonly #options: EventExchangeOptions;
  readonly #questions: PeerQuestions<readonly ClusterEvent[]>;
  #searching = 0;

  constructor(options: EventExchangeOptions) {
    this.#options = options;
    this.#questions = new PeerQuestions(options.isTooOld);
  }

  /** Never rejects. */
  async ask(question: EventQuestion): Promise<EventAnswer> {
    const peers = [...this.#options.peers()].sort((a, b) => a - b);
    const asked = peers.map((id) =>
      this.#questions.ask(id, PATIENCE_MS, (request) =>
        this.#options.send(id, { type: "events-wanted", request, question }),
      ),
    );
    const [own, ...others] = await Promise.all([this.#options.find(question), ...asked]);
    const events = inOneRow([own, ...others.map((list) => list ?? [])]);
    return { events: events.slice(-question.limit), silent: peers.filter((_, at) => others[at] === undefined) };
  }

  /** A message of another node. Who asks too much at once gets no answer. */
  async hear(from: NodeId, message: EventMessage): Promise<void> {
    if (message.type === "events-given") {
      this.#questions.answered(from, message.request, message.events);
      return;
    }
    if (this.#searching >= MAX_SEARCHES) return;
    this.#searching += 1;
    try {
      const events = await this.#options.find(message.question);
      this.#options.send(from, { type: "events-given", request: message.request, events });
    } finally {
      this.#searching -= 1;
    }
  }
}

function inOneRow(lists: readonly (readonly ClusterEvent[])[]): ClusterEvent[] {
  const last = new Map<string, number>();
  return lists
    .flat()
    .sort((one, other) => one.epochMs - other.epochMs)
    .filter(({ epochMs, code, text }) => {
      const key = `${code} ${text}`;
      const before = last.get(key);
      last.set(key, epochMs);
      return before === undefined || epochMs - before > SAME_WITHIN_MS;
    });
}
