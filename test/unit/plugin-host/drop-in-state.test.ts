// Tests that a drop-in is compared with the lock by its files as well as by its bytes. `stateBeside` gives the state of
// one fixed drop-in when the lock has the given source and digest.

import assert from "node:assert/strict";
import { test } from "node:test";
import { stateOf } from "../../../runtime/plugin-host/drop-ins/drop-ins.ts";

const manifest = { kind: "fence-device", name: "switch", summary: "" } as const;
const inspected = { manifest, bytes: new Uint8Array(), signatures: [], sha512: "new", source: "switch.ts (drop-in 1)" };

function stateBeside(source: string, sha512: string): string {
  const current = { sha512, source, api: 1, permissions: {}, grants: {} };
  return stateOf("switch.ts", inspected, { ...manifest, current }).state;
}

test("an upgrade of Systole changes the bytes of a drop-in, and needs no new approval", () => {
  assert.equal(stateBeside("switch.ts (drop-in 1)", "old"), "approved");
  assert.equal(stateBeside("switch.ts (drop-in 2)", "old"), "changed");
  assert.equal(stateBeside("added by hand", "new"), "approved");
});
