// Scenarios for the replies that a real service gives and a script does not: warnings, pieces, errors, and a port that
// is not open yet.

import { parseMonitorResult } from "../../../monitor-result.ts";
import { systemFailure } from "../../fake-pipe.ts";
import { type CapabilityCall, channelOf, formatCall, hasReplyCode, type Reply, serverOf } from "../capability-call.ts";
import { Advice, Violation } from "../finding.ts";
import { messageOf } from "../harness.ts";
import type { Fault, FaultInjector } from "../recorded-context.ts";
import { timeoutMsOf } from "../timeouts.ts";
import { checkVariation, type LifeCycle } from "../variations.ts";
import { formatState } from "./harness.ts";
import { healthChecks, MONITORS } from "./health.ts";
import { OPERATIONS, prepareFor, type ScenarioContext, type Scenarios } from "./setup.ts";
import { keyOf, needsService } from "./timeouts.ts";

const SERVER_ERROR: Reply = { code: 500, text: "Internal Server Error" };
const FAILED_COMMAND: Reply = { code: 1, text: "", stderr: "Error: internal error" };
const CLOSED_PORT: Fault = { error: systemFailure("The connection was refused", "ECONNREFUSED") };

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

/** Failed, or running with a warning. */
function showsTrouble(answer: unknown): boolean {
  const result = parseMonitorResult(answer);
  return result === undefined || !("problems" in result) || result.report?.degraded !== undefined;
}

/** "stopped" for a service whose server responds with an error, or whose daemon lives and does not listen. */
async function expectNotStopped(context: ScenarioContext, checks: ReadonlySet<string>): Promise<void> {
  const stopped = (await (await context.enter()).call("monitor")).call.requests;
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
    throw new Violation("errors-are-not-stopped", seen, check.trace, agent.sourceOf("monitor"));
  }
}

/** Only advice: for a proxy, any response may be proof enough that it works. */
async function adviseOnIgnoredErrors(context: ScenarioContext, checks: ReadonlySet<string>): Promise<void> {
  const agent = await prepareFor(context, "stop");
  const isCheck = (request: CapabilityCall): boolean => checks.has(keyOf(request));
  const fault: FaultInjector = (_at, request) =>
    isCheck(request) ? { reply: channelOf(request) === "http" ? SERVER_ERROR : FAILED_COMMAND } : undefined;
  const usual = (await agent.call("monitor")).call.requests.filter(isCheck);
  const [check] = usual;
  if (check === undefined || !usual.every(hasReplyCode)) return;

  for (let round = 0; round < MONITORS; round += 1) {
    const { outcome } = await agent.call("monitor", { fault, isTrial: true });
    if (showsTrouble(outcome.answer)) return;
  }
  const did = channelOf(check) === "http" ? "answered with status 500" : "ended with exit code 1";
  throw new Advice(
    `\`monitor\` reported a healthy service when \`${formatCall(check)}\` ${did}. Such a call does not reject: check its result, and return \`failed\` or \`degraded\`.`,
  );
}

export const REPLY_SCENARIOS = {
  "ignores-warnings": (context) => checkVariation("ignores-warnings", lifeCycleOf(context)),

  "reads-whole-replies": (context) => checkVariation("reads-whole-replies", lifeCycleOf(context)),

  async "errors-are-not-stopped"(context) {
    const checks = await healthChecks(context, await prepareFor(context, "stop"));
    if (checks.size === 0) return;
    await expectNotStopped(context, checks);
    await adviseOnIgnoredErrors(context, checks);
  },

  async "waits-for-its-daemon"(context) {
    const usual = (await (await context.enter()).call("start")).call.requests;
    const launch = usual.findIndex(({ name }) => name === "daemon.start");
    const position = usual.findIndex(({ name }, at) => at > launch && !BOOKKEEPING.test(name));
    const first = launch < 0 ? undefined : usual[position];
    if (first === undefined || serverOf(first) === undefined || !(await needsService(context, first))) return;

    // An agent that has waited for a timer may be right about how long its daemon needs.
    const agent = await context.enter();
    const timeoutMs = timeoutMsOf(agent.spec.timeouts?.start);
    const fault: FaultInjector = (at, _request, remainingMs) =>
      at === position && remainingMs === timeoutMs ? CLOSED_PORT : undefined;
    const { call, outcome } = await agent.call("start", { fault, timeoutMs, isTrial: true });
    if (!("error" in outcome) || call.requests[position]?.error === undefined) return;

    const seen = `\`start\` failed when \`${formatCall(first)}\` came before the daemon listened: ${messageOf(outcome.error)}`;
    throw new Violation("waits-for-its-daemon", seen, first.trace, agent.sourceOf("start"));
  },
} satisfies Scenarios;
