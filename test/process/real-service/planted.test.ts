// `systole conform --real` finds each planted mistake by its rule, and keeps the same rules for the correct agent.
//
// The agents shop.ts and roles.ts are correct, except for the mistakes that their parameter `mistake` names.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { conformRealService, type RealServiceReport, type RealServiceSetup } from "systole/testing";
import { CHECKS } from "../../../runtime/authoring/real-service/verdicts.ts";
import { requires } from "../../lab/requires.ts";

const SHOP = new URL("shop.ts", import.meta.url);
const ROLES = new URL("roles.ts", import.meta.url);

/** A supervisor that keeps restarting the server once the agent has asked for it. The agent never takes that back. */
const SUPERVISOR = `(until [ -e /run/wanted ]; do sleep 0.1; done
  while sleep 0.5; do pgrep -f 'daemon[.]mjs' || "$NODE" "$DIRECTORY"/daemon.m*s /tmp/7001.json; done) &`;

/**
 * The rules that each mistake violates. Mistakes that do not hide each other share a run, which also shows that a
 * violation spoils no later check.
 */
type Run = Readonly<Record<string, readonly string[]>>;

const SHOP_RUNS: readonly Run[] = [
  {
    "refuses a second start": ["start-again"],
    "compares stdout and stderr": ["ignores-warnings"],
    "reads only the first chunk": ["reads-whole-replies"],
    "ignores the HTTP status": ["sees-http-errors"],
    "kills by name": ["stops-no-other"],
    "probes by its configuration": ["probes-without-software"],
    "reads its configuration to stop": ["stop-needs-no-file"],
    "overlooks the worker": ["sees-what-is-left"],
    "reads an undeclared file": ["declares-what-it-uses"],
  },
  { "gives up after half a second": ["busy-is-not-failed"], "never kills": ["stops-a-hung-service"] },
  { "refuses a second stop": ["stop-again"], "only looks for the process": ["frozen-is-failed"] },
  { "takes any trouble for stopped": ["unseen-is-not-stopped", "errors-are-not-stopped", "paused-is-not-stopped"] },
  { "starts a helper and forgets it": ["stop-leaves-nothing"] },
  { "leaves it to a supervisor": ["stays-stopped"] },
  { "trusts its own state": ["sees-its-death"] },
  { "trusts a variable": ["forgets-nothing"] },
  { "is never ready": ["preflight-says-ready"], "overlooks a copy": ["sees-a-foreign-copy"] },
  { "is always ready": ["preflight-sees-a-lack"], "reloads nothing": ["applies-new-parameters"] },
  { "keeps a lock": ["recovers-from-a-crash"] },
];

const ROLE_RUNS: readonly Run[] = [
  { "promotes nothing": ["promote-needs-a-service"], "refuses a second demotion": ["demote-works"] },
  { "starts promoted": ["starts-unpromoted"] },
  { "keeps its role in a crash": ["restarts-unpromoted"] },
];

const rulesOf = (...runs: readonly Run[]): string[] => runs.flatMap((run) => Object.values(run).flat()).sort();

function shop(mistake: string): RealServiceSetup {
  const script = new URL("daemon.mjs", import.meta.url).pathname;
  return {
    setup: `for port in 7001 7002; do echo "{ \\"port\\": $port }" >/tmp/$port.json; done
      export NODE='${process.execPath}' DIRECTORY='${import.meta.dirname}'
      ${mistake === "leaves it to a supervisor" ? SUPERVISOR : ""}`,
    parameters: { program: process.execPath, script, configuration: "/tmp/7001.json", port: 7001, mistake },
    sibling: { configuration: "/tmp/7002.json", port: 7002 },
  };
}

function rulesThatAre(is: string, { verdicts }: RealServiceReport): string[] {
  return verdicts.filter((verdict) => verdict.is === is).map(({ rule }) => rule);
}

const skip = requires("namespaces", "overlays", { pkill: "procps" });

// Most of a run is waiting.
describe("planted mistakes", { skip, concurrency: 3 }, () => {
  test("the correct agent keeps every rule", async () => {
    const report = await conformRealService(SHOP, shop(""));

    assert.deepEqual(
      rulesThatAre("kept", report),
      report.verdicts.map(({ rule }) => rule),
      JSON.stringify(report),
    );
    for (const rule of rulesOf(...SHOP_RUNS)) assert.ok(rulesThatAre("kept", report).includes(rule), rule);
  });

  test("the correct promotable agent keeps the rules for roles", async () => {
    const rules = rulesOf(...ROLE_RUNS);
    const report = await conformRealService(ROLES, { rules });

    assert.deepEqual(rulesThatAre("kept", report).sort(), rules, JSON.stringify(report));
  });

  test("a setup with a former edition gets all rules, and advice", async () => {
    const others = Object.keys(CHECKS).filter((rule) => rule !== "preflight-says-ready");
    const setup = { ...shop("is never ready"), skip: Object.fromEntries(others.map((rule) => [rule, "not needed"])) };
    const report = await conformRealService(SHOP, { ...setup, edition: 1 });

    assert.deepEqual(rulesThatAre("broken", report), ["preflight-says-ready"]);
    assert.match(String(report.advice), /has no edition 1/);
  });

  for (const run of [...SHOP_RUNS, ...ROLE_RUNS]) {
    const mistake = Object.keys(run).join(", ");

    test(`an agent that ${mistake}`, async () => {
      const rules = rulesOf(run);
      const report = await (ROLE_RUNS.includes(run)
        ? conformRealService(ROLES, { parameters: { mistake }, rules })
        : conformRealService(SHOP, { ...shop(mistake), rules }));

      assert.deepEqual(rulesThatAre("broken", report).sort(), rules, JSON.stringify(report));
    });
  }
});
