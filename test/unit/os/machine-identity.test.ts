// Matching of a fence device's machine to a node, across vendors' UUID formats.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isSameMachine } from "../../../runtime/os/machine-identity.ts";

const UUID = "4c4c4544-0051-3010-8052-b4c04f4e3132";

test("a UUID matches in each byte order, and another one does not", () => {
  for (const uuid of [UUID.toUpperCase(), "44454c4c-5100-1030-8052-b4c04f4e3132", "32314e4fc0b452801030510044454c4c"])
    assert.equal(isSameMachine({ uuid: UUID }, { uuid }), true, uuid);
  // The service tag of another server has the same letters.
  assert.equal(isSameMachine({ uuid: UUID }, { uuid: "4c4c4544-0051-3010-8052-b4c04f4e3231" }), false);
});

test("a host name can prove a match but not a mismatch; missing data proves nothing", () => {
  assert.equal(isSameMachine({ hostName: "N1.example.net" }, { hostName: "n1" }), true);
  assert.equal(isSameMachine({ hostName: "n1" }, { hostName: "n2" }), undefined);
  assert.equal(isSameMachine({ uuid: UUID }, { hostName: "n1" }), undefined);
  assert.equal(isSameMachine({ uuid: UUID }, { uuid: "00000000-0000-0000-0000-000000000000" }), undefined);
  assert.equal(isSameMachine({}, {}), undefined);
});
