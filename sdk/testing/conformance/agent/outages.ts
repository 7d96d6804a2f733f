// Conformance scenarios for a service that is alive but does not serve: it never gets ready, it breaks down later, or a
// second error hits the monitor that should report the first.

import { parseMonitorResult } from "../../../monitor-result.ts";
import { systemFailure } from "../../fake-pipe.ts";
import {
  type CapabilityCall,
  channelOf,
  formatCall,
  hasReplyCode,
  type Reply,
  serializeRequest,
  serverOf,
} from "../capability-call.ts";
import { violation } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import type { Fault, FaultInjector } from "../recorded-context.ts";
import { timeoutMsOf } from "../timeouts.ts";
import { declarationsOf } from "./daemon-world.ts";
import type { AgentHarness } from "./harness.ts";
import { healthChecks, MONITORS, PASSIVE } from "./health.ts";
import { refusalsFor } from "./probes.ts";
import { inEachRole, prepareFor, type ScenarioContext, type Scenarios, WORKER_PID } from "./setup.ts";
import { keyOf } from "./timeouts.ts";

export const SERVER_ERROR: Reply = { code: 500, text: "Internal Server Error" };
const FAILED_COMMAND: Reply = { code: 1, text: "", stderr: "Error: internal error" };
export const CLOSED_PORT: Fault = { error: systemFailure("The connection was refused", "ECONNREFUSED") };
const RESET: Fault = { error: systemFailure("The connection was reset", "ECONNRESET") };

/** Bounds the cost of a function that polls in vain. */
const MAX_POLLS = 20;
/** Requests that only publish what `monitor` has found. */
const PUBLISHES = /^(promotionScore|(attributes|state)\.(set|remove)|schedule\.recheck)$/;

/** Whether a monitor's result is anything but a healthy running service. */
function showsTrouble(answer: unknown): boolean {
  const result = parseMonitorResult(answer);
  return (
    result === undefined ||
    !("problems" in result) ||
    (result.report?.degraded ?? result.report?.unavailable) !== undefined
  );
}

export function noConnection(request: CapabilityCall): Fault {
  return serverOf(request) === undefined ? { reply: { ...FAILED_COMMAND, stderr: "Connection refused" } } : CLOSED_PORT;
}

/**
 * The ways in which a health check of a broken service fails. Each gives the fault for a request, or undefined if that
 * error cannot happen to it.
 */
const BREAKDOWNS: Readonly<Record<string, (request: CapabilityCall) => Fault>> = {
  "answered with an error": (request) =>
    hasReplyCode(request) ? { reply: channelOf(request) === "http" ? SERVER_ERROR : FAILED_COMMAND } : undefined,
  "could not connect": noConnection,
  "lost its connection": (request) => (serverOf(request) === undefined ? undefined : RESET),
};

/**
 * Expects `start` to fail when its daemon never gets ready. Once the daemon runs, `faultOf` applies to each request,
 * and short sleeps are stretched to bound the number of polls.
 */
export async function expectFailedStart(
  context: ScenarioContext,
  when: string,
  faultOf: (request: CapabilityCall) => Fault,
) {
  const agent = await context.enter();
  const timeoutMs = timeoutMsOf(agent.spec.timeouts?.start);
  const fault: FaultInjector = (_at, request) => {
    if (agent.harness.world.daemon() === undefined) return undefined;
    return request.name === "sleep" ? { takesMs: timeoutMs / MAX_POLLS - Number(request.args[0]) } : faultOf(request);
  };

  const { outcome } = await agent.call("start", { fault, timeoutMs, isTrial: true });
  if (!("error" in outcome)) throw violation(`\`start\` reported success although ${when}`, agent.sourceOf("start"));
}

const FOREIGN = "was started by hand";

/** Ways to disturb a running service, after which `monitor` may fail or warn. Each key completes "the service ...". */
const TROUBLES: Readonly<Record<string, (agent: AgentHarness) => unknown>> = {
  "had just started": () => undefined,
  "refused the agent's login": ({ truth }) => truth?.busy?.("login"),
  "had died and left a process": (agent) => agent.kill([WORKER_PID]),
  [FOREIGN]: ({ harness }) => harness.world.disownDaemon(),
};

