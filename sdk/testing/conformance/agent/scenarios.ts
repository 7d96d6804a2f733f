// Conformance scenarios for the life cycle of a resource agent. Each runs in a new fake world.

import { formatCall } from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { NotChecked, Violation } from "../finding.ts";
import { DEPLOYMENT_SCENARIOS } from "./deployment.ts";
import { formatState, isUnknown } from "./harness.ts";
import { HEALTH_SCENARIOS } from "./health.ts";
import { PROBE_SCENARIOS, refusalsFor } from "./probes.ts";
import { REPLY_SCENARIOS } from "./replies.ts";
import { isRemote } from "./servers.ts";
import { faultedCalls, OPERATIONS, operationsOf, prepareFor, type Scenarios, WORKER_PID } from "./setup.ts";
import { SIBLING_SCENARIOS } from "./siblings.ts";
import { TIMEOUT_SCENARIOS } from "./timeouts.ts";

const START_AND_STOP = {
  "stopped-at-first": async ({ enter }) =>
    await (await enter()).expectState("stopped-at-first", "stopped", "before the first `start`"),

  async "monitor-only-looks"({ enter }) {
    const agent = await enter();
    const { world } = agent.harness;
    const snapshot = (): string => JSON.stringify([[...world.files], world.daemon(), agent.truth?.state()]);
    const before = snapshot();
    const { call } = await agent.call("monitor");
    const last = call.requests.at(-1);
    if (snapshot() !== before)
      throw violation(
        `\`monitor\` changed the machine${last === undefined ? "" : ` by \`${formatCall(last)}\``}`,
        last?.trace,
        agent.spec.monitor,
      );
    await agent.expectState("monitor-only-looks", "stopped", "when it was called again");
  },

  "start-works": async ({ enter }) => await (await enter()).start(),

  async "forgets-nothing"({ enter, canReload }) {
    const first = await enter();
    await first.start().catch((error: unknown) => {
      // The rule `start-works` has passed in another fake world, so this failure comes from state in the agent's
      // module.
      if (!(error instanceof Violation) || error.rule !== "start-works") throw error;
      throw violation(
        `\`start\` worked on one machine, and then not on another one: ${error.seen}`,
        first.sourceOf("start"),
      );
    });

    const other = await enter();
    const seen = await other.monitor();
    if (seen !== "stopped")
      throw violation(
        `\`monitor\` returned ${formatState(seen)} on a machine where nothing was started, because it was started on another one`,
        other.spec.monitor,
      );

    if (!canReload) return;
    const again = await enter({ reloaded: true, state: first.harness.state });
    const afterRestart = await again.monitor({ world: first.harness.world });
    recordEvidence();
    if (afterRestart !== "running")
      throw violation(
        `\`monitor\` returned ${formatState(afterRestart)} of a running service when the plugin's process had been restarted`,
        first.spec.monitor,
      );
  },

  async "start-again"({ enter }) {
    const agent = await enter();
    await agent.start();
    await agent.expectSuccess("start-again", "start", " when the service was already running");
    await agent.expectState("start-again", "running", "after a second `start`");
  },

  async "stop-leaves-nothing"({ enter }) {
    const agent = await enter();
    await agent.start();
    await agent.expectSuccess("stop-leaves-nothing", "stop");
    await agent.expectState("stop-leaves-nothing", "stopped", "after `stop`");
  },

  async "stop-again"({ enter }) {
    const agent = await enter();
    await agent.expectSuccess("stop-again", "stop", " when the service had never run");
    await agent.expectState("stop-again", "stopped", "after `stop` of a service that never ran");
    await agent.start();
    await agent.expectSuccess("stop-leaves-nothing", "stop");
    await agent.expectSuccess("stop-again", "stop", " when the service was stopped already");
    await agent.expectState("stop-again", "stopped", "after a second `stop`");
  },

  async "starts-after-stop"({ enter }) {
    const agent = await enter();
    await agent.start();
    await agent.expectSuccess("stop-leaves-nothing", "stop");
    await agent.expectSuccess("starts-after-stop", "start", " after a `stop`");
    await agent.expectState("starts-after-stop", "running", "after `stop` and `start`");
  },
} satisfies Scenarios;

