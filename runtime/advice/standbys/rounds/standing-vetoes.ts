// Asks the agents of the primaries on this node whether they would hand over to their replicas. A question is about one
// such switchover, and a refusal is a veto. The vetoes are published in a node attribute, for the readiness assessment.
// See docs/internals/problems.md.

import { randomUUID } from "node:crypto";
import type { Element } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { idOf } from "../../../model/cib/elements.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { placementOn } from "../../../model/cib/placement.ts";
import { agentOf } from "../../../model/cib/resources.ts";
import { nodeState, nodeStates } from "../../../model/cib/status-section.ts";
import { redactPasswordsInValue } from "../../../model/embedded-passwords.ts";
import { oneLine } from "../../../model/one-line.ts";
import { presencesIn } from "../../../model/records/preflight/targets.ts";
import { primitivesById } from "../../../model/records/preflight.ts";
import { reportAttribute, VETOES_ATTRIBUTE } from "../../../model/records/resource-report.ts";
import { withoutOutput } from "../../../model/secrets.ts";
import { MAX_FAULTS } from "../../../model/status/readiness-schema.ts";
import { parseScore } from "../../../model/values/score.ts";
import type { AgentLink } from "../../../node/agent-link.ts";
import { reportedFailover } from "../../../protocol/failover-report.ts";
import { transientAttribute } from "../../../services/attributes/edits.ts";
import { YIELD_AFTER_MS } from "../../../services/executor/requests.ts";
import type { Veto } from "../vetoes.ts";

/**
 * The interval between two questions about one switchover. A refusal that lasts this long is "standing", and a fault.
 */
export const INTERVAL_MS = 60_000;
/**
 * The delay before the first question, so that the notifications of a new primary or replica go first. It is also the
 * interval after a refusal, so that a repair shows soon.
 */
export const RETRY_MS = 10_000;
/** The least time between two searches for due questions, however many primaries are monitored. */
const THROTTLE_MS = 5_000;
const MAX_REASON_CHARACTERS = 500;

export interface VetoDeps {
  readonly self: { readonly id: number; readonly name: string };
  readonly host: {
    readonly cib: Element;
    readonly agents: Pick<AgentLink, "request">;
    attribute(name: string, value: string | null): void;
    pendingAttribute(name: string): string | null | undefined;
  };
  readonly moment: () => Moment;
}

type Switchover = Pick<Veto, "resource" | "target">;

interface Question extends Switchover {
  dueMs: number;
  refusal?: { readonly reason: string; readonly firstMs: number; readonly lastMs: number } | undefined;
}

export class StandingVetoes {
  readonly #deps: VetoDeps;
  readonly #nowMs: () => number;
  readonly #signal: AbortSignal;
  #questions = new Map<string, Question>();
  #round: Promise<void> | undefined;
  #roundMs = Number.NEGATIVE_INFINITY;

  constructor(deps: VetoDeps, nowMs: () => number, signal: AbortSignal) {
    this.#deps = deps;
    this.#nowMs = nowMs;
    this.#signal = signal;
  }

  /** Asks the questions that are due. Call after a monitor, when the next monitor is furthest away. */
  async askDue(): Promise<void> {
    if (this.#nowMs() - this.#roundMs >= THROTTLE_MS) await this.#share(this.#nowMs());
  }

  async askAll(): Promise<void> {
    await this.#round;
    await this.#share(Number.POSITIVE_INFINITY);
  }

  /** Call after a change of the cluster. It withdraws the vetoes of switchovers that are no longer possible. */
  changed(): void {
    if ([...this.#questions.values()].some(({ refusal }) => refusal !== undefined)) this.#update();
  }

  /** Starts a round of questions, or joins the round that is running. */
  #share(dueByMs: number): Promise<void> {
    this.#round ??= this.#askEach(dueByMs).finally(() => {
      this.#round = undefined;
    });
    return this.#round;
  }

  async #askEach(dueByMs: number): Promise<void> {
    this.#roundMs = this.#nowMs();
    this.#update();

    for (const [key, question] of this.#questions) {
      if (question.dueMs > dueByMs || !this.#questions.has(key) || this.#signal.aborted) continue;
      await this.#renew(question);
      this.#update();
    }
  }

