// Tests how n5 watches its slot on the shared disk for a reset request. A file stands for the disk, and `image(nodes,
// node)` is its content, with a reset request for `node`.
import assert from "node:assert/strict";
import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { SbdMonitor } from "../../../../runtime/node/fencing/sbd-monitor.ts";
import { SbdSlots } from "../../../../runtime/node/fencing/sbd-slots.ts";
import { callHere } from "../../../../runtime/os/files/calls.ts";
import { eventually } from "../../../eventually.ts";
import { image, SECTOR } from "./sbd-image.ts";

const NODES = ["n1", "n2", "n3", "n4", "n5"];
/** The header can be read, the slot of n5 cannot. */
const BROKEN = image(NODES).subarray(0, SECTOR * 8);

function sendReset(target: { disk: string; node: string; incarnation: number }, from: string) {
  return new SbdSlots(callHere).sendReset({ ...target, callId: 1, timeoutMs: 60_000 }, from);
}

/** Starts the monitor. Each of `readings` says whether a reset was requested. `reads` waits for two more readings. */
function watching(t: TestContext, content: Buffer, isInherited = false) {
  const directory = mkdtempSync(join(tmpdir(), "systole-slots-"));
  const path = join(directory, "disk");
  writeFileSync(path, content);
  const readings: boolean[] = [];
  const problems: string[] = [];
  const watch = new SbdMonitor({
    path,
    node: "n5",
    incarnation: 2,
    isInherited,
    call: callHere,
    intervalMs: 5,
    onReading: ({ isResetRequested }) => readings.push(isResetRequested),
    onProblem: (text) => problems.push(text),
  });
  t.after(() => {
    watch.stop();
    rmSync(directory, { recursive: true });
  });
  const reads = async (): Promise<void> => {
    const count = readings.length;
    await eventually(() => readings.length > count + 1, "two more readings");
  };
  return { path, readings, problems, reads };
}

test("after a disk failure during the slot lookup, the node obeys its own reset, and no other", async (t) => {
  const { path, readings, problems, reads } = watching(t, BROKEN);
  await eventually(() => problems.length > 0, "the failure");
  writeFileSync(path, image(NODES));
  await reads();
  assert.equal(await sendReset({ disk: path, node: "n1", incarnation: 2 }, "n2"), undefined);
  await reads();
  assert.ok(!readings.includes(true));
  assert.equal(await sendReset({ disk: path, node: "n5", incarnation: 2 }, "n2"), undefined);
  await reads();
  assert.equal(readings.at(-1), true);
});

test("a blank node whose clock is not set clears the reset of its predecessor", async (t) => {
  const { path, readings, problems, reads } = watching(t, BROKEN);
  await eventually(() => problems.length > 0, "the failure");
  writeFileSync(`${path}.new`, image(NODES));
  assert.equal(await sendReset({ disk: `${path}.new`, node: "n5", incarnation: 1_800_000_000_000 }, "n2"), undefined);
  renameSync(`${path}.new`, path);

  await reads();
  assert.ok(!readings.includes(true));
});

test("when the slots are allocated differently, the node follows its own", async (t) => {
  const { path, readings, reads } = watching(t, image(NODES));
  await reads();
  writeFileSync(path, image(NODES.toReversed(), "n5"), { flag: "r+" });
  await reads();
  assert.equal(readings.at(-1), true);
});

test("a process that has taken over an armed watchdog obeys the reset of its predecessor", async (t) => {
  const { readings, reads } = watching(t, image(NODES, "n5"), true);
  await reads();
  assert.equal(readings.at(-1), true);
});

test("an old reset is cleared at the start, but not one that was written during a failure of the disk", async (t) => {
  const { path, readings, problems, reads } = watching(t, image(NODES, "n5"));
  await reads();
  assert.ok(!readings.includes(true));
  writeFileSync(path, BROKEN);
  await eventually(() => problems.length > 0, "the failure");
  writeFileSync(path, image(NODES, "n5"));
  await reads();
  assert.equal(readings.at(-1), true);
});
