// `systole conform --real` finds each planted mistake by its rule, and keeps the same rules for the correct agent.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { conformRealService, type RealServiceReport, type RealServiceSetup } from "systole/testing";
import { requires } from "../../lab/requires.ts";

const SHOP = new URL("shop.ts", import.meta.url);
const ROLES = new URL("roles.ts", import.meta.url);

/** It restarts the server once the agent has asked for it, and the agent never takes that back. */
const SUPERVISOR = `(until [ -e /run/wanted ]; do sleep 0.1; done
  while sleep 0.5; do pgrep -f 'daemon[.]mjs' || "$NODE" "$DIRECTORY"/daemon.m*s /tmp/7001.json; done) &`;

const SHOP_MISTAKES = {
  "ignores the HTTP status": "sees-http-errors",
  "reads only the first chunk": "reads-whole-replies",
  "compares stdout and stderr": "ignores-warnings",
  "reads its configuration to stop": "stop-needs-no-file",
  "probes by its configuration": "probes-without-software",
  "kills by name": "stops-no-other",
  "starts a helper and forgets it": "stop-leaves-nothing",
  "leaves it to a supervisor": "stays-stopped",
  "only looks for the process": "frozen-is-failed",
  "gives up after half a second": "busy-is-not-failed",
  "takes any trouble for stopped": "unseen-is-not-stopped errors-are-not-stopped paused-is-not-stopped",
  "never kills": "stops-a-hung-service",
  "overlooks the worker": "sees-what-is-left",
  "trusts its own state": "sees-its-death",
  "trusts a variable": "forgets-nothing",
  "keeps a lock": "recovers-from-a-crash",
  "refuses a second start": "start-again",
  "refuses a second stop": "stop-again",
  "reads an undeclared file": "declares-what-it-uses",
};

const ROLE_MISTAKES = {
  "starts promoted": "starts-unpromoted",
  "keeps its role in a crash": "restarts-unpromoted",
  "promotes nothing": "promote-needs-a-service",
  "refuses a second demotion": "demote-works",
};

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
    for (const rule of Object.values(SHOP_MISTAKES).join(" ").split(" "))
      assert.ok(rulesThatAre("kept", report).includes(rule), rule);
  });

  test("the correct promotable agent keeps the rules for roles", async () => {
    const rules = Object.values(ROLE_MISTAKES);
    const report = await conformRealService(ROLES, { rules });

    assert.deepEqual(rulesThatAre("kept", report).sort(), rules.sort(), JSON.stringify(report));
  });

  for (const [mistake, names] of Object.entries({ ...SHOP_MISTAKES, ...ROLE_MISTAKES }))
    test(`an agent that ${mistake} violates ${names}`, async () => {
      const rules = names.split(" ");
      const report = await (mistake in ROLE_MISTAKES
        ? conformRealService(ROLES, { parameters: { mistake }, rules })
        : conformRealService(SHOP, { ...shop(mistake), rules }));

      assert.deepEqual(rulesThatAre("broken", report), rules, JSON.stringify(report));
    });
});
