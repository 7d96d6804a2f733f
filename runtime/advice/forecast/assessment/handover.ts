// Asks each member once for the faults of the readiness assessment that it knows. Faults are kept only in memory. A
// node that restarts would otherwise forget them, and if it became the coordinator, it would clear them on all nodes.

import type { NodeId, View } from "../../../kernel/membership/view.ts";
import type { Fault } from "../../../model/status/readiness-schema.ts";

type Member = Pick<View["members"][number], "id" | "incarnation">;

export interface HandoverDeps {
  /** Undefined without a response. */
  readonly ask: (member: NodeId) => Promise<readonly Fault[] | undefined>;
  readonly adopt: (faults: readonly Fault[]) => void;
}

interface Question {
  readonly incarnation: number;
  isAnswered: boolean;
  pending?: Promise<void> | undefined;
}

export class Handover {
  readonly #deps: HandoverDeps;
  #questions: ReadonlyMap<NodeId, Question> = new Map();

  constructor(deps: HandoverDeps) {
    this.#deps = deps;
  }

  /** Call on every change, with the other members of the view. It asks those that have joined. */
  async track(peers: readonly Member[]): Promise<void> {
    const before = this.#questions;
    const questionOf = ({ id, incarnation }: Member): Question => {
      const known = before.get(id);
      return known?.incarnation === incarnation ? known : { incarnation, isAnswered: false };
    };
    this.#questions = new Map(peers.map((member) => [member.id, questionOf(member)]));

    const added = [...this.#questions].filter(([id, question]) => before.get(id) !== question);
    await Promise.all(added.map(([id, question]) => this.#ask(id, question)));
  }

  /** Call before an assessment. It asks the members again that have not responded. */
  async complete(): Promise<void> {
    const open = [...this.#questions].filter(([, { isAnswered }]) => !isAnswered);
    await Promise.all(open.map(([id, question]) => this.#ask(id, question)));
  }

  /**
   * Whether the member may know faults that this node lacks. An assessment must not be sent to it yet, or it would
   * erase them.
   */
  isAwaited(member: NodeId): boolean {
    return this.#questions.get(member)?.isAnswered === false;
  }

  #ask(member: NodeId, question: Question): Promise<void> {
    question.pending ??= this.#deps.ask(member).then((faults) => {
      question.pending = undefined;
      question.isAnswered = faults !== undefined;
      if (faults !== undefined) this.#deps.adopt(faults);
    });
    return question.pending;
  }
}
