// For `systole report`, each member of the view gives an account of itself, and who is asked collects them.

import type { NodeId } from "../../kernel/membership/view.ts";
import type { AccountFile, AccountMessage } from "../../protocol/peer/node-report.ts";
import { PeerQuestions } from "./peer-rpc.ts";

/** The log is read from a disk or from the journal, and some megabytes are on the way. */
const PATIENCE_MS = 30_000;

/** What it takes. */
export interface AccountExchangeOptions {
  readonly self: NodeId;
  readonly send: (to: NodeId, message: AccountMessage) => void;
  /** The other members of the view. */
  readonly peers: () => readonly NodeId[];
  readonly isTooOld?: (peer: NodeId) => boolean;
  /** Of this node. Never rejects. */
  readonly give: () => Promise<readonly AccountFile[]>;
}

/** What one member says. Without `files`, it did not answer: it is busy, or its release does not know the question. */
export interface Account {
  readonly from: NodeId;
  readonly files?: readonly AccountFile[];
}

/** Asks other nodes for accounts, and gives them one. */
export class AccountExchange {
  readonly #options: AccountExchangeOptions;
  readonly #questions: PeerQuestions<readonly AccountFile[]>;
  /** Several may ask at once, and one answer is work enough. */
  #giving: Promise<readonly AccountFile[]> | undefined;

  constructor(options: AccountExchangeOptions) {
    this.#options = options;
    this.#questions = new PeerQuestions(options.isTooOld);
  }

  /** By id of the node. Never rejects, and takes no longer than a bounded time. */
  async ask(): Promise<readonly Account[]> {
    const { self, peers } = this.#options;
    const own = this.#give().then((files): Account => ({ from: self, files }));
    const all = await Promise.all([own, ...peers().map((peer) => this.#ask(peer))]);
    return all.sort((one, other) => one.from - other.from);
  }

  async #ask(from: NodeId): Promise<Account> {
    const files = await this.#questions.ask(from, PATIENCE_MS, (request) =>
      this.#options.send(from, { type: "account-wanted", request }),
    );
    return files === undefined ? { from } : { from, files };
  }

  /** A message of another node. */
  async hear(from: NodeId, message: AccountMessage): Promise<void> {
    if (message.type === "account-given") this.#questions.answered(from, message.request, message.files);
    else this.#options.send(from, { type: "account-given", request: message.request, files: await this.#give() });
  }

  #give(): Promise<readonly AccountFile[]> {
    this.#giving ??= this.#options.give().finally(() => {
      this.#giving = undefined;
    });
    return this.#giving;
  }
}
