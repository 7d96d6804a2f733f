// Tests the planner thread, its copy of the CIB, and the housekeeping after changes.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import fc from "fast-check";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { undigested } from "../../../../runtime/kernel/cib/digest.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { type Element, element, withAttributes } from "../../../../runtime/kernel/cib/element.ts";
import { initialQuorumState } from "../../../../runtime/kernel/cib/formation.ts";
import { Copy, copySteps } from "../../../../runtime/node/planner/copy.ts";
import { sha256Hex } from "../../../../runtime/node/planner/digests.ts";
import { Housekeeping } from "../../../../runtime/node/planner/housekeeping.ts";
import { Planner, REPLY_TIMEOUT_MS, RESTART_DELAY_MS } from "../../../../runtime/node/planner/planner.ts";
import { BUILD, optionsAt } from "../../../../runtime/node/planner/plans.ts";
import { startWorker } from "../../../../runtime/os/threads.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { scaleCib } from "../../../bench/scale-cib.ts";

const NOW = 1_700_000_000;
const LARGE = parseXml(scaleCib(4, 600));

test("a copy follows any sequence of versions, with shared, moved or indistinguishable elements", () => {
  const recipe = fc.tuple(
    fc.constantFrom("a", "b"),
    fc.constantFrom("1", "2", undefined),
    fc.array(fc.nat(), { maxLength: 3 }),
  );
  fc.assert(
    fc.property(fc.array(recipe, { minLength: 4, maxLength: 12 }), (recipes) => {
      const made: Element[] = [];
      const copy = new Copy();
      for (const [name, id, picks] of recipes) {
        const next = element(
          name,
          { id },
          picks.flatMap((pick) => made[pick % made.length] ?? []),
        );
        for (const step of copySteps(made.at(-1), next)) copy.apply(step);
        assert.deepEqual(copy.root, next);
        made.push(next);
      }
    }),
    { seed: 1, numRuns: 500 },
  );
});

test("what two versions share is not sent", () => {
  // After the step that opens the root: reuse its children 0 and 1, and close it (null).
  assert.deepEqual([...copySteps(LARGE, withAttributes(LARGE, { epoch: "9" }))].slice(1), [0, 1, null]);
});

test("the thread makes the same plans, also after a change and after idling", async (t) => {
  // The reply timeout assumes real-time priority. Without it, the nodes of other tests can starve this thread.
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let starts = 0;
  const planner = new Planner(assert.fail, () => {
    starts += 1;
    return startWorker("planner", { workerData: BUILD });
  });
  t.after(() => planner.stopThread());
  /** Asserts that the planner gives the same graph as a direct call of the scheduler. Returns the graph's size. */
  const isSame = async (cib: Element): Promise<number> => {
    const { graph } = schedule(cib, optionsAt(NOW));
    assert.equal(JSON.stringify((await planner.plan(cib, NOW))?.graph.synapses), JSON.stringify(graph.synapses));
    return graph.synapses.length;
  };
  await isSame(parseXml(scaleCib(3, 30)));
  assert.equal(starts, 0, "a small cluster has no such thread");
  const path = [{ name: "status" }, { name: "node_state", id: "1" }, { name: "lrm", id: "1" }];
  const changed = applyEdits(LARGE, [{ edit: "delete", path }]);
  assert.ok(changed.ok);
  const [first, second] = await Promise.all([isSame(LARGE), isSame(changed.cib)]);
  assert.ok(second > 1_000 && second !== first, "it comes in pieces");
  await planner.stopThread();
  await isSame(LARGE);
  assert.equal(starts, 2);
});

test("a thread failure is reported once, and planning continues without it", async () => {
  const warnings: string[] = [];
  const planner = new Planner(
    (text) => warnings.push(text),
    // A thread refuses to work for another build.
    () => startWorker("planner", { workerData: "another" }),
  );
  assert.deepEqual(await Promise.all([planner.plan(LARGE, NOW), planner.plan(LARGE, NOW)]), [undefined, undefined]);
  assert.equal(warnings.length, 1);
  assert.match(String(warnings), /another release was installed/);
  assert.equal(planner.usesThread(LARGE), false);
});

test("an unresponsive thread is terminated, and a new one is tried later", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const listens = `const { parentPort } = require("node:worker_threads");
    parentPort.on("message", ({ request }) => request.type === "plan" && console.log("asked"));`;
  const silent = new Worker(listens, { eval: true, stdout: true, execArgv: [] });
  const planner = new Planner(
    () => {},
    () => silent,
  );
  const plan = planner.plan(LARGE, NOW);
  await once(silent.stdout, "data");
  t.mock.timers.tick(REPLY_TIMEOUT_MS);
  await once(silent, "exit");
  assert.deepEqual([await plan, planner.usesThread(LARGE)], [undefined, false]);
  t.mock.timers.tick(RESTART_DELAY_MS);
  assert.equal(planner.usesThread(LARGE), true);
});

test("an idle node has its digests, and only the coordinator keeps its planner thread", async () => {
  const members = [1, 2, 3].map((id) => ({ id, incarnation: 1, featureLevel: 4, primaryNumber: 1, seniority: 1 }));
  const quorumState = {
    ...initialQuorumState({ id: { number: 1, proposer: 1 }, members, departures: [] }, 1),
    established: true,
  };

  // Node 1 is the coordinator. Each "rest" records a call of `stopThread`.
  for (const [self, wanted] of [
    [1, []],
    [2, ["rest", "rest"]],
  ] as const) {
    const machine = { cib: parseXml(scaleCib(3, 3)), standing: quorumState };
    const done: unknown[] = [];
    const due: (() => void)[] = [];
    const planner = { stopThread: async () => void done.push("rest") };
    const after = (_: number, call: () => void) => {
      due.push(call);
      return () => {};
    };
    const housekeeping = new Housekeeping({ self, machine, planner, timers: { after }, onBug: assert.ifError });
    const change = (epoch: string): void => {
      machine.cib = withAttributes(machine.cib, { epoch });
      housekeeping.changed();
    };
    const check = async (): Promise<void> => {
      due.shift()?.();
      await nextTurn();
    };
    change("1");
    change("2");
    await check();
    assert.deepEqual([...undigested(sha256Hex, machine.cib)], []);
    change("3");
    await check();
    assert.deepEqual([done, due], [wanted, []]);
  }
});
