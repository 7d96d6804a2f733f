// Conformance scenarios for the life cycle of a resource agent. Each runs in a new fake world.

import { spellDeed } from "../capability-call.ts";
import { Broken, NotChecked } from "../finding.ts";
import { forEachDeed } from "../harness.ts";
import { spellState } from "./harness.ts";
import { PROBE_SCENARIOS, refusalsFor } from "./probes.ts";
import { type AgentRule, COURSES, coursesOf, prepared, type Scenario } from "./setup.ts";
import { SIBLING_SCENARIOS } from "./siblings.ts";
import { TIMEOUT_SCENARIOS } from "./timeouts.ts";

export type { Scenario, Stage } from "./setup.ts";

const START_AND_STOP = {
  "stopped-at-first": async ({ enter }) =>
    await (await enter()).shows("stopped-at-first", "stopped", "before the first `start`"),

  async "monitor-only-looks"({ enter }) {
    const agent = await enter();
    const { world } = agent.bench;
    const look = (): string => JSON.stringify([[...world.files], world.daemon(), agent.truth?.state()]);
    const before = look();
    const { call } = await agent.call("monitor");
    const last = call.deeds.at(-1);
    if (look() !== before)
      throw new Broken(
        "monitor-only-looks",
        `\`monitor\` changed the machine${last === undefined ? "" : ` by \`${spellDeed(last)}\``}`,
        {
          ...(last === undefined ? {} : { trace: last.trace }),
          work: agent.spec.monitor,
        },
      );
    await agent.shows("monitor-only-looks", "stopped", "when it was asked again");
  },

  "start-works": async ({ enter }) => await (await enter()).run(),

  async "forgets-nothing"({ enter, canBeAnew }) {
    const first = await enter();
    await first.run().catch((error: unknown) => {
      // `start` has already worked in another fake world.
      if (!(error instanceof Broken) || error.rule !== "start-works") throw error;
      throw new Broken(
        "forgets-nothing",
        `\`start\` worked on one machine, and then not on another one: ${error.seen}`,
        {
          work: first.work("start"),
        },
      );
    });
    const other = await enter();
    const seen = await other.sees();
    if (seen !== "stopped")
      throw new Broken(
        "forgets-nothing",
        `\`monitor\` answered ${spellState(seen)} on a machine where nothing was started, because it was started on another one`,
        { work: other.spec.monitor },
      );
    if (!canBeAnew) return;
    const again = await enter({ anew: true, state: first.bench.state });
    const lasts = await again.sees({ world: first.bench.world });
    if (lasts !== "running")
      throw new Broken(
        "forgets-nothing",
        `\`monitor\` answered ${spellState(lasts)} of a running service when the plugin's process had been started again`,
        { work: first.spec.monitor },
      );
  },

  async "start-again"({ enter }) {
    const agent = await enter();
    await agent.run();
    await agent.succeeds("start-again", "start", " when the service ran already");
    await agent.shows("start-again", "running", "after a second `start`");
  },

  async "stop-leaves-nothing"({ enter }) {
    const agent = await enter();
    await agent.run();
    await agent.succeeds("stop-leaves-nothing", "stop");
    await agent.shows("stop-leaves-nothing", "stopped", "after `stop`");
  },

  async "stop-again"({ enter }) {
    const agent = await enter();
    await agent.succeeds("stop-again", "stop", " when the service had never run");
    await agent.shows("stop-again", "stopped", "after `stop` of what never ran");
    await agent.run();
    await agent.succeeds("stop-leaves-nothing", "stop");
    await agent.succeeds("stop-again", "stop", " when the service was stopped already");
    await agent.shows("stop-again", "stopped", "after a second `stop`");
  },

  async "starts-after-stop"({ enter }) {
    const agent = await enter();
    await agent.run();
    await agent.succeeds("stop-leaves-nothing", "stop");
    await agent.succeeds("starts-after-stop", "start", " after a `stop`");
    await agent.shows("starts-after-stop", "running", "after `stop` and `start`");
  },
} satisfies Partial<Record<AgentRule, Scenario>>;

