// Operator requests to the agents of a test cluster: actions, and vetoes before a planned switchover or stop.

import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import type { AgentRequest, RequestOutcome } from "../services/messages.ts";
import { schedule } from "../services/scheduler/mod.ts";
import { type Promoted, replicaStopsOf, switchoversOf } from "../services/switchovers.ts";
import { md5Hex } from "../sim/hashes.ts";
import type { ClusterHarness } from "./harness.ts";
import type { SimulatedHost } from "./host.ts";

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
  readonly at: SimulatedHost;
  readonly cib: Element;
  readonly next: Element;
  /** The promotion target that the operator named. */
  readonly named?: Promoted | undefined;
}

async function requestAgent(harness: ClusterHarness, node: string, request: Omit<AgentRequest, "id" | "timeoutMs">) {
  const machine = harness.nodes.find(({ name }) => name === node);
  const timedOut: RequestOutcome = { outcome: "refused", code: "timeout", reason: `${node} does not answer.` };
  if (machine?.life === undefined) return timedOut;
  const endMs = harness.queue.nowMs + REQUEST_TIMEOUT_MS + POLL_MS;
  const responses: RequestOutcome[] = [];
  void harness.requests
    .send(machine, (id) => ({ type: "agent-request", request: { ...request, id, timeoutMs: REQUEST_TIMEOUT_MS } }))
    .then((response) => responses.push(response));
  while (responses.length === 0 && harness.queue.nowMs < endMs) await harness.advance(POLL_MS);
  return responses[0] ?? timedOut;
}

/** Resolves with the agent's message. */
export async function runAction(
  harness: ClusterHarness,
  resource: string,
  action: string,
  node: string,
): Promise<string> {
  harness.record(`Operator request: ${action} of ${resource} on ${node}`);
  const response = await requestAgent(harness, node, { resource, verb: "action", meta: { action } });
  if (response.outcome === "done") return response.text;
  throw new Refusal(response.code, `${action} of ${resource} on ${node} failed: ${response.reason}`);
}

/**
 * Asks each primary for its veto if the change would demote it or stop its replicas, as the CLI does. Throws on a veto.
 */
export async function refuseIfVetoed(
  harness: ClusterHarness,
  promoted: readonly Promoted[],
  change: PlannedChange,
): Promise<void> {
  if (promoted.length === 0) return;
  const nowEpochSeconds = Math.floor(change.at.clock.epochMs(harness.queue.nowMs) / 1_000);
  const plan = (cib: Element) => schedule(cib, { nowEpochSeconds, md5Hex });
  const plans = { running: plan(change.cib), changed: plan(change.next) };
  const questions = [
    ...replicaStopsOf(plans, promoted).map((question) => ({
      ...question,
      what: "stop",
      meta: { stopping: question.stopping.join(" ") },
    })),
    ...switchoversOf(change.cib, plans, promoted, change.named).map((question) => ({
      ...question,
      what: "switchover",
      meta: given({ target: question.target }),
    })),
  ];

  for (const { resource, node, what, meta } of questions) {
    const response = await requestAgent(harness, node, { resource, verb: "veto", meta });
    if (response.outcome === "done") continue;
    const text = `${resource} on ${node} refuses the ${what}: ${response.reason}`;
    harness.record(text);
    throw new Refusal(response.code === "agent-refused" ? "vetoed" : "veto-unknown", text);
  }
}
