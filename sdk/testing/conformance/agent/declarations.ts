// The conformance scenario for what `defineDaemon` promises: no second copy, a wait for the address, and a failure for
// a frozen daemon. An author's override loses these if it skips the standard operation, or ignores its result.

import { addressesOf } from "../../../daemon/declarations.ts";
import { channelOf } from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { declarationsOf, declaresSearch } from "./daemon-world.ts";
import type { AgentHarness } from "./harness.ts";
import { healthChecks } from "./health.ts";
import { expectFailedStart, noConnection } from "./outages.ts";
import { prepareFor, type Scenarios, TRIAL } from "./setup.ts";
import { keyOf } from "./timeouts.ts";

async function expectNoSecondCopy(agent: AgentHarness): Promise<void> {
  const when = "beside a copy that was started by hand";
  const { world } = agent.harness;
  // Counted before the daemon becomes a copy, which adds one to `world.processes`.
  const processes = world.processes.length;
  world.disownDaemon();
  // The agent does not see the copy at all, which the rule `sees-a-foreign-copy` judges.
  if ((await agent.monitor(TRIAL)) === "stopped") return;

  const preflight = await agent.call("preflight", TRIAL);
  const { call, outcome } = await agent.call("start", TRIAL);
  const launch = call.requests.findIndex(({ name }) => name === "daemon.start");
  // The agent checks something after the launch. On a real machine that may find a taken port or lock, which no fake
  // daemon has.
  if (launch >= 0 && call.requests.slice(launch).some(channelOf)) return;
  recordEvidence();

  // A start may stop the copy and take its place. The world then has lost the copy's process.
  if (world.processes.length <= processes) return;
  if (launch >= 0) throw violation(`\`start\` launched the daemon ${when}`, agent.sourceOf("start"));
  if (preflight.outcome.answer === "ready" && "error" in outcome)
    throw violation(`\`preflight\` returned "ready" ${when}, and \`start\` failed`, agent.sourceOf("preflight"));
}

export const DECLARATION_SCENARIOS: Scenarios = {
  async "keeps-its-declarations"(context) {
    const agent = await prepareFor(context, "stop");
    const { world, params } = agent.harness;
    const declared = declarationsOf(agent.spec);
    if (declared === undefined) return;

    await expectNoSecondCopy(await prepareFor(context, "stop"));

    // `start-heeds-its-check` and `frozen-is-failed` cover the rest.
    if (declared.health !== undefined) return;

    const checks = await healthChecks(context, agent);
    if (declaresSearch(agent.spec, params) && addressesOf(declared, world.context(params)).length > 0) {
      await expectFailedStart(context, "the daemon never listened on its `address`", (request) => {
        // The search for listeners finds none.
        if (request.name === "daemon.findCopies") return { instead: [] };
        return checks.has(keyOf(request)) ? noConnection(request) : undefined;
      });
    }

    // `frozen-is-failed` covers a daemon that `monitor` asks.
    if (checks.size > 0) return;
    world.freezeDaemon();
    recordEvidence();
    if (typeof (await agent.monitor(TRIAL)) === "string")
      throw violation("`monitor` did not fail when a signal had frozen the daemon", agent.sourceOf("monitor"));
  },
};
