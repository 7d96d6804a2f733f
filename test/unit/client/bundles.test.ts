// The commands for a bundle, whose containers, addresses and connections are not in the configuration.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { planChange, scheduleNow, settledCib } from "../../../runtime/client/change/plan.ts";
import { risksOf } from "../../../runtime/client/change/risks.ts";
import { whyLines } from "../../../runtime/client/explain.ts";
import { nextStep, prepareStep, subjectOf } from "../../../runtime/client/resources/rolling-steps.ts";
import { type Goal, reachedText, unmet } from "../../../runtime/client/wait/goal.ts";
import { snapshotOf } from "../../../runtime/client/wait/snapshot.ts";
import { Verdict } from "../../../runtime/client/wait/verdict.ts";
import { runTransition } from "../../../runtime/formats/simulate/run-transition.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { implicitResource, recordedIds } from "../../../runtime/model/cib/implicit-resources.ts";
import { moveEdits, onlyNodeOf } from "../../../runtime/model/edits/move.ts";
import { type EditResult, findResource, plan } from "../../../runtime/model/edits/plan.ts";
import { stopEdits } from "../../../runtime/model/edits/resource.ts";
import { restartEdits } from "../../../runtime/model/edits/restart.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { Related } from "../../../runtime/services/controller/planning/related.ts";
import { member, remoteCib, resource } from "../model/status/remote-cibs.ts";

const NODES = ["n1", "n2", "n3"];
const RUNNING: Goal = { kind: "running", resources: ["box"] };
const TO_N3: Goal = { kind: "moved", resource: "box", node: "n3", place: "runs", promoted: false };

function unstarted(replicas = 2, content = resource("inner")): Element {
  const engine = `<podman image="app" replicas="${replicas}" replicas-per-host="2"/>`;
  return remoteCib({
    properties: { "stonith-enabled": "false" },
    resources: [`<bundle id="box">${engine}<network ip-range-start="192.0.2.20"/>${content}</bundle>`],
    constraints: "",
    states: [member(1), member(2), member(3)],
  });
}

/** The CIB after the bundle has started. By default, its replicas are on n1 and n2. */
function started(replicas?: number, content?: string): Element {
  return settledCib(settledCib(unstarted(replicas, content)));
}

function edited(cib: Element, result: EditResult): Element {
  const outcome = applyEdits(cib, orThrow(result).edits);
  assert.ok(outcome.ok);
  return outcome.cib;
}

function withImage(cib: Element, image: string): Element {
  const path = [...orThrow(findResource(cib, "box")).path, { name: "podman" }];
  return edited(cib, plan([{ edit: "set", path, attributes: { image } }], ""));
}

/** The CIB after the start of the only container has failed on every node. */
function banned(from: Element): Element {
  const start = { text: "", resource: "box-podman-0", operation: "start", intervalMs: 0, result: 1 };
  const failures = NODES.map((node) => ({ ...start, node }));
  const options = { nowEpochSeconds: Math.floor(Date.now() / 1000), md5Hex, failures, startFailureFatal: true };
  return [...NODES, ...NODES].reduce((cib) => runTransition(cib, scheduleNow(cib).graph, options).cib, from);
}

function stops(cib: Element): string[] {
  const actions = scheduleNow(cib).graph.synapses.map(({ action }) => action);
  const own = actions.filter(({ kind, operation }) => kind === "resource" && operation === "stop");
  return own.map(({ primitive, node }) => `${primitive?.id} ${node}`).sort();
}

describe("the implicit resources of a bundle", () => {
  test("are those that the scheduler places, and are related to it", () => {
    const cib = unstarted();
    const implicit = scheduleNow(cib).placements.flatMap(({ resource: id }) => (id.startsWith("inner") ? [] : id));
    assert.deepEqual(recordedIds(orThrow(findResource(cib, "box")).element).sort(), [...implicit, "inner"].sort());

    const related = new Related(cib);
    for (const id of implicit) {
      assert.equal(implicitResource(cib, id)?.bundle, "box");
      assert.equal(related.setOf(id), related.setOf("inner"));
    }
  });

  test("include those of a former replica, and no configured resource", () => {
    assert.equal(implicitResource(unstarted(), "box-podman-7")?.kind, "container");
    assert.equal(implicitResource(unstarted(1, resource("box-5")), "box-5"), undefined);
    assert.equal(implicitResource(unstarted(1, ""), "box-0"), undefined);
  });

  test("are refused by an edit, which names the bundle", () => {
    assert.throws(() => orThrow(stopEdits(unstarted(), "box-podman-0")), /"box"/);
  });
});