export const OUTAGE_SCENARIOS: Scenarios = {
  async "sees-errors"(context) {
    for (const [did, faultOf] of Object.entries(BREAKDOWNS)) {
      for await (const agent of inEachRole(context)) {
        const checks = await healthChecks(context, agent);
        const usual = (await agent.call("monitor")).call.requests.filter((request) => checks.has(keyOf(request)));
        const [check] = usual;
        if (check === undefined || !usual.every(faultOf)) continue;

        const fault: FaultInjector = (_at, request) => (checks.has(keyOf(request)) ? faultOf(request) : undefined);
        let isNoticed = false;
        for (let round = 0; round < MONITORS && !isNoticed; round += 1)
          isNoticed = showsTrouble((await agent.call("monitor", { fault, isTrial: true })).outcome.answer);
        if (isNoticed) continue;

        if (agent.spec.traits?.passive === true) throw new NotChecked(PASSIVE);
        const seen = `\`monitor\` reported a healthy service when \`${formatCall(check)}\` ${did}`;
        throw violation(seen, check.trace, agent.sourceOf("monitor"));
      }
    }
  },

  async "start-heeds-its-check"(context) {
    const agent = await context.enter();
    const { requests } = (await agent.call("start")).call;
    const launch = requests.findIndex(({ name }) => name === "daemon.start");
    if (launch < 0 || agent.spec.traits?.passive === true) return;

    const checks = await healthChecks(context, agent);
    const isCheck = (request: CapabilityCall): boolean => checks.has(keyOf(request));
    const usual = (await agent.call("monitor")).call.requests.filter(isCheck);
    // A start that neither runs nor declares a check leaves the wait to the node, which polls `monitor`.
    const sent = requests.slice(launch).map(serializeRequest);
    const isDeclared = declarationsOf(agent.spec)?.health !== undefined;
    const check = usual.find((request) => isDeclared || sent.includes(serializeRequest(request)));
    if (check === undefined) return;

    // Error replies are not tried: they show that the daemon listens, which may be all that `start` waits for.
    for (const [did, faultOf] of Object.entries({ "could not connect": noConnection, hung: (): Fault => "hang" })) {
      // A check without a reply only connects, and so cannot hang.
      if (did === "hung" && check.reply === undefined) continue;
      const when = `\`${formatCall(check)}\` ${did}`;
      await expectFailedStart(context, when, (request) => (isCheck(request) ? faultOf(request) : undefined));
    }
  },

  async "errors-hide-no-trouble"(context) {
    const refusal = await refusalsFor(context);
    for (const [did, disturb] of Object.entries(TROUBLES)) {
      const prepare = async (): Promise<AgentHarness> => {
        const agent = await prepareFor(context, "stop");
        disturb(agent);
        return agent;
      };
      const usual = await (await prepare()).call("monitor", { isTrial: true });
      const { answer } = usual.outcome;
      if (answer === "stopped" || !showsTrouble(answer)) continue;

      // If `monitor` only warns, refuse only the requests that publish its result. The warning may come from an
      // optional check, and may be lost with that check.
      const hasFailed = parseMonitorResult(answer)?.state === "failed";
      for (const [position, request] of usual.call.requests.slice(0, MAX_POLLS).entries()) {
        if (!hasFailed && !PUBLISHES.test(request.name)) continue;
        // Do not refuse commands or connections here: only their answer may identify a foreign server, and an agent
        // must not claim one on a guess.
        if (did === FOREIGN && keyOf(request) !== "") continue;

        const agent = await prepare();
        const fault: FaultInjector = (at, next) => (at === position ? refusal(next) : undefined);
        const { outcome } = await agent.call("monitor", { fault, isTrial: true });
        if (outcome.answer !== "stopped" && showsTrouble(outcome.answer)) continue;

        const seen = `when the service ${did}, \`monitor\` returned ${JSON.stringify(answer)}, but ${JSON.stringify(outcome.answer)} once \`${formatCall(request)}\` was refused`;
        throw violation(seen, request.trace, agent.sourceOf("monitor"));
      }
    }
  },
};
