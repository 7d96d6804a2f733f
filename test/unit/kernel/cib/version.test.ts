// Tests the root of the CIB: its version and timestamp, the durable and the published document, and the format of
// paths.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  compareVersions,
  composeCib,
  durableDocument,
  emptyCib,
  formatLastWritten,
  formatPath,
  statusOf,
  versionOf,
} from "../../../../runtime/kernel/cib/version.ts";

test("cib-last-written is the calendar date in UTC", () => {
  for (const [epochMs, text] of [
    [0, "Thu Jan 01 00:00:00 1970"],
    [951_782_400_000, "Tue Feb 29 00:00:00 2000"],
    [1_700_000_000_000, "Tue Nov 14 22:13:20 2023"],
    [1_709_164_800_000, "Thu Feb 29 00:00:00 2024"],
    [4_102_444_799_000, "Thu Dec 31 23:59:59 2099"],
    [253_402_300_799_000, "Fri Dec 31 23:59:59 9999"],
  ] as const) {
    assert.equal(formatLastWritten(epochMs), text);
  }
});

test("versions are compared from left to right", () => {
  const version = (adminEpoch: number, epoch: number, numUpdates: number) => ({ adminEpoch, epoch, numUpdates });
  assert.ok(compareVersions(version(1, 0, 0), version(0, 9, 9)) > 0);
  assert.ok(compareVersions(version(0, 1, 9), version(0, 2, 0)) < 0);
  assert.ok(compareVersions(version(0, 1, 1), version(0, 1, 2)) < 0);
});

test("the durable and the visible document are two views of the same state", () => {
  const cib = emptyCib();
  const shown = composeCib(durableDocument(cib), statusOf(cib), 5, { quorate: true, coordinator: 3 });
  assert.deepEqual(versionOf(shown), { adminEpoch: 0, epoch: 0, numUpdates: 5 });
  assert.equal(shown.attributes["dc-uuid"], "3");
  assert.deepEqual(durableDocument(shown), durableDocument(cib));
});

test("paths read as Pacemaker writes them", () => {
  assert.equal(formatPath([{ name: "status" }, { name: "node_state", id: "1" }]), "/cib/status/node_state[@id='1']");
});
