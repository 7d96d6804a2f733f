// Scenarios for the replies that a real service gives and a script does not: warnings, pieces, errors, and a port that
// is not open yet.

import { type CapabilityCall, channelOf, formatCall, serverOf } from "../capability-call.ts";
import { violation } from "../evidence.ts";
import { messageOf } from "../harness.ts";
import type { Fault, FaultInjector } from "../recorded-context.ts";
import { timeoutMsOf } from "../timeouts.ts";
import { checkVariation, type LifeCycle } from "../variations.ts";
import { formatState } from "./harness.ts";
import { healthChecks } from "./health.ts";
import { CLOSED_PORT, SERVER_ERROR } from "./outages.ts";
import { OPERATIONS, prepareFor, type ScenarioContext, type Scenarios } from "./setup.ts";
import { keyOf, needsService } from "./timeouts.ts";

/** Calls that tell nothing about the readiness of a daemon, and take no time. */
const BOOKKEEPING = /^(daemon\.adopt|state\.)/;

function lifeCycleOf({ enter }: ScenarioContext): LifeCycle {
  return async (fault) => {
    const agent = await enter();
    const options = { fault, isTrial: true };
    const promotion = agent.spec.promotion === undefined ? [] : (["promote", "demote"] as const);

    for (const operation of ["start", ...promotion, "stop"] as const) {
      const { outcome } = await agent.call(operation, options);
      if ("error" in outcome)
        return { seen: `\`${operation}\` failed: ${messageOf(outcome.error)}`, work: agent.sourceOf(operation) };

      const state = await agent.monitor(options);
      if (state !== OPERATIONS[operation].after) {
        const seen = `\`monitor\` returned ${formatState(state)} after \`${operation}\``;
        return { seen, work: agent.sourceOf("monitor") };
      }
    }
    return undefined;
  };
}

/**
 * Expects `monitor` not to return "stopped" when the service responds with an error, or when its daemon lives but does
 * not listen.
 */
async function expectNotStopped(context: ScenarioContext, checks: ReadonlySet<string>): Promise<void> {
  const stopped = (await (await context.enter()).call("monitor")).call.requests;
  // If the server answers with 500 also while the service is stopped, the agent may rightly read that as stopped.
  const meansStopped = stopped.some(({ reply }) => reply?.code === SERVER_ERROR.code);
  const agent = await prepareFor(context, "stop");
  const hasDaemon = agent.harness.world.daemon() !== undefined;
  const troubles: Record<string, (request: CapabilityCall) => Fault> = {
    "answered with status 500": (request) =>
      channelOf(request) === "http" && !meansStopped ? { reply: SERVER_ERROR } : undefined,
    "was refused while the daemon ran": (request) =>
      serverOf(request) !== undefined && hasDaemon ? CLOSED_PORT : undefined,
  };

  for (const [did, faultOf] of Object.entries(troubles)) {
    const inject = (request: CapabilityCall): Fault => (checks.has(keyOf(request)) ? faultOf(request) : undefined);
    const { call, outcome } = await agent.call("monitor", { fault: (_at, request) => inject(request), isTrial: true });
    const check = call.requests.find((request) => inject(request) !== undefined);
    if (outcome.answer !== "stopped" || check === undefined) continue;

    const seen = `\`monitor\` returned "stopped" when \`${formatCall(check)}\` ${did}`;
    throw violation(seen, check.trace, agent.sourceOf("monitor"));
  }
}

export const REPLY_SCENARIOS = {
  "ignores-warnings": (context) => checkVariation("ignores-warnings", lifeCycleOf(context)),

  "reads-whole-replies": (context) => checkVariation("reads-whole-replies", lifeCycleOf(context)),

  async "errors-are-not-stopped"(context) {
    const checks = await healthChecks(context, await prepareFor(context, "stop"));
    if (checks.size === 0) return;
    await expectNotStopped(context, checks);
  },

  async "waits-for-its-daemon"(context) {
    const usual = (await (await context.enter()).call("start")).call.requests;
    const launch = usual.findIndex(({ name }) => name === "daemon.start");
    const position = usual.findIndex(({ name }, at) => at > launch && !BOOKKEEPING.test(name));
    const first = launch < 0 ? undefined : usual[position];
    if (first === undefined || serverOf(first) === undefined || !(await needsService(context, first))) return;

    // Refuse the connection only if no time has passed. An agent that has slept first may be right about how long its
    // daemon needs.
    const agent = await context.enter();
    const timeoutMs = timeoutMsOf(agent.spec.timeouts?.start);
    const fault: FaultInjector = (at, _request, remainingMs) =>
      at === position && remainingMs === timeoutMs ? CLOSED_PORT : undefined;
    const { call, outcome } = await agent.call("start", { fault, timeoutMs, isTrial: true });
    if (!("error" in outcome) || call.requests[position]?.error === undefined) return;

    const seen = `\`start\` failed when \`${formatCall(first)}\` came before the daemon listened: ${messageOf(outcome.error)}`;
    throw violation(seen, first.trace, agent.sourceOf("start"));
  },
} satisfies Scenarios;
