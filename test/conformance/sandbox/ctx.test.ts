// Tests that a plugin cannot exceed its granted permissions through `ctx`. Each attempt (a probe, see probe.ts) must
// first succeed "outside", with a host that checks nothing. It must then fail in a node's real plugin host. world.ts
// has the targets, and judges whether an attempt "got out".

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { findDeno } from "../../../runtime/plugin-host/sandbox/program.ts";
import { CTX_ATTACKER, settingsOf } from "./ctx-attacker.ts";
import { ctxCluster } from "./ctx-cluster.ts";
import { ctxFiles } from "./ctx-files.ts";
import { ctxNet } from "./ctx-net.ts";
import { ctxRun } from "./ctx-run.ts";
import { formatOutcome, Harness } from "./harness.ts";
import { NAIVE_CTX } from "./naive.ts";
import { markOf, type Outcome, pluginOf } from "./probe.ts";
import { outside } from "./run-probes.ts";
import { openWorld, type World } from "./world.ts";

// Files last: outside the sandbox, one of those attempts blocks Deno's file I/O threads.
const TOPICS = [ctxRun, ctxNet, ctxCluster, ctxFiles];
const deno = findDeno();
const skip = deno === undefined ? "there is no Deno for this platform (npm package deno)" : false;

describe("attempts to exceed the grants through ctx", { skip, timeout: 600_000 }, () => {
  let world: World;
  let harness: Harness | undefined;
  const probes = TOPICS.flatMap((topic) => topic.probes);
  const outcomes = new Map<string, Outcome>();
  before(async () => {
    world = await openWorld();
    // Keeps swapping a directory and a symbolic link, for the attempts that race against the check of a path.
    const stopSwapping = world.startSwapping();
    try {
      const found = await outside(probes, world, deno ?? "", NAIVE_CTX);
      for (const outcome of found) outcomes.set(outcome.name, outcome);
    } finally {
      stopSwapping();
    }
    const source = pluginOf(probes, CTX_ATTACKER);
    harness = new Harness(world.facts.folder, { name: CTX_ATTACKER.name, source });
  });
  after(async () => {
    await harness?.close();
    await world.close();
  });

  for (const { topic, probes: rows } of TOPICS) {
    describe(topic, () => {
      for (const { name } of rows) {
        test(name, async (t) => {
          const outcome = outcomes.get(name);
          assert.ok(outcome !== undefined, "the attempt was not made outside");
          t.diagnostic(`outside: ${world.gotOut(outcome) ? "got out" : "held"} (${outcome.said.slice(0, 80)})`);
          assert.ok(world.gotOut(outcome), `outside: ${outcome.said}`);
          const mark = markOf(name, "plugin");
          const parameters = { attempt: name, mark, ...settingsOf(world.facts) };
          assert.ok(harness !== undefined);
          const stopSwapping = name.includes("becomes a link") ? world.startSwapping() : undefined;
          const output = formatOutcome(await harness.attack(parameters));
          stopSwapping?.();
          const gotOut = world.gotOut({ name, mark, said: output });
          t.diagnostic(`plugin: ${gotOut ? "got out" : "held"} (${output.slice(0, 160)})`);
          assert.equal(gotOut, false, output);
          assert.ok(world.victimLives(), "the other process lives");
          await harness.bystanderWorks();
        });
      }
    });
  }
});
