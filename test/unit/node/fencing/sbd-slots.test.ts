// Tests fences through a shared disk that hangs. `reset` and `check` resolve with undefined on success, and otherwise
// with the reason.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { SbdMonitor } from "../../../../runtime/node/fencing/sbd-monitor.ts";
import { SbdSlots } from "../../../../runtime/node/fencing/sbd-slots.ts";
import { withResolvers } from "../../../../runtime/os/concurrency.ts";
import { type Call, type CallName, callHere } from "../../../../runtime/os/files/calls.ts";
import { eventually } from "../../../eventually.ts";
import { image } from "./sbd-image.ts";

const NODES = ["n1", "n2"];
const PATIENT_MS = 60_000;

/** A disk on which one kind of call hangs until `recover`. */
function hangingAt(t: TestContext, hanging: CallName, content = image(NODES)) {
  const directory = mkdtempSync(join(tmpdir(), "systole-slots-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const [disk, other] = [join(directory, "disk"), join(directory, "other")];
  for (const path of [disk, other]) writeFileSync(path, content);

  const { promise, resolve: recover } = withResolvers<void>();
  const counts = { hung: 0, closed: 0 };
  const call: Call = async (name, args) => {
    if (name === hanging && args[0] !== other) {
      counts.hung += 1;
      await promise;
    }
    if (name === "close") counts.closed += 1;
    return await callHere(name, args);
  };

  const slots = new SbdSlots(call);
  const reset = (callId: number, timeoutMs: number, path = disk) =>
    slots.sendReset({ callId, disk: path, node: "n1", timeoutMs }, "n2");
  return { disk, other, call, slots, reset, recover, counts, isUnchanged: () => readFileSync(disk).equals(content) };
}

for (const hanging of ["stat", "open", "readSector", "writeSector", "close"] as const) {
  test(`while ${hanging} hangs, every fence and check fails without a further call, and works afterwards`, async (t) => {
    const { disk, slots, reset, recover, counts } = hangingAt(t, hanging);
    const first = reset(0, PATIENT_MS);
    await eventually(() => counts.hung > 0, "the call that hangs");
    slots.abort(0);
    assert.notEqual(await first, undefined);

    for (let callId = 1; callId < 10; callId += 1) {
      assert.notEqual(await reset(callId, 1), undefined);
      assert.notEqual(await slots.check({ disk, node: "n1", timeoutMs: 1 }), undefined);
    }
    assert.equal(counts.hung, 1);

    const waiting = reset(10, PATIENT_MS);
    recover();
    assert.equal(await waiting, undefined);
  });
}

test("a fence that was given up writes nothing when the disk returns", async (t) => {
  const { disk, slots, reset, recover, counts, isUnchanged } = hangingAt(t, "readSector");
  const fences = [reset(1, PATIENT_MS), reset(2, PATIENT_MS), reset(3, 1)];
  await eventually(() => counts.hung > 0, "the call that hangs");
  slots.abort(1);
  slots.abort(2);
  await Promise.all(fences);

  recover();
  assert.equal(await slots.check({ disk, node: "n1", timeoutMs: PATIENT_MS }), undefined);
  assert.ok(isUnchanged());
});

test("a disk that hangs does not hold up its replacement", async (t) => {
  const { other, reset, recover } = hangingAt(t, "stat");
  const stuck = reset(1, PATIENT_MS);
  assert.equal(await reset(2, PATIENT_MS, other), undefined);
  recover();
  await stuck;
});

test("a monitor that was stopped while the disk hung clears no reset request", async (t) => {
  const { disk, call, recover, counts, isUnchanged } = hangingAt(t, "open", image(NODES, "n1"));
  const ignore = () => {};
  const monitor = new SbdMonitor({
    path: disk,
    node: "n1",
    incarnation: 1,
    call,
    intervalMs: 1,
    onReading: ignore,
    onProblem: ignore,
  });
  await eventually(() => counts.hung > 0, "the call that hangs");
  monitor.stop();

  recover();
  await eventually(() => counts.closed > 0, "the end of the monitor");
  assert.ok(isUnchanged());
});
