// Scenarios in which an overlooked process or role would run twice: a foreign copy, the remains of a crash, and checks
// that get no answer.

import type { CallResult } from "../caller.ts";
import { channelOf, formatCall, serializeReplies } from "../capability-call.ts";
import { recordEvidence } from "../evidence.ts";
import { NotChecked, Violation } from "../finding.ts";
import { injectIntoEachCall } from "../harness.ts";
import { formatState } from "./harness.ts";
import { healthChecks, monitorTimeoutMs } from "./health.ts";
import { refusalsFor } from "./probes.ts";
import { inEachRole, prepareFor, type ScenarioContext, type Scenarios, TRIAL } from "./setup.ts";

const WORKER_PID = 4_711;

/** An agent may search by a pid file or `pgrep`, in which a simple world does not show its daemon. */
async function requireVisible({ enter }: ScenarioContext, { call: { requests } }: CallResult): Promise<void> {
  const search = requests.findLast(
    (request) => channelOf(request) !== undefined || /^(fs|processes)\./.test(request.name),
  );
  if (search === undefined || requests.some(({ name }) => name === "daemon.findCopies")) return;

  const vacant = await (await enter()).call("monitor");
  if (serializeReplies(requests) === serializeReplies(vacant.call.requests))
    throw new NotChecked(`In this world, \`${formatCall(search)}\` does not show the running service.`);
}

export const DOUBLE_RUN_SCENARIOS: Scenarios = {
  async "sees-a-foreign-copy"(context) {
    const rule = "sees-a-foreign-copy";
    const agent = await prepareFor(context, "stop");
    const { world, state } = agent.harness;
    const hasDaemon = world.daemon() !== undefined;
    // Otherwise the daemon, or the entry in `ctx.state`, may be only a marker that nobody else could start.
    const isService = hasDaemon
      ? world.daemon()?.program !== "sleep" && (await healthChecks(context, agent)).size > 0
      : agent.truth !== undefined;

    if (hasDaemon) world.disownDaemon();
    state.clear();
    const probe = await agent.call("monitor");
    if (agent.stateOf(probe) === "stopped") {
      await requireVisible(context, probe);
      if (!isService || agent.spec.traits?.passive === true) return;
      const seen = '`monitor` returned "stopped" beside a copy that was started by hand';
      throw new Violation(rule, seen, agent.sourceOf("monitor"));
    }
    recordEvidence();

    // A stop may refuse to kill it.
    await agent.call("stop", TRIAL);
    const isLeft = hasDaemon ? world.daemon() !== undefined : (agent.truth?.state() ?? "stopped") !== "stopped";
    if (isLeft && (await agent.monitor()) === "stopped")
      throw new Violation(
        rule,
        'after `stop`, the copy ran on and `monitor` returned "stopped"',
        agent.sourceOf("stop"),
      );
  },

  async "stops-what-is-left"(context) {
    const rule = "stops-what-is-left";
    const when = "when the daemon had died and left a process";
    for await (const agent of inEachRole(context)) {
      if (!agent.kill([WORKER_PID])) return;
      recordEvidence();

      const seen = await agent.monitor();
      if (typeof seen === "string")
        throw new Violation(rule, `\`monitor\` returned ${formatState(seen)} ${when}`, agent.sourceOf("monitor"));

      await agent.expectSuccess(rule, "stop", ` ${when}`);
      const { leftBehind } = await agent.harness.world.context({}).daemon.adopt();
      if (leftBehind.length > 0)
        throw new Violation(rule, `${when}, \`stop\` did not call \`daemon.stop\``, agent.sourceOf("stop"));
    }
  },

  async "silence-is-not-stopped"(context) {
    for await (const agent of inEachRole(context)) {
      await injectIntoEachCall("hang", async (fault) => {
        const result = await agent.call("monitor", { fault, timeoutMs: monitorTimeoutMs(agent), isTrial: true });
        const hung = result.call.requests.find(({ isFaulted }) => isFaulted);
        if (hung === undefined || result.outcome.answer !== "stopped") return result;

        const seen = `\`monitor\` returned "stopped" when \`${formatCall(hung)}\` timed out`;
        throw new Violation("silence-is-not-stopped", seen, hung.trace, agent.sourceOf("monitor"));
      });
    }
  },
};

export const DOUBLE_PRIMARY_SCENARIOS: Scenarios = {
  async "unseen-is-not-demoted"(context) {
    await injectIntoEachCall(await refusalsFor(context), async (fault) => {
      const agent = await prepareFor(context, "demote");
      const result = await agent.call("monitor", { fault, isTrial: true });
      const state = agent.stateOf(result);
      const refused = result.call.requests.find(({ isFaulted }) => isFaulted);
      if (refused === undefined || typeof state === "object" || state === "promoted") return result;

      const seen = `\`monitor\` returned "${state}" of a promoted service when \`${formatCall(refused)}\` was refused`;
      throw new Violation("unseen-is-not-demoted", seen, refused.trace, agent.sourceOf("monitor"));
    });
  },
};
