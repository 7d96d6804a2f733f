// Checks that each bundled agent and each template passes `systole conform --real`. By default only `QUICK_RULES` are
// checked; `npm run soak -- conform` checks all rules.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { conformRealService } from "systole/testing";
import { bundledFiles } from "../../../runtime/plugin-host/describing.ts";
import { requires } from "../../lab/requires.ts";
import { REAL_AGENTS, type RealAgent } from "./agents.ts";

const IS_SOAK = process.env["SYSTOLE_ALL_RULES"] === "1";
/** The rules that every agent must keep, if its service can start here. */
const EVERY_SERVICE = ["stopped-at-first", "start-works", "start-again", "stop-again", "declares-what-it-uses"];
const QUICK_RULES = [...EVERY_SERVICE, "ignores-warnings", "promote-works", "recovers-from-a-crash"];

async function check(name: string, agent: RealAgent): Promise<void> {
  const setup = IS_SOAK ? agent : { ...agent, rules: QUICK_RULES };
  const { verdicts, needs } = await conformRealService(agent.file ?? name, setup);

  const wanted = agent.needs === undefined ? [...EVERY_SERVICE, ...(agent.keeps ?? [])] : [];
  const missing = wanted
    .filter((rule) => IS_SOAK || QUICK_RULES.includes(rule))
    .map((rule) => verdicts.find((verdict) => verdict.rule === rule) ?? { rule, is: "absent" })
    .filter(({ is }) => is !== "kept");
  const broken = verdicts.filter(({ is }) => is === "broken");
  assert.deepEqual({ broken, missing, needs }, { broken: [], missing: [], needs: agent.needs });
}

test("every bundled agent has a row", () => {
  const names = [...bundledFiles("resource-agent").keys()];

  assert.deepEqual(
    names.filter((name) => !(name in REAL_AGENTS)),
    [],
  );
});

// Most of a run is waiting.
describe("agents with their real services", { concurrency: 3 }, () => {
  for (const [name, agent] of Object.entries(REAL_AGENTS))
    test(name, { skip: requires("namespaces", "overlays", ...(agent.requires ?? [])) }, () => check(name, agent));
});