const CRASHES = {
  async "sees-its-death"({ enter }) {
    const agent = await enter();
    await agent.start();
    if (!agent.kill()) return;
    recordEvidence();

    const { node } = agent.harness.world.context({});
    for (const when of ["after the service was killed", "when it was called again after that"]) {
      const result = await agent.call("monitor");
      const seen = agent.stateOf(result);
      // "unknown" is acceptable if a remote server has failed, because the agent cannot tell that from being cut off.
      const isBlind = result.call.requests.some(
        (request) => isRemote(request, node) && (request.reply === undefined || request.reply.code >= 500),
      );
      if (seen === "running" || seen === "promoted" || (isUnknown(seen) && !isBlind))
        throw violation(`\`monitor\` returned ${formatState(seen)} ${when}`, agent.spec.monitor);
    }
    await agent.expectSuccess("sees-its-death", "stop", " after the service was killed");
    await agent.expectSuccess("sees-its-death", "start", " after the service was killed and stopped");
    await agent.expectState("sees-its-death", "running", "after it was killed, stopped and started");
  },

  async "sees-what-is-left"({ enter }) {
    const agent = await enter();
    await agent.start();
    if (!agent.kill([WORKER_PID])) return;
    recordEvidence();
    if ((await agent.monitor()) === "stopped")
      throw violation(
        '`monitor` returned "stopped" when the daemon had died and process 4711 of it still ran (`leftBehind` of `daemon.adopt`)',
        agent.spec.monitor,
      );
  },

  async "remembers-nothing-wrong"({ enter }) {
    const before = await enter();
    await before.start();
    const after = await enter({ state: before.harness.state, reloaded: true });
    recordEvidence();
    const seen = await after.monitor();
    if (seen !== "stopped")
      throw violation(`\`monitor\` returned ${formatState(seen)} after a reboot`, before.spec.monitor);
  },
} satisfies Scenarios;

const FAULTS = {
  async "unseen-is-not-stopped"(context) {
    const { enter } = context;
    const refusal = await refusalsFor(context);
    const blindState = await (await enter()).monitor({ fault: (_at, request) => refusal(request) });
    const agent = await enter();
    if (typeof blindState === "string")
      throw violation(`\`monitor\` returned "${blindState}" although it could see nothing`, agent.spec.monitor);

    await agent.start();
    for await (const { outcome, request } of faultedCalls(() => agent, "monitor", refusal)) {
      if (outcome.answer !== "stopped") continue;
      const seen = `\`monitor\` returned "stopped" of a running service when \`${formatCall(request)}\` was refused`;
      throw violation(seen, request.trace, agent.spec.monitor);
    }
  },

  async "tells-refusals"(context) {
    const refusal = await refusalsFor(context);
    for (const operation of operationsOf(await context.enter())) {
      const calls = faultedCalls(() => prepareFor(context, operation), operation, refusal);
      for await (const { subject: agent, outcome, request } of calls) {
        if ("error" in outcome) continue;
        const state = await agent.monitor();
        const truth = agent.truth?.state() ?? state;
        if (state === OPERATIONS[operation].after && truth === state) continue;

        const seen = `\`${operation}\` reported success although \`${formatCall(request)}\` was refused; the service is ${formatState(truth)}`;
        throw violation(seen, request.trace, agent.sourceOf(operation));
      }
    }
  },

  async "can-be-cut-off"(context) {
    for (const operation of operationsOf(await context.enter())) {
      for (const fault of ["cut before", "cut after"] as const) {
        for await (const { subject, request } of faultedCalls(() => prepareFor(context, operation), operation, fault)) {
          const when = ` after a \`${operation}\` that was aborted at \`${formatCall(request)}\``;
          await subject.expectSuccess("can-be-cut-off", "stop", when);
          await subject.expectState("can-be-cut-off", "stopped", `after \`stop\`${when}`);
        }
      }
    }
  },

  async "nothing-after-the-signal"({ enter }) {
    const agent = await enter();
    for (const [verb, before] of [
      ["start", "stopped"],
      ["stop", "running"],
    ] as const) {
      if (before === "running") await agent.start();
      const { outcome } = await agent.call(verb, { aborted: true });
      if (!("error" in outcome))
        throw violation(`\`${verb}\` reported success after its deadline`, agent.sourceOf(verb));
      await agent.expectState("nothing-after-the-signal", before, `after a \`${verb}\` whose signal had fired`);
    }
    if ((await agent.monitor({ aborted: true })) === "stopped")
      throw violation('`monitor` returned "stopped" after its deadline', agent.spec.monitor);
  },
} satisfies Scenarios;

