// Tests changes of a running bundle: what is restarted, and what the preview, the status and the wait say.
//
// `BundleCluster` (bundle-cluster.ts) runs the bundle box, by default with three replicas of the image "old". The image
// "missing" has no container, "mute" no daemon, and in "broken" the service does not start. `serving` has the images of
// the replicas that serve, `leastServing` the fewest that ever served at once, and `stopped` the replicas that were
// stopped.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { parameterNotes, planChange } from "../../../../runtime/client/change/plan.ts";
import { snapshotOf } from "../../../../runtime/client/wait/snapshot.ts";
import { Verdict } from "../../../../runtime/client/wait/verdict.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { restartEdits } from "../../../../runtime/model/edits/restart.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { MAX_FOLLOW_UP_PLANS } from "../../../../runtime/services/controller/planning/planning.ts";
import { statusWithProblems } from "../../advice/examined.ts";
import { EPOCH_MS } from "../cluster.ts";
import { BundleCluster } from "./bundle-cluster.ts";

const BUNDLE = [{ name: "configuration" }, { name: "resources" }, { name: "bundle", id: "box" }];
const ALL = ["box-0", "box-1", "box-2"];
const NEW = ["new", "new", "new"];

function set(attributes: Record<string, string>): CibEdit {
  return { edit: "set", path: [...BUNDLE, { name: "podman" }], attributes };
}

function locate(node: string, score: string): CibEdit {
  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "l" }];
  return { edit: "set", path, attributes: { rsc: "box", node, score } };
}

function pairOf({ cib: before }: BundleCluster, edits: readonly CibEdit[]) {
  const edited = applyEdits(before, edits);
  return { before, after: edited.ok ? edited.cib : assert.fail(edited.reason) };
}

/** Applies the edits like a command with --wait. Returns "reached", "waiting", or the text of the failure. */
function apply(cluster: BundleCluster, ...edits: readonly CibEdit[]): string {
  const verdict = new Verdict({ kind: "settled" }, pairOf(cluster, edits), EPOCH_MS + cluster.nowMs);
  cluster.edit(edits);

  for (let round = 1; round < 50; round += 1) {
    cluster.run(round * 200);
    const result = verdict.observe(snapshotOf(cluster.cib, EPOCH_MS + cluster.nowMs), cluster.nowMs);
    if (result.state === "reached") return result.state;
    if (result.state === "failed") return [result.failure.message, ...result.failure.details].join("\n");
  }
  return "waiting";
}

/** The codes of the problems about a rollout in the status. */
function shown({ cib }: BundleCluster): string[] {
  return (statusWithProblems(cib).reportedProblems ?? [])
    .map(({ code }) => code)
    .filter((code) => /^rollout/.test(code));
}

describe("a new image", () => {
  for (const setup of [{}, { perHost: 2 }, { isEmpty: true }, { isPromotable: true }]) {
    test(`replaces one replica at a time: ${JSON.stringify(setup)}`, () => {
      const cluster = new BundleCluster(setup);

      assert.equal(apply(cluster, set({ image: "new" })), "reached");
      assert.deepEqual([cluster.serving, cluster.leastServing, shown(cluster)], [NEW, 2, []]);
      assert.deepEqual(cluster.stopped, setup.isPromotable ? ["box-1", "box-2", "box-0"] : ALL);
    });
  }

  test("takes new parameters of the resource along, and its preview has all restarts", () => {
    const cluster = new BundleCluster();
    const pair = [
      { name: "primitive", id: "app" },
      { name: "instance_attributes", id: "p" },
      { name: "nvpair", id: "p1" },
    ];
    const edits: CibEdit[] = [
      set({ image: "new" }),
      { edit: "set", path: [...BUNDLE, ...pair], attributes: { name: "a", value: "1" } },
    ];

    const { before, after } = pairOf(cluster, edits);
    const { actions } = planChange(before, after);
    assert.equal(actions.filter(({ verb, subject }) => verb === "Restart" && subject.includes("podman")).length, 3);
    assert.equal(parameterNotes(before, after, actions).length, 1);

    assert.equal(apply(cluster, ...edits), "reached");
    assert.deepEqual([cluster.serving, cluster.leastServing], [NEW, 2]);
  });

  test("is no loop, however many plans it takes", () => {
    const replicas = MAX_FOLLOW_UP_PLANS + 2;
    const cluster = new BundleCluster({ replicas, perHost: replicas, isEmpty: true });
    cluster.edit([set({ image: "new" })]);
    cluster.settle();

    assert.deepEqual([cluster.stopped.length, cluster.leastServing], [replicas, replicas - 1]);
  });

  test("waits for a replica that moves", () => {
    const cluster = new BundleCluster({ replicas: 2 });
    const host = cluster.containers.get("box-1")?.host ?? "";

    assert.equal(apply(cluster, set({ image: "new" }), locate(host, "-INFINITY")), "reached");
    assert.deepEqual([cluster.stopped, cluster.leastServing], [["box-1", "box-0"], 1]);
  });

  for (const afterMs of [100, 500, 1_300]) {
    test(`survives the loss of the coordinator after ${afterMs} ms`, () => {
      const cluster = new BundleCluster({ perHost: 2 });
      apply(cluster, locate("n1", "-INFINITY"));
      cluster.edit([set({ image: "new" })]);
      cluster.run(afterMs);
      assert.deepEqual(shown(cluster), ["rollout-running"]);

      cluster.kill(1);
      cluster.view([2, 3]);
      cluster.settle();
      assert.deepEqual([cluster.serving, cluster.leastServing, shown(cluster)], [NEW, 2, []]);
    });
  }
});

