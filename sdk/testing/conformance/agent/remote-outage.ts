// Advises the author of a monitor that fails when a remote API is down. Such an outage says nothing about the service,
// so the monitor should return `unknown`.

import { channelOf, formatCall, optionOf } from "../capability-call.ts";
import { Violation } from "../finding.ts";
import { statusFault } from "../request-faults.ts";
import { isUnknown } from "./harness.ts";
import { monitorTimeoutMs } from "./health.ts";
import { CLOSED_PORT } from "./outages.ts";
import { withoutService } from "./servers.ts";
import { prepareFor, type ScenarioContext } from "./setup.ts";

const OUTAGES = [statusFault(503), ["was refused", CLOSED_PORT]] as const;

/**
 * Describes how `monitor` fails in an outage of its API; undefined if it does not, or uses no API. A server counts as
 * an API if it answers without the service. Its address does not tell, because a fake API is often on loopback.
 */
async function findOutageFailure(context: ScenarioContext): Promise<string | undefined> {
  const agent = await prepareFor(context, "stop");
  if (agent.spec.traits?.passive === true || agent.harness.world.daemon() !== undefined) return undefined;

  const { requests } = (await agent.call("monitor")).call;
  const asked = requests.filter((request) => channelOf(request) !== undefined && channelOf(request) !== "file");
  const isApi = asked.every((request) => channelOf(request) === "http" && !optionOf(request, "socketPath"));
  if (!isApi || (await withoutService(context, asked)).length < asked.length) return undefined;

  for (const [did, injected] of OUTAGES) {
    const result = await agent.call("monitor", {
      fault: (_at, request) => (channelOf(request) === "http" ? injected : undefined),
      timeoutMs: monitorTimeoutMs(agent),
      isTrial: true,
    });
    const state = agent.stateOf(result);
    const request = result.call.requests.find(({ isFaulted }) => isFaulted);
    if (request !== undefined && typeof state === "object" && !isUnknown(state))
      return `\`monitor\` failed when \`${formatCall(request)}\` ${did}`;
  }
  return undefined;
}

export async function outageAdvice(context: ScenarioContext): Promise<string[]> {
  const seen = await findOutageFailure(context).catch((error: unknown) => {
    // The scenarios of the rules report violations.
    if (error instanceof Violation) return undefined;
    throw error;
  });
  if (seen === undefined) return [];

  return [
    `${seen}. In an outage of that API, the stop would fail too, and a healthy node would be fenced. Return \`{ unknown: "why" }\` when the API does not tell the state.`,
  ];
}