describe("a bundle", () => {
  for (const content of [resource("inner"), ""]) {
    const kind = content === "" ? "without a resource" : "with a resource";

    test(`${kind} runs and is stopped as its containers are`, () => {
      const [before, now] = [snapshotOf(unstarted(2, content)), snapshotOf(started(2, content))];
      assert.notDeepEqual(unmet(RUNNING, before), []);
      assert.deepEqual(unmet(RUNNING, now), []);
      assert.match(reachedText(RUNNING, now), /on n1 and n2 /);
      assert.equal(unmet({ kind: "stopped", resources: ["box"] }, now)[0]?.resource, "box");
      assert.equal(unmet({ kind: "vacated", node: "n1" }, now)[0]?.resource, "box");
    });

    test(`${kind} has moved when its container has`, () => {
      const before = started(1, content);
      const after = edited(before, moveEdits(before, "box", { to: "n3" }));
      assert.deepEqual(onlyNodeOf(before, "box", false), { name: "n1" });
      assert.deepEqual(risksOf({ before, after }, TO_N3), []);
      assert.notDeepEqual(unmet(TO_N3, snapshotOf(after)), []);
      assert.deepEqual(unmet(TO_N3, snapshotOf(settledCib(after))), []);
    });

    for (const [node, index] of [
      ["n1", 0],
      ["n2", 1],
    ] as const) {
      test(`${kind} restarts the container on ${node} alone`, () => {
        const before = started(2, content);
        const after = edited(before, restartEdits(before, "box", "now", node));
        const containers = stops(after).filter((stop) => stop.includes("podman"));
        assert.deepEqual(containers, [`box-podman-${index} ${node}`]);

        const goal: Goal = { kind: "restarted", resources: ["box"] };
        assert.notDeepEqual(unmet(goal, snapshotOf(after)), []);
        assert.deepEqual(unmet(goal, snapshotOf(settledCib(after))), []);
      });
    }

    test(`${kind} restarts node by node`, () => {
      const now = snapshotOf(started(2, content));
      const subject = subjectOf(now, "box");
      assert.deepEqual(subject.nodes, ["n1", "n2"]);
      for (const restarted of [[], ["n1"]]) {
        const step = nextStep(now, subject, restarted) ?? assert.fail("no step");
        assert.notDeepEqual(stops(prepareStep(now, subject, step).after.cib), []);
      }
    });
  }

  test("keeps its containers when its resource restarts", () => {
    const cib = started();
    assert.deepEqual(
      stops(edited(cib, restartEdits(cib, "inner", "now"))).map((stop) => stop.split(" ")[1]),
      ["box-0", "box-1"],
    );
  });
});

describe("a bundle whose container cannot start", () => {
  test("fails the wait with the failed start", () => {
    const before = unstarted(1);
    const verdict = new Verdict(RUNNING, { before, after: before }, Date.now());
    const now = snapshotOf(banned(before));
    verdict.observe(now, 0);
    const result = verdict.observe(now, 60_000);
    assert.ok(result.state === "failed");
    assert.match(result.failure.message, /start of box-podman-0 on n1/);
    assert.ok(result.failure.details.some((line) => line.endsWith("systole resource cleanup box")));
  });

  test("is explained by that failure", () => {
    const { cib, status } = snapshotOf(banned(unstarted(1)));
    const text = whyLines(cib, status, "box").join("\n");
    assert.match(text, /box-podman-0 has failed on n1, n2 and n3 .*User-injected result/);
    assert.match(text, /systole resource cleanup box$/m);
  });

  test("is announced to start with another image", () => {
    const before = banned(unstarted(1));
    const { actions } = planChange(before, withImage(before, "other"));
    assert.ok(actions.some(({ verb, subject }) => verb === "Start" && subject === "box-podman-0"));
  });
});