describe("a rollout halts", () => {
  for (const image of ["missing", "mute", "broken"]) {
    for (const setup of [{ isPromotable: true }, { perHost: 2, failureTimeout: "100s" }]) {
      test(`at a ${image} image until the undo: ${JSON.stringify(setup)}`, () => {
        const cluster = new BundleCluster(setup);

        assert.match(apply(cluster, set({ image })), /rollout of box has halted/);
        assert.deepEqual(shown(cluster), ["rollout-halted"]);
        cluster.run(150_000);
        cluster.cleanUp();
        assert.deepEqual(cluster.serving, ["old", "old"]);

        cluster.edit([set({ image: "old" })]);
        cluster.run(90_000);
        assert.deepEqual([cluster.serving, cluster.leastServing, shown(cluster)], [["old", "old", "old"], 2, []]);
        assert.equal(new Set(cluster.stopped).size, 1);
      });
    }
  }

  test("and goes on with a corrected image", () => {
    for (const image of ["missing", "broken"]) {
      const cluster = new BundleCluster();
      apply(cluster, set({ image }));

      assert.equal(apply(cluster, set({ image: "new" })), "reached");
      assert.deepEqual([cluster.serving, cluster.leastServing], [NEW, 2]);
    }
  });

  test("and recovers a service in its old container", () => {
    const cluster = new BundleCluster();
    apply(cluster, set({ image: "broken" }));
    (cluster.containers.get("box-1") ?? assert.fail()).service = "stopped";
    cluster.settle();

    assert.deepEqual([cluster.serving, cluster.stopped], [["old", "old"], ["box-0"]]);
  });

  test("after a failure that was recovered, until the cleanup", () => {
    const cluster = new BundleCluster();
    cluster.edit([set({ image: "new" })]);
    cluster.agentMs.set("start box-podman-1", 15_000);
    cluster.run(10_000, () => cluster.serving.includes("new"));
    cluster.run(1_000);
    (cluster.containers.get("box-0") ?? assert.fail()).service = "stopped";
    cluster.settle();
    assert.deepEqual([cluster.serving, shown(cluster)], [["new", "new", "old"], ["rollout-halted"]]);

    cluster.cleanUp();
    assert.deepEqual(cluster.serving, NEW);
  });

  test("while a replica has no node, but obeys a restart", () => {
    const cluster = new BundleCluster();
    apply(cluster, locate("n3", "-INFINITY"));
    const { before, after } = pairOf(cluster, [set({ image: "new" })]);
    const { actions, deferred } = planChange(before, after);
    assert.deepEqual([actions, deferred.length], [[], 1]);

    assert.match(apply(cluster, set({ image: "new" })), /box-\d is down/);
    assert.deepEqual([cluster.serving, shown(cluster)], [["old", "old"], ["rollout-halted"]]);

    assert.equal(apply(cluster, ...orThrow(restartEdits(cluster.cib, "box", "now", "n1")).edits), "reached");
    assert.deepEqual(cluster.serving, ["new", "old"]);

    assert.equal(apply(cluster, locate("n3", "0")), "reached");
    assert.deepEqual(cluster.serving, NEW);
  });
});

