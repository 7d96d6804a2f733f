// Tests the verdicts of the conformance kit. A rule is "kept" (passed) only with evidence that its injected fault has
// reached the plugin, and is "unchecked" otherwise.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineDaemon, defineResourceAgent, Type } from "systole/sdk";
import { type ConformanceReport, conformResourceAgent, createFakeWorld, findingsIn } from "systole/sdk/testing";
import { recordEvidence, withoutEvidence } from "../../../sdk/testing/conformance/evidence.ts";
import { NotChecked } from "../../../sdk/testing/conformance/finding.ts";
import { runChecks } from "../../../sdk/testing/conformance/report.ts";
import alwaysReady from "../planted/agents/is-always-ready.ts";
import webAgent from "../planted/agents/overlooks-a-copy.ts";
import signalling from "../planted/agents/signals-for-an-argument.ts";
import { webMachine } from "../planted/web-machine.ts";

function verdictOf({ verdicts }: ConformanceReport, wanted: string): string | undefined {
  return verdicts.find(({ rule }) => rule === wanted)?.is;
}

test("a scenario that ends without evidence is not checked", async () => {
  const scenarios = {
    idle: async () => undefined,
    control: () => withoutEvidence(async () => recordEvidence()),
    async partial() {
      recordEvidence();
      throw new NotChecked("The world lacks a hook.");
    },
    reached: async () => recordEvidence(),
  };
  const rules = Object.fromEntries(Object.keys(scenarios).map((rule) => [rule, { law: "", why: "" }]));
  const { verdicts } = await runChecks("case", rules, Object.entries(scenarios), {});

  assert.deepEqual(
    verdicts.filter(({ is }) => is !== "unchecked"),
    [{ rule: "reached", is: "kept" }],
  );
});

test("an injected fault that changes no reply is no evidence", async () => {
  const agent = defineResourceAgent({
    name: "case",
    summary: "A server",
    parameters: Type.Object({}),
    monitor: (ctx) => alwaysReady.spec.monitor(ctx),
    stop: ({ daemon }) => daemon.stop(),
    permissions: { daemon: ["server"], run: ["check"] },
    start: (ctx) => ctx.run("check", []).then(() => alwaysReady.spec.start(ctx)),
  });

  // The kit adds no warning to what a program itself says on stderr.
  for (const [stderr, verdict] of [
    ["", "kept"],
    ["Syntax OK", "unchecked"],
  ] as const) {
    const world = () => createFakeWorld({ commands: { check: () => ({ stderr }) } });
    assert.equal(verdictOf(await conformResourceAgent(agent, { world }), "ignores-warnings"), verdict);
  }
});

test("a hook `busy` that does nothing is no evidence", async () => {
  for (const [hooks, verdict] of [
    [{}, "kept"],
    [{ busy() {} }, "unchecked"],
  ] as const) {
    const report = await conformResourceAgent(webAgent, { world: () => ({ ...webMachine(), ...hooks }) });
    assert.equal(verdictOf(report, "busy-is-not-failed"), verdict);
  }
});

for (const [edition, isAdvised] of [
  [undefined, false],
  [3, false],
  [2, true],
  [1, true],
] as const)
  test(`a setup whose edition is ${edition} gets all rules`, async () => {
    const report = await conformResourceAgent(alwaysReady, edition === undefined ? {} : { edition });

    assert.equal(verdictOf(report, "preflight-sees-a-lack"), "broken");
    assert.equal(/has no edition/.test(String(report.advice)), isAdvised);
  });

test("a reload that restarts the daemon applies its arguments", async () => {
  const { spec } = signalling;
  const agent = defineResourceAgent({ ...spec, reload: (ctx) => spec.stop(ctx).then(() => spec.start(ctx)) });

  assert.equal(verdictOf(await conformResourceAgent(agent), "applies-new-parameters"), "kept");
});

for (const health of ["http://127.0.0.1:{port}/health", { send: "version\r\n", expect: "VERSION" }] as const)
  test(`a daemon with the health check ${JSON.stringify(health)} needs no world`, async () => {
    const agent = defineDaemon({
      name: "case",
      summary: "A server",
      parameters: Type.Object({ port: Type.Integer({ default: 8080 }) }),
      command: "server --port {port}",
      address: "127.0.0.1:{port}/tcp",
      configuration: "/etc/server.conf",
      data: "/var/lib/server",
      reload: "SIGHUP",
      health,
    });
    const report = await conformResourceAgent(agent);

    assert.deepEqual([findingsIn(report), report.advice], [[], undefined]);
    for (const rule of ["sees-a-foreign-copy", "preflight-sees-a-lack", "busy-is-not-failed", "frozen-is-failed"])
      assert.equal(verdictOf(report, rule), "kept", rule);
  });