export const PROMOTION_SCENARIOS = {
  async "promote-needs-a-service"({ enter }) {
    const agent = await enter();
    const { outcome } = await agent.call("promote");
    if (!("error" in outcome))
      throw violation("`promote` reported success although the service did not run", agent.sourceOf("promote"));
  },

  async "promote-works"({ enter }) {
    const agent = await enter();
    await agent.start();
    for (const when of ["after `promote`", "after a second `promote`"]) {
      await agent.expectSuccess("promote-works", "promote");
      await agent.expectState("promote-works", "promoted", when);
    }
    await agent.expectSuccess("stop-leaves-nothing", "stop", " when the service was promoted");
    await agent.expectState("stop-leaves-nothing", "stopped", "after `stop` of a promoted service");
  },

  async "demote-works"({ enter }) {
    const agent = await enter();
    await agent.start();
    await agent.expectSuccess("promote-works", "promote");
    for (const when of ["after `demote`", "after a second `demote`"]) {
      await agent.expectSuccess("demote-works", "demote");
      await agent.expectState("demote-works", "running", when);
    }
  },

  async "starts-unpromoted"({ enter }) {
    const agent = await enter();
    await agent.start();
    await agent.expectSuccess("promote-works", "promote");
    await agent.expectSuccess("stop-leaves-nothing", "stop");
    await agent.expectSuccess("starts-after-stop", "start");
    await agent.expectState("starts-unpromoted", "running", "after the `stop` of a promoted service and a `start`");
  },

  async "restarts-unpromoted"({ enter }) {
    for (const history of ["was killed", "was killed and stopped", "was lost in a reboot"] as const) {
      const before = await enter();
      await before.start();
      await before.expectSuccess("promote-works", "promote");
      const isReboot = history === "was lost in a reboot";
      if (!isReboot && !before.kill()) continue;
      const agent = isReboot ? await enter({ state: before.harness.state, reloaded: true }) : before;
      recordEvidence();
      // After fencing, no `stop` runs between a probe that reads "stopped" and the `start`.
      if (history === "was killed and stopped" || (await agent.monitor()) !== "stopped") await agent.call("stop");
      // Refusing to start a former primary is safe too.
      await agent.call("start");
      if ((await agent.monitor()) === "promoted" || agent.truth?.state() === "promoted")
        throw violation(`\`start\` brought up a promoted service after one that ${history}`, agent.sourceOf("start"));
    }
    const agent = await enter();
    await agent.start();
    if (!agent.kill())
      throw new NotChecked(
        "The kit cannot kill this service. Return `{ world, state, kill }` from `world`, with a `kill` that keeps what the service has on disk.",
      );
  },
} satisfies Scenarios;

/** In the order in which an author should fix failures. */
export const AGENT_SCENARIOS: Scenarios = {
  ...START_AND_STOP,
  ...CRASHES,
  ...FAULTS,
  ...PROBE_SCENARIOS,
  ...TIMEOUT_SCENARIOS,
  ...HEALTH_SCENARIOS,
  ...REPLY_SCENARIOS,
  ...DEPLOYMENT_SCENARIOS,
  ...SIBLING_SCENARIOS,
};
