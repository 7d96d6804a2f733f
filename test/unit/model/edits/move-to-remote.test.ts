// `resource move` with a remote node as its target.

import assert from "node:assert/strict";
import { test } from "node:test";
import { moveEdits } from "../../../../runtime/model/edits/move.ts";
import { GUEST, power, R1, remoteCib, resource } from "../status/remote-cibs.ts";

test("what runs only on members is not moved to a remote node", () => {
  const cib = remoteCib({ resources: [power("r1"), R1, GUEST, resource("web")] });
  const refusedOn = (to: string) =>
    ["power", "r1", "vm", "web"].filter((id) => "refused" in moveEdits(cib, id, { to }));

  assert.deepEqual(refusedOn("r1"), ["power", "r1", "vm"]);
  assert.deepEqual(refusedOn("n2"), []);
});
