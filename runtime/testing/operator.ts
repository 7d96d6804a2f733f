// Operator requests to the agents of a test cluster: actions, and vetoes before a planned switchover.

import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import type { AgentRequest, RequestOutcome } from "../services/messages.ts";
import { schedule } from "../services/scheduler/schedule.ts";
import { type Promoted, switchoversOf } from "../services/switchovers.ts";
import { md5Hex } from "../sim/hashes.ts";
import type { Machine } from "./machine.ts";
import type { Stage } from "./stage.ts";

/** In virtual time. An action that hangs must fail its test. */
const REQUEST_TIMEOUT_MS = 30_000;
const POLL_MS = 50;

/** The agent refused or was unreachable. */
class Refusal extends Error {
  override readonly name = "Refusal";
  readonly code: string;

  constructor(code: string, text: string) {
    super(text);
    this.code = code;
  }
}

export interface PlannedChange {
  /** The node that receives the command. */
  readonly at: Machine;
  readonly cib: Element;
  readonly next: Element;
  /** The promotion target that the operator named. */
  readonly named?: Promoted | undefined;
}

async function askAgent(stage: Stage, node: string, asked: Omit<AgentRequest, "id" | "timeoutMs">) {
  const machine = stage.nodes.find(({ name }) => name === node);
  const silence: RequestOutcome = { outcome: "refused", code: "timeout", reason: `${node} does not answer.` };
  if (machine?.life === undefined) return silence;
  const endMs = stage.queue.nowMs + REQUEST_TIMEOUT_MS + POLL_MS;
  const answers: RequestOutcome[] = [];
  void stage.requests
    .ask(machine, (id) => ({ type: "agent-request", request: { ...asked, id, timeoutMs: REQUEST_TIMEOUT_MS } }))
    .then((answer) => answers.push(answer));
  while (answers.length === 0 && stage.queue.nowMs < endMs) await stage.pass(POLL_MS);
  return answers[0] ?? silence;
}

/** Resolves with the agent's message. */
export async function runAction(stage: Stage, resource: string, action: string, node: string): Promise<string> {
  stage.tell(`Somebody asks: ${action} of ${resource} on ${node}`);
  const answer = await askAgent(stage, node, { resource, verb: "action", meta: { action } });
  if (answer.outcome === "done") return answer.text;
  throw new Refusal(answer.code, `${action} of ${resource} on ${node} failed: ${answer.reason}`);
}

/** Asks each instance that the change would demote, as the CLI does. */
export async function refuseIfVetoed(
  stage: Stage,
  promoted: readonly Promoted[],
  change: PlannedChange,
): Promise<void> {
  if (promoted.length === 0) return;
  const nowEpochSeconds = Math.floor(change.at.clock.epochMs(stage.queue.nowMs) / 1_000);
  const plan = (cib: Element) => schedule(cib, { nowEpochSeconds, md5Hex });
  for (const { resource, node, target } of switchoversOf(change.cib, change.next, promoted, plan, change.named)) {
    const answer = await askAgent(stage, node, { resource, verb: "veto", meta: given({ target }) });
    if (answer.outcome === "done") continue;
    const text = `${resource} on ${node} refuses the switchover: ${answer.reason}`;
    stage.tell(text);
    throw new Refusal(answer.code === "agent-refused" ? "vetoed" : "veto-unknown", text);
  }
}
