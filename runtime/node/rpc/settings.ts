// Has all members of the view, this node among them, take a step of a change of their settings.

import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import type { SettingsMessage, SettingsStep } from "../../protocol/peer/settings.ts";
import { PeerQuestions } from "./peer-rpc.ts";

/** For a node to write and sync one small file, on a busy disk too. */
const PATIENCE_MS = 15_000;

/** What it takes. */
export interface SettingsExchangeOptions {
  readonly self: NodeId;
  readonly send: (to: NodeId, message: SettingsMessage) => void;
  /** The other members of the view. */
  readonly peers: () => readonly NodeId[];
  /** This node's own step: why it was not taken. Never rejects. */
  readonly take: (step: SettingsStep) => Promise<string | undefined>;
}

/** A member that has not taken a step. */
export interface Unwilling {
  readonly id: NodeId;
  /** To be read after its name. */
  readonly problem: string;
}

/** Asks other nodes for a step, and takes those that they ask for. */
export class SettingsExchange {
  readonly #options: SettingsExchangeOptions;
  readonly #questions = new PeerQuestions<{ readonly problem?: string }>();

  constructor(options: SettingsExchangeOptions) {
    this.#options = options;
  }

  /** Who has not taken it, by id. Never rejects, and takes no longer than a bounded time. */
  async everywhere(step: SettingsStep): Promise<readonly Unwilling[]> {
    const all = await Promise.all(this.#members().map((id) => this.#ask(id, step)));
    return all.filter((one) => one !== undefined);
  }

  #members(): readonly NodeId[] {
    const { self, peers } = this.#options;
    return [self, ...peers()].sort((one, other) => one - other);
  }

  /** Has one member take it. Never rejects. */
  async #ask(id: NodeId, step: SettingsStep): Promise<Unwilling | undefined> {
    const { self, send, take } = this.#options;
    const answer =
      id === self
        ? given({ problem: await take(step) })
        : await this.#questions.ask(id, PATIENCE_MS, (request) => send(id, { type: "settings-wanted", request, step }));
    const { problem } = answer ?? { problem: "does not answer. It is busy, or runs an earlier release" };
    return problem === undefined ? undefined : { id, problem };
  }

  /** A message of another node. */
  async hear(from: NodeId, message: SettingsMessage): Promise<void> {
    if (message.type === "settings-given") {
      const { request, problem } = message;
      this.#questions.answered(from, request, given({ problem }));
      return;
    }
    const problem = await this.#options.take(message.step);
    const { request } = message;
    this.#options.send(from, { type: "settings-given", request, ...given({ problem }) });
  }
}