const DEATHS = {
  async "sees-its-death"({ enter }) {
    const agent = await enter();
    await agent.run();
    if (!agent.kill()) return;
    for (const when of ["after the service was killed", "when it was asked again after that"]) {
      const seen = await agent.sees();
      if (seen === "running" || seen === "promoted")
        throw new Broken("sees-its-death", `\`monitor\` answered "${seen}" ${when}`, { work: agent.spec.monitor });
    }
    await agent.succeeds("sees-its-death", "stop", " after the service was killed");
    await agent.succeeds("sees-its-death", "start", " after the service was killed and stopped");
    await agent.shows("sees-its-death", "running", "after it was killed, stopped and started");
  },

  async "sees-what-is-left"({ enter }) {
    const agent = await enter();
    await agent.run();
    if (!agent.kill([4_711])) return;
    if ((await agent.sees()) === "stopped")
      throw new Broken(
        "sees-what-is-left",
        '`monitor` answered "stopped" when the daemon had died and process 4711 of it still ran (`leftBehind` of `daemon.adopt`)',
        { work: agent.spec.monitor },
      );
  },

  async "remembers-nothing-wrong"({ enter }) {
    const before = await enter();
    await before.run();
    const after = await enter({ state: before.bench.state, anew: true });
    const seen = await after.sees();
    if (seen !== "stopped")
      throw new Broken(
        "remembers-nothing-wrong",
        `\`monitor\` answered ${spellState(seen)} after the machine had been started again`,
        { work: before.spec.monitor },
      );
  },
} satisfies Partial<Record<AgentRule, Scenario>>;

const TROUBLE = {
  async "unseen-is-not-stopped"(stage) {
    const { enter } = stage;
    const refusal = await refusalsFor(stage);
    const nothing = await (await enter()).sees({ fate: (_at, deed) => refusal(deed) });
    const agent = await enter();
    if (typeof nothing === "string")
      throw new Broken("unseen-is-not-stopped", `\`monitor\` answered "${nothing}" although it could see nothing`, {
        work: agent.spec.monitor,
      });
    await agent.run();
    await forEachDeed(refusal, async (fate) => {
      const ended = await agent.call("monitor", { fate });
      const refused = ended.call.deeds.find((deed, at) => fate(at, deed) !== undefined);
      if (ended.outcome.answer === "stopped" && refused !== undefined)
        throw new Broken(
          "unseen-is-not-stopped",
          `\`monitor\` answered "stopped" of a running service when \`${spellDeed(refused)}\` was refused`,
          { trace: refused.trace, work: agent.spec.monitor },
        );
      return ended;
    });
  },

  async "tells-refusals"(stage) {
    const refusal = await refusalsFor(stage);
    for (const course of coursesOf(await stage.enter())) {
      await forEachDeed(refusal, async (fate) => {
        const agent = await prepared(stage, course);
        const ended = await agent.call(course, { fate });
        const refused = ended.call.deeds.find((deed, at) => fate(at, deed) !== undefined);
        if ("error" in ended.outcome || refused === undefined) return ended;
        const seen = await agent.sees();
        const truth = agent.truth?.state() ?? seen;
        if (seen !== COURSES[course].after || truth !== seen)
          throw new Broken(
            "tells-refusals",
            `\`${course}\` reported success although \`${spellDeed(refused)}\` was refused; the service is ${spellState(truth)}`,
            { trace: refused.trace, work: agent.work(course) },
          );
        return ended;
      });
    }
  },

  async "can-be-cut-off"(stage) {
    for (const course of coursesOf(await stage.enter())) {
      for (const fate of ["cut before", "cut after"] as const) {
        await forEachDeed(fate, async (fateOf) => {
          const agent = await prepared(stage, course);
          const ended = await agent.call(course, { fate: fateOf });
          const at = ended.call.deeds.find((deed, index) => fateOf(index, deed) !== undefined);
          if (at === undefined) return ended;
          const when = ` after a \`${course}\` that was cut off at \`${spellDeed(at)}\``;
          await agent.succeeds("can-be-cut-off", "stop", when);
          await agent.shows("can-be-cut-off", "stopped", `after \`stop\`${when}`);
          return ended;
        });
      }
    }
  },

  async "nothing-after-the-signal"({ enter }) {
    const agent = await enter();
    for (const [verb, before] of [
      ["start", "stopped"],
      ["stop", "running"],
    ] as const) {
      if (before === "running") await agent.run();
      const { outcome } = await agent.call(verb, { aborted: true });
      if (!("error" in outcome))
        throw new Broken("nothing-after-the-signal", `\`${verb}\` reported success after its deadline`, {
          work: agent.work(verb),
        });
      await agent.shows("nothing-after-the-signal", before, `after a \`${verb}\` whose signal had fired`);
    }
    if ((await agent.sees({ aborted: true })) === "stopped")
      throw new Broken("nothing-after-the-signal", '`monitor` answered "stopped" after its deadline', {
        work: agent.spec.monitor,
      });
  },
} satisfies Partial<Record<AgentRule, Scenario>>;

