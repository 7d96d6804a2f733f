// Tests the ending of a node that still runs after its fence: what it stops, in which order, and how it exits.
//
// In a `StorageCluster` (storage-cluster.ts), the services run on n2. `cutOff` lets the process of n2 crash, so that
// the other nodes fence n2 from its storage. `isMarked` tells whether the CIB records that cut-off.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { EXIT } from "../../../runtime/kernel/error-codes.ts";
import { CONFIRMATION_WAIT_MS } from "../../../runtime/services/fence-reaction.ts";
import { FORCED_STOP_MS } from "../../../runtime/services/forced-stops.ts";
import { ALL, deletion, SETTLE_MS, StorageCluster } from "./storage-cluster.ts";

const STACK = ["fs", "db", "address"];

/** Starts the process of n2 again on the same boot. Returns the time. */
function restart(cluster: StorageCluster): number {
  const sinceMs = cluster.nowMs;
  cluster.start(2);
  cluster.view(ALL);
  return sinceMs;
}

function runUntilExit(cluster: StorageCluster): void {
  cluster.run(FORCED_STOP_MS + SETTLE_MS, () => cluster.node(2).exit !== undefined);
  assert.equal(cluster.node(2).exit?.code, EXIT.config);
}

test("the packaged unit does not restart a node that has ended", () => {
  const unit = readFileSync(new URL("../../../runtime/packaging/systole.service", import.meta.url), "utf8");
  assert.match(unit, new RegExp(`^RestartPreventExitStatus=.*\\b${EXIT.config}\\b`, "m"));
});

for (const isDeleted of [false, true]) {
  test(`a new process stops ${isDeleted ? "deleted" : "configured"} services in the reverse order of their starts`, () => {
    const cluster = new StorageCluster({ members: STACK });
    cluster.cutOff();
    if (isDeleted)
      cluster.change(deletion("constraints", "rsc_location", "l"), deletion("resources", "group", "stack"));
    cluster.node(2).services.set("db", "promoted");

    const sinceMs = restart(cluster);
    runUntilExit(cluster);
    assert.deepEqual(cluster.doneOnN2(sinceMs), ["stop address", "demote db", "stop db", "stop fs"]);
  });
}

test("it stops services in maintenance mode too", () => {
  const cluster = new StorageCluster();
  cluster.cutOff();
  const path = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "o" }];
  const attributes = { name: "maintenance-mode", value: "true" };
  cluster.change({ edit: "set", path: [...path, { name: "nvpair", id: "m" }], attributes });

  const sinceMs = restart(cluster);
  runUntilExit(cluster);
  assert.deepEqual(cluster.doneOnN2(sinceMs), ["stop web"]);
});

for (const outcome of ["hang", { outcome: "error", code: "generic", reason: "no disk" }] as const) {
  test(`a stop that ${outcome === "hang" ? "hangs" : "fails"} does not keep an address that has started before`, () => {
    const cluster = new StorageCluster({ members: ["address", "db"] });
    cluster.cutOff();
    cluster.onAgentCall = (node, { verb, resource }) =>
      node === "n2" && verb === "stop" && resource.id === "db" ? outcome : undefined;

    const sinceMs = restart(cluster);
    runUntilExit(cluster);
    assert.deepEqual(cluster.doneOnN2(sinceMs), ["stop address"]);
    assert.equal(cluster.whenDone({ action: "leave", node: "n2" }), undefined);
    assert.equal(cluster.node(2).services.size, 0, "the rest is killed");
  });
}

test("a process that restarts in the middle of the ending finishes it, even alone", () => {
  const cluster = new StorageCluster({ members: STACK });
  cluster.cutOff();
  cluster.agentMs.set("stop address", 1_000);
  restart(cluster);
  cluster.run(500);
  cluster.silence(2);

  const sinceMs = cluster.nowMs;
  cluster.start(2);
  cluster.view([2]);
  cluster.run(100);
  assert.deepEqual(cluster.doneOnN2(sinceMs), ["stop db", "stop fs"]);
  assert.equal(cluster.node(2).exit?.code, EXIT.config);
});

test("a node that is started again on the same boot leaves at once, and is neither unclean nor fenced again", () => {
  const cluster = new StorageCluster();
  cluster.cutOff();

  for (let starts = 0; starts < 2; starts++) {
    const sinceMs = restart(cluster);
    cluster.run(100);
    assert.equal(cluster.node(2).exit?.code, EXIT.config);
    assert.ok(cluster.whenDone({ action: "leave", node: "n2" }, sinceMs));

    cluster.settle([1, 3]);
    assert.equal(cluster.whenEvent({ code: "node-unclean" }, sinceMs), undefined);
    assert.equal(cluster.whenDone({ action: "cut-off" }, sinceMs), undefined);
    assert.ok(cluster.isMarked);
  }
});

test("started again without reaching the others, it ends too", () => {
  const cluster = new StorageCluster();
  cluster.cutOff();
  restart(cluster);
  runUntilExit(cluster);

  cluster.start(2);
  cluster.view([2]);
  cluster.run(CONFIRMATION_WAIT_MS);
  assert.equal(cluster.node(2).exit, undefined, "it may still hear of a confirmation");
  runUntilExit(cluster);
});

test("with fence-reaction=panic, a new process on the same boot reboots the machine once", () => {
  const cluster = new StorageCluster({ properties: { "fence-reaction": "panic" } });
  cluster.cutOff();
  const panics: number[] = [];
  cluster.beforeEffect = (id, effect) => {
    if (effect.type === "panic") panics.push(id);
    return false;
  };

  restart(cluster);
  runUntilExit(cluster);
  assert.deepEqual(panics, [2]);
});
