// The one downtime estimator: the order of a change's steps, and the delays of a fence.

import assert from "node:assert/strict";
import { test } from "node:test";
import { estimateInterruptions } from "../../../../runtime/client/change/interruptions.ts";
import { scheduleChanged } from "../../../../runtime/client/change/plan.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { restartEdits } from "../../../../runtime/model/edits/restart.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { device, location, lossOf, type Setup, service, settledCluster, snapshotOf } from "./fixtures.ts";

const OPTIONS = { timeout: 120_000 };

test("the downtime of a restart includes the members that stop after a service and start before it", OPTIONS, () => {
  const resources = `<group id="shop">${service("disk")}${service("db")}${service("app")}</group>`;
  const { cib, epochMs } = snapshotOf(settledCluster({ resources })).report;
  const restarted = applyEdits(cib, orThrow(restartEdits(cib, "shop", "now")).edits);
  assert.ok(restarted.ok);
  const { graph } = scheduleChanged(cib, restarted.cib);

  const estimate = (durationsMs: Record<string, number>) => {
    const events = Object.entries(durationsMs).flatMap(([resource, durationMs]) =>
      ["stop-done", "start-done"].map((code) => ({ code, resource, durationMs })),
    );
    const common = { kind: "operation", text: "", severity: "info", epochMs } as const;
    const timed = events.map((event) => ({ ...common, ...event }));
    return estimateInterruptions(cib, graph, timed, epochMs).map(
      (interruption) => `${interruption.resource} ${interruption.durationMs}`,
    );
  };
  // Each is down from the beginning of its own stop to the end of its own start. For db, that includes both operations
  // of disk.
  assert.deepEqual(estimate({ disk: 3_000, db: 2_000, app: 100 }), ["disk 6000", "db 10000", "app 10200"]);
  assert.deepEqual(estimate({ db: 2_000, app: 100 }), [], "the stop of disk is not on record");
});

test("a fence counts with the delay that the fencer would wait", OPTIONS, () => {
  const fenceMs = (setup: Partial<Setup>, node: string) => {
    const placed = { resources: service("web"), constraints: location("web", node, 100) };
    const { downtime } = lossOf(snapshotOf(settledCluster({ ...placed, ...setup })), node);
    return downtime?.steps.find(({ action }) => action === "fence")?.durationMs;
  };
  assert.equal(fenceMs({}, "n2"), 0);
  assert.equal(fenceMs({ devices: device("power", { pcmk_delay_base: "n1:0s;n2:7s" }) }, "n2"), 7_000);
  assert.equal(fenceMs({ devices: device("power", { pcmk_delay_max: "10s" }) }, "n2"), 5_000);

  // In the fence race of two nodes, the node without services has the later turn.
  assert.deepEqual(
    ["n1", "n2"].map((node) => fenceMs({ count: 2 }, node)),
    [6_000, 6_000],
  );
});