const PROMOTION = {
  async "promote-needs-a-service"({ enter }) {
    const agent = await enter();
    const { outcome } = await agent.call("promote");
    if (!("error" in outcome))
      throw new Broken("promote-needs-a-service", "`promote` reported success although the service did not run", {
        work: agent.work("promote"),
      });
  },

  async "promote-works"({ enter }) {
    const agent = await enter();
    await agent.run();
    for (const when of ["after `promote`", "after a second `promote`"]) {
      await agent.succeeds("promote-works", "promote");
      await agent.shows("promote-works", "promoted", when);
    }
    await agent.succeeds("stop-leaves-nothing", "stop", " when the service was promoted");
    await agent.shows("stop-leaves-nothing", "stopped", "after `stop` of a promoted service");
  },

  async "demote-works"({ enter }) {
    const agent = await enter();
    await agent.run();
    await agent.succeeds("promote-works", "promote");
    for (const when of ["after `demote`", "after a second `demote`"]) {
      await agent.succeeds("demote-works", "demote");
      await agent.shows("demote-works", "running", when);
    }
  },

  async "starts-unpromoted"({ enter }) {
    const agent = await enter();
    await agent.run();
    await agent.succeeds("promote-works", "promote");
    await agent.succeeds("stop-leaves-nothing", "stop");
    await agent.succeeds("starts-after-stop", "start");
    await agent.shows("starts-unpromoted", "running", "after the `stop` of a promoted service and a `start`");
  },

  async "restarts-unpromoted"({ enter }) {
    for (const history of ["was killed", "was killed and stopped", "was lost in a reboot"] as const) {
      const before = await enter();
      await before.run();
      await before.succeeds("promote-works", "promote");
      const isReboot = history === "was lost in a reboot";
      if (!isReboot && !before.kill()) continue;
      const agent = isReboot ? await enter({ state: before.bench.state, anew: true }) : before;
      // After fencing, no `stop` runs between a probe that reads "stopped" and the `start`.
      if (history === "was killed and stopped" || (await agent.sees()) !== "stopped") await agent.call("stop");
      // Refusing to start a former primary is safe too.
      await agent.call("start");
      if ((await agent.sees()) === "promoted" || agent.truth?.state() === "promoted")
        throw new Broken("restarts-unpromoted", `\`start\` brought up a promoted service after one that ${history}`, {
          work: agent.work("start"),
        });
    }
    const agent = await enter();
    await agent.run();
    if (!agent.kill())
      throw new NotChecked(
        "The kit cannot kill this service. Return `{ world, state, kill }` from `world`, with a `kill` that keeps what the service has on disk.",
      );
  },
} satisfies Partial<Record<AgentRule, Scenario>>;

/** In the order in which an author should fix failures. */
export const AGENT_SCENARIOS: Readonly<Partial<Record<AgentRule, Scenario>>> = {
  ...START_AND_STOP,
  ...DEATHS,
  ...TROUBLE,
  ...PROBE_SCENARIOS,
  ...TIMEOUT_SCENARIOS,
  ...SIBLING_SCENARIOS,
};

export const PROMOTION_SCENARIOS: Readonly<Partial<Record<AgentRule, Scenario>>> = PROMOTION;
