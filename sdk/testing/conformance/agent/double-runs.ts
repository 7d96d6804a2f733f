// Scenarios in which an overlooked process or role would run twice: a foreign copy, the remains of a crash, and checks
// that get no answer.

import type { CallResult } from "../caller.ts";
import { channelOf, formatCall, serializeReplies } from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import type { FaultInjector } from "../recorded-context.ts";
import { declaresSearch } from "./daemon-world.ts";
import { formatState, isUnknown } from "./harness.ts";
import { healthChecks, monitorTimeoutMs } from "./health.ts";
import { refusalsFor } from "./probes.ts";
import {
  faultedCalls,
  inEachRole,
  prepareFor,
  type ScenarioContext,
  type Scenarios,
  TRIAL,
  WORKER_PID,
} from "./setup.ts";

/**
 * Throws NotChecked if the fake world is to blame for a missed copy: the agent searches by a pid file or `pgrep`, for
 * example, and gets the same replies whether or not the service runs.
 */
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
    const agent = await prepareFor(context, "stop");
    const { world, state, params } = agent.harness;
    const hasDaemon = world.daemon() !== undefined;
    // Whether the resource is a real service that someone could start by hand. A daemon such as `sleep`, or an entry in
    // `ctx.state`, may be only the agent's marker.
    const isService = hasDaemon
      ? world.daemon()?.program !== "sleep" &&
        (declaresSearch(agent.spec, params) || (await healthChecks(context, agent)).size > 0)
      : agent.truth !== undefined;

    if (hasDaemon) world.disownDaemon();
    state.clear();
    const probe = await agent.call("monitor");
    if (agent.stateOf(probe) === "stopped") {
      await requireVisible(context, probe);
      if (!isService || agent.spec.traits?.passive === true) return;
      const seen = '`monitor` returned "stopped" beside a copy that was started by hand';
      throw violation(seen, agent.sourceOf("monitor"));
    }
    recordEvidence();

    // `stop` may refuse to kill the copy, as long as `monitor` does not then report it as stopped.
    await agent.call("stop", TRIAL);
    const isLeft = hasDaemon ? world.daemon() !== undefined : (agent.truth?.state() ?? "stopped") !== "stopped";
    if (isLeft && (await agent.monitor()) === "stopped")
      throw violation('after `stop`, the copy ran on and `monitor` returned "stopped"', agent.sourceOf("stop"));
  },

  async "stops-what-is-left"(context) {
    const rule = "stops-what-is-left";
    const when = "when the daemon had died and left a process";
    for await (const agent of inEachRole(context)) {
      if (!agent.kill([WORKER_PID])) return;
      recordEvidence();

      const seen = await agent.monitor();
      if (typeof seen === "string" || isUnknown(seen))
        throw violation(`\`monitor\` returned ${formatState(seen)} ${when}`, agent.sourceOf("monitor"));

      await agent.expectSuccess(rule, "stop", ` ${when}`);
      const { leftBehind } = await agent.harness.world.context({}).daemon.adopt();
      if (leftBehind.length > 0)
        throw violation(`${when}, \`stop\` did not call \`daemon.stop\``, agent.sourceOf("stop"));
    }
  },

  async "silence-is-not-stopped"(context) {
    for await (const agent of inEachRole(context)) {
      const options = { timeoutMs: monitorTimeoutMs(agent), isTrial: true };
      for await (const { outcome, request } of faultedCalls(() => agent, "monitor", "hang", options)) {
        if (!request.isFaulted || outcome.answer !== "stopped") continue;
        const seen = `\`monitor\` returned "stopped" when \`${formatCall(request)}\` timed out`;
        throw violation(seen, request.trace, agent.sourceOf("monitor"));
      }
    }
  },
};

export const DOUBLE_PRIMARY_SCENARIOS: Scenarios = {
  async "unseen-is-not-demoted"(context) {
    const prepare = () => prepareFor(context, "demote");
    for await (const result of faultedCalls(prepare, "monitor", await refusalsFor(context), { isTrial: true })) {
      const { subject: agent, request } = result;
      const state = agent.stateOf(result);
      if (!request.isFaulted || typeof state === "object" || state === "promoted") continue;

      const seen = `\`monitor\` returned "${state}" of a promoted service when \`${formatCall(request)}\` was refused`;
      throw violation(seen, request.trace, agent.sourceOf("monitor"));
    }
  },

  async "heeds-a-conflict"(context) {
    const agent = await prepareFor(context, "promote");
    // While the service is still unpromoted, `record.replace` returns false, as if another node had changed the record.
    const fault: FaultInjector = (_at, { name }) =>
      name === "record.replace" && agent.truth?.state() === "running" ? { instead: false } : undefined;

    const { call } = await agent.call("promote", { ...TRIAL, fault });
    const conflict = call.requests.find(({ isFaulted }) => isFaulted);
    if (conflict !== undefined && agent.truth?.state() === "promoted")
      throw violation(
        "`promote` went on when `record.replace` had returned false",
        conflict.trace,
        agent.sourceOf("promote"),
      );
  },
};
