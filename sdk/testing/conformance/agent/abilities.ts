// Scenarios for changed parameters and for optional agent features: reload, notify and migration.

import type { Deed } from "../capability-call.ts";
import { Broken } from "../finding.ts";
import type { Given } from "../harness.ts";
import { changed } from "../names.ts";
import type { AgentBench, Verb } from "./harness.ts";
import type { AgentRule, Scenario } from "./setup.ts";

/** A shorter string would match by chance. */
const SHORTEST_TEXT = 4;

function textOf(deeds: readonly Deed[]): string {
  return deeds.map(({ name, args }) => `${name} ${JSON.stringify(args)}`).join("\n");
}

/** The string parameters that can be recognized in capability calls. */
function textsIn(params: Given): [string, string][] {
  return Object.entries(params).flatMap(([name, value]) =>
    typeof value === "string" && value.length >= SHORTEST_TEXT && /[A-Za-z0-9]/.test(value) ? [[name, value]] : [],
  );
}

async function deedsOf(
  agent: AgentBench,
  verb: Verb,
  params: Given,
  placeholders: Given = {},
): Promise<readonly Deed[]> {
  return (await agent.call(verb, { params, placeholders })).call.deeds;
}

export const PARAMETER_SCENARIOS: Readonly<Partial<Record<AgentRule, Scenario>>> = {
  async "takes-new-parameters"({ enter, canBeAnew }) {
    const { params } = (await enter()).bench;
    for (const verb of ["monitor", "start", "stop"] as const) {
      // Lets the agent cache the original parameters, if it does so.
      const usual = textOf(await deedsOf(await enter(), verb, params));
      for (const [name, old] of textsIn(params)) {
        const now = changed(old);
        const others = { ...params, [name]: now };
        const isStale = (deed: Deed): boolean => textOf([deed]).includes(JSON.stringify(old).slice(1, -1));
        // The old value stays permitted. Otherwise the finding would be a denial, not the stale value.
        const deeds = await deedsOf(await enter(), verb, others, { [name]: [now, old] });
        const stale = deeds.find(isStale);
        if (stale === undefined || !usual.includes(old) || textOf(deeds).includes(now)) continue;
        // The text may come from another parameter or be hard-coded. A fresh process then uses it too.
        if (JSON.stringify(others).includes(old)) continue;
        if (
          canBeAnew &&
          (await deedsOf(await enter({ anew: true }), verb, others, { [name]: [now, old] })).some(isStale)
        )
          continue;
        throw new Broken(
          "takes-new-parameters",
          `\`${verb}\` used ${name} = "${old}" from an earlier call; it was given "${now}"`,
          { trace: stale.trace },
        );
      }
    }
  },
};

export const RELOAD_SCENARIOS: Readonly<Partial<Record<AgentRule, Scenario>>> = {
  async "reload-keeps-it-running"({ enter, notifications }) {
    const agent = await enter();
    await agent.run();
    if (agent.spec.reload !== undefined) await agent.succeeds("reload-keeps-it-running", "reload");
    const { notify } = agent.spec;
    for (const notification of notify === undefined ? [] : notifications)
      await agent.bench.call("notify", notify ?? agent.spec.start, (ctx) => agent.spec.notify?.(ctx, notification));
    await agent.shows("reload-keeps-it-running", "running", "after `reload` and `notify`");
  },
};

export const MIGRATION_SCENARIOS: Readonly<Partial<Record<AgentRule, Scenario>>> = {
  async migrates({ enter }) {
    const agent = await enter();
    const { migration } = agent.spec;
    if (migration === undefined) return;
    await agent.run();
    await agent.bench.succeeds("migrates", "", "migration.to", migration.to, (ctx) => migration.to(ctx, "node2"));
    await agent.bench.succeeds("migrates", "", "migration.from", migration.from, (ctx) => migration.from(ctx, "node2"));
    await agent.shows("migrates", "running", "after a migration");
  },
};
