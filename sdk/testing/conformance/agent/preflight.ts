// Scenarios that compare the result of `preflight` with what `start` does on the same machine.

import { isAgentError } from "../../../errors.ts";
import { parsePreflightResult } from "../../../preflight-result.ts";
import type { CallResult } from "../caller.ts";
import { type CapabilityCall, channelOf, formatCall } from "../capability-call.ts";
import { recordEvidence, violation, withoutEvidence } from "../evidence.ts";
import { NotChecked, Violation } from "../finding.ts";
import { messageOf } from "../harness.ts";
import type { Fault } from "../recorded-context.ts";
import { warning } from "../variations.ts";
import type { AgentHarness } from "./harness.ts";
import { withoutSoftware } from "./probes.ts";
import { type ScenarioContext, type Scenarios, TRIAL } from "./setup.ts";
import { keyOf } from "./timeouts.ts";

type Condition = (request: CapabilityCall) => Fault;

/** A node reads these errors as not ready, and all others as unknown. */
const NOT_READY_CODES = ["not-configured", "not-installed", "privileges", "arguments"];

function callUnder(agent: AgentHarness, verb: "preflight" | "start", condition: Condition): Promise<CallResult> {
  return withoutEvidence(() => agent.call(verb, { ...TRIAL, fault: (_at, request) => condition(request) }));
}

/** Why the result of `preflight` means not ready; undefined if it does not. */
function objectionOf({ outcome: { answer, error } }: CallResult): string | undefined {
  if (isAgentError(error) && NOT_READY_CODES.includes(error.code)) return error.message;
  const result = parsePreflightResult(answer);
  return typeof result === "object" && "notReady" in result ? result.notReady : undefined;
}

/**
 * Whether the fake world failed the request or lacks its file. A fake daemon starts without the files and tools of the
 * real one, so a world may well lack them.
 */
function isUnanswered(request: CapabilityCall): boolean {
  const { name, error, reply, result } = request;
  if (error !== undefined) return true;
  if (channelOf(request) === "command") return reply?.code !== 0;
  return name.startsWith("fs.") && (result === undefined || result === false);
}

/**
 * Expects `preflight` to be ready under a condition, and resolves with its requests. The rule is not checked if the
 * result is unknown, or if the undisturbed fake world lacks something that `preflight` examines.
 */
async function expectReady({ enter }: ScenarioContext, condition: Condition, when = ""): Promise<CapabilityCall[]> {
  const agent = await enter();
  const result = await callUnder(agent, "preflight", condition);
  const { requests } = result.call;
  if (result.outcome.answer === "ready") return requests;

  const lack = requests.findLast(isUnanswered);
  if (lack !== undefined && when === "")
    throw new NotChecked(`\`preflight\` is not ready in this world. Let it answer \`${formatCall(lack)}\`.`);
  const objection = objectionOf(result);
  if (objection === undefined) throw new NotChecked(`The result of \`preflight\` is unknown in this world${when}.`);

  const seen = `\`preflight\` was not ready where \`start\` works${when}: ${objection}`;
  throw new Violation("preflight-says-ready", seen, requests.at(-1)?.trace, agent.sourceOf("preflight"));
}

/** The fault of a request on a node without the service's software. `daemon.check` reports a missing program. */
function uninstalled(request: CapabilityCall): Fault {
  if (request.name !== "daemon.check") return withoutSoftware(request);
  if (withoutSoftware({ ...request, name: "daemon.start" }) === undefined) return undefined;
  return { instead: { notReady: `The program ${request.args[0]} is not installed.`, cause: "local" } };
}

/** The defects to inject, by description: no software at all, and the loss of each thing that `preflight` examines. */
function defectsOf(examined: readonly CapabilityCall[]): Map<string, Condition> {
  const defects = new Map<string, Condition>([["the software was missing", uninstalled]]);
  for (const check of examined.filter((request) => !isUnanswered(request))) {
    const [subject] = check.args;
    if (uninstalled(check) !== undefined)
      defects.set(`${subject} was missing`, (request) =>
        request.args[0] === subject ? uninstalled(request) : undefined,
      );
    if (channelOf(check) === "command")
      defects.set(`\`${formatCall(check)}\` failed`, (request) =>
        keyOf(request) === keyOf(check) ? "refuse" : undefined,
      );
  }
  return defects;
}

export const READINESS_SCENARIOS: Scenarios = {
  async "preflight-says-ready"(context) {
    await expectReady(context, () => undefined);
    await expectReady(context, warning, ", when a program warned on stderr");
  },

  async "preflight-sees-a-lack"(context) {
    for (const [what, defect] of defectsOf(await expectReady(context, () => undefined))) {
      const agent = await context.enter();
      const preflight = await callUnder(agent, "preflight", defect);
      const { call, outcome } = await callUnder(agent, "start", defect);
      if (!("error" in outcome) || call.timedOut || !call.requests.some(({ isFaulted }) => isFaulted)) continue;

      recordEvidence();
      if (preflight.outcome.answer !== "ready") continue;
      const seen = `\`preflight\` returned "ready" when ${what}, and \`start\` failed: ${messageOf(outcome.error)}`;
      throw violation(seen, agent.sourceOf("preflight"));
    }
  },
};