describe("a container that waits in a halted rollout", () => {
  function halted(): BundleCluster {
    const cluster = new BundleCluster({ perHost: 3 });
    apply(cluster, set({ image: "broken" }));
    return cluster;
  }

  function crash(cluster: BundleCluster): void {
    for (const { services } of cluster.nodes) services.delete("box-podman-1");
    cluster.run(90_000);
    assert.ok(cluster.stopped.includes("box-1"));
  }

  test("keeps its image when it fails or moves, until the rollout goes on", () => {
    const cluster = halted();
    crash(cluster);
    assert.deepEqual(cluster.serving, ["old", "old"]);

    apply(cluster, locate(cluster.containers.get("box-2")?.host ?? "", "-INFINITY"));
    cluster.settle();
    assert.ok(cluster.stopped.includes("box-2"));
    assert.deepEqual([cluster.serving, shown(cluster)], [["old", "old"], ["rollout-halted"]]);

    apply(cluster, set({ image: "new" }));
    cluster.cleanUp();
    assert.deepEqual(cluster.serving, NEW);
    assert.doesNotMatch(cluster.xml(3), /systole-former/);
  });

  test("keeps its image through a power cut of all nodes, and leaves no record after the undo", () => {
    const cluster = halted();
    cluster.settle();
    for (const id of [1, 2, 3]) cluster.kill(id);
    for (const id of [1, 2, 3]) cluster.boot(id);
    cluster.view([1, 2, 3]);
    cluster.settle();
    const images = ALL.map((name) => cluster.containers.get(name)?.parameters["image"]);
    assert.deepEqual(
      [images, cluster.serving],
      [
        ["broken", "old", "old"],
        ["old", "old"],
      ],
    );

    apply(cluster, set({ image: "old" }));
    assert.doesNotMatch(cluster.xml(3), /systole-former/);
  });

  test("gets the new image if the former one does not start", () => {
    const cluster = halted();
    const { onAgentCall } = cluster;
    cluster.onAgentCall = (node, call) =>
      call.verb === "start" && call.parameters["image"] === "old"
        ? { outcome: "error", code: "generic", reason: "removed" }
        : onAgentCall?.(node, call);

    crash(cluster);
    assert.equal(cluster.containers.get("box-1")?.parameters["image"], "broken");
  });

  test("gets the new image as the only replica", () => {
    const cluster = new BundleCluster();
    apply(cluster, locate(cluster.containers.get("box-2")?.host ?? "", "-INFINITY"));
    apply(cluster, set({ image: "new" }));

    apply(cluster, set({ replicas: "1" }));
    assert.deepEqual(cluster.serving, ["new"]);
  });
});

test("another number of replicas restarts nothing", () => {
  const cluster = new BundleCluster({ replicas: 2, perHost: 2 });

  for (const count of [4, 6, 5, 3]) {
    assert.equal(apply(cluster, set({ replicas: `${count}` })), "reached");
    assert.equal(cluster.serving.length, count);
  }
  assert.deepEqual(cluster.stopped.sort(), ["box-3", "box-4", "box-5"]);
});

test("a running container is told of a new replica at once", () => {
  const cluster = new BundleCluster({ replicas: 1 });
  const { onAgentCall } = cluster;
  let options = "";
  cluster.onAgentCall = (node, call) => {
    if (call.resource.id === "box-podman-0") options = call.parameters["run_opts"] ?? "";
    return onAgentCall?.(node, call);
  };

  cluster.edit([set({ replicas: "2" })]);
  cluster.run(1_000);
  assert.match(options, /--add-host=box-1:/);
});

test("a new replica displaces none that has moved", () => {
  const cluster = new BundleCluster({ replicas: 2, perHost: 2 });
  apply(cluster, locate(cluster.containers.get("box-0")?.host ?? "", "-INFINITY"));
  apply(cluster, locate("n1", "0"));
  cluster.stopped.length = 0;

  assert.equal(apply(cluster, set({ replicas: "4" })), "reached");
  assert.deepEqual(cluster.stopped, []);
});

test("another control port replaces all replicas", () => {
  const cluster = new BundleCluster();
  const edit: CibEdit = { edit: "set", path: [...BUNDLE, { name: "network" }], attributes: { "control-port": "3200" } };

  assert.equal(apply(cluster, edit), "reached");
  assert.deepEqual([cluster.stopped.sort(), cluster.serving.length], [ALL, 3]);
});