  /**
   * Asks one question. A new reason counts only if the agent repeats it word for word, which excludes a reason that
   * quotes a changing measurement.
   */
  async #renew(question: Question): Promise<void> {
    const reason = await this.#reasonOf(question);
    const known = question.refusal?.reason === reason ? question.refusal : undefined;
    const isConfirmed = reason !== undefined && (known !== undefined || reason === (await this.#reasonOf(question)));

    const lastMs = this.#nowMs();
    question.refusal = isConfirmed ? { reason, firstMs: known?.firstMs ?? lastMs, lastMs } : undefined;
    question.dueMs = lastMs + (isConfirmed ? RETRY_MS : INTERVAL_MS);
  }

  /** The agent's reason for a refusal, or undefined if it consents. Without an answer, the last reason stands. */
  async #reasonOf({ resource, target, refusal }: Question): Promise<string | undefined> {
    const request = { id: randomUUID(), resource, meta: { target, preview: "true" }, timeoutMs: YIELD_AFTER_MS };
    const outcome = await this.#deps.host.agents.request({ ...request, verb: "veto" });
    if (outcome.outcome === "done") return undefined;
    if (outcome.code !== "agent-refused") return refusal?.reason;

    // The reason goes into a node attribute, which every reader sees.
    return oneLine(redactPasswordsInValue(withoutOutput(outcome.reason)), MAX_REASON_CHARACTERS);
  }

  #update(): void {
    const questions = possibleSwitchovers(this.#deps).map((switchover): [string, Question] => {
      const key = JSON.stringify(switchover);
      return [key, this.#questions.get(key) ?? { ...switchover, dueMs: this.#nowMs() + RETRY_MS }];
    });
    this.#questions = new Map(questions);

    const vetoes = questions.flatMap(([, { resource, target, refusal }]): Veto[] => {
      if (refusal === undefined) return [];
      return [
        { resource, target, reason: refusal.reason, isStanding: refusal.lastMs - refusal.firstMs >= INTERVAL_MS },
      ];
    });
    if (!this.#signal.aborted) this.publish(vetoes);
  }

  publish(vetoes: readonly Veto[]): void {
    const { host, self } = this.#deps;
    const value = vetoes.length === 0 ? null : JSON.stringify(vetoes.slice(0, MAX_FAULTS));
    const committed = transientAttribute(host.cib, `${self.id}`, VETOES_ATTRIBUTE) ?? null;
    const pending = host.pendingAttribute(VETOES_ATTRIBUTE);
    if (value !== (pending === undefined ? committed : pending)) host.attribute(VETOES_ATTRIBUTE, value);
  }
}

/**
 * The switchovers from the primaries on this node to their ready replicas. Only plugins have a veto, and a resource
 * that is unmanaged or in maintenance does not fail over.
 */
function possibleSwitchovers({ self, host: { cib }, moment }: VetoDeps): Switchover[] {
  const primitives = primitivesById(configurationAt(cib, moment()));
  const nodes = nodeStates(cib).map((state) => ({ state, presences: presencesIn(state) }));

  return [...presencesIn(nodeState(cib, `${self.id}`))].flatMap(([resource, presence]) => {
    const primary = presence === "promoted" ? primitives.get(resource) : undefined;
    if (primary === undefined || !agentOf(primary).startsWith("ocf:systole:")) return [];
    if (placementOn({ id: `${self.id}`, name: self.name }, resource, cib, moment()).isUnmanaged) return [];

    // The assessment does not count on the other replicas anyway, such as one that is catching up.
    const failover = reportedFailover(transientAttribute(cib, `${self.id}`, reportAttribute(resource)));
    return nodes
      .filter(({ presences }) => presences.get(resource) === "running")
      .filter(({ state }) => (parseScore(transientAttribute(cib, idOf(state), `master-${resource}`) ?? "0") ?? 0) > 0)
      .map(({ state }) => ({ resource, target: state.attributes["uname"] ?? "" }))
      .filter(({ target }) => failover?.candidates.includes(target) ?? true);
  });
}
