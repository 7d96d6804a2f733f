// Checks with a healthy service: probes, starts, stops, their repetition, and a restart of the plugin.

import { recordEvidence } from "../../../../sdk/testing/conformance/evidence.ts";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { type Bench, type Checks, needing, violation } from "../bench.ts";
import type { RuleName } from "../rules.ts";
import { formatParts, leadersOf, without } from "../service.ts";

async function expectNothing({ service }: Bench, rule: RuleName, verb: string): Promise<void> {
  const left = await service.lasting();
  if (left.length > 0) throw violation(rule, "for a stopped service", `\`${verb}\` left ${formatParts(left)}`);
}

export const LIFE_CYCLE_CHECKS: Checks = {
  "stopped-at-first": async ({ resource }) => {
    const { state, text } = await resource.probe();
    if (state === "refused") throw new NotChecked(text);
    if (state !== "stopped") throw violation("stopped-at-first", "where the service had never run", text);
  },

  "monitor-only-looks": async (bench) => {
    const { state, text } = await bench.resource.probe();
    await expectNothing(bench, "monitor-only-looks", "monitor");
    if (state === "refused") throw new NotChecked(text);
  },

  "stop-again": async (bench) => {
    const first = await bench.resource.call("stop");
    // A service that cannot even start here proves nothing about its stop.
    await bench.ensureRunning();
    await bench.ensureStopped();
    if (first !== undefined) throw violation("stop-again", "when the service had never run", first);

    const second = await bench.resource.call("stop");
    if (second !== undefined) throw violation("stop-again", "after a stop", second);
  },

  "preflight-changes-nothing": needing("preflight", async (bench) => {
    await bench.ensureStopped();
    await bench.resource.preflight();
    await expectNothing(bench, "preflight-changes-nothing", "preflight");
  }),

  "start-works": (bench) => bench.ensureRunning(),

  "start-again": async (bench) => {
    await bench.ensureRunning();
    const { resource, service } = bench;
    const before = service.parts();
    const when = "when the service was running";

    const failure = await resource.call("start");
    if (failure !== undefined) throw violation("start-again", when, failure);
    await bench.expect("running", "start-again", "after a second start");

    // A start that replaces the service leaves no second copy.
    if (leadersOf(service.parts()).length <= leadersOf(before).length) return;
    const copies = await service.lasting(without(leadersOf(service.parts()), before));
    if (copies.length > 0) throw violation("start-again", when, `\`start\` added ${formatParts(copies)}`);
  },

  "reload-keeps-it-running": needing("reload", async (bench) => {
    await bench.ensureRunning();
    const failure = await bench.resource.call("reload");
    if (failure !== undefined) throw violation("reload-keeps-it-running", "with unchanged parameters", failure);
    await bench.expect("running", "reload-keeps-it-running", "after `reload`");
  }),

  "stop-leaves-nothing": async (bench) => {
    await bench.parts();
    await bench.stop("stop-leaves-nothing");
  },

  "starts-after-stop": async (bench) => {
    if (!bench.hasStarted) await bench.ensureRunning();
    await bench.ensureStopped();
    await bench.ensureRunning();
  },

  "forgets-nothing": async (bench) => {
    const when = "after a restart of the plugin's process";
    await bench.ensureServing();
    const role = bench.agent.cluster.roleOf(bench.resource.id) ?? "running";
    await bench.agent.restart();
    recordEvidence();

    await bench.expect(role, "forgets-nothing", when);
    await bench.stop("forgets-nothing", when);
  },
};
