// Which remote nodes an agent is told of.

import assert from "node:assert/strict";
import { test } from "node:test";
import { nodesFor } from "../../../../runtime/node/remote/placement.ts";
import { BUNDLE, member, R1, remote, remoteCib, resource } from "../../model/status/remote-cibs.ts";

const MEMBERS = ["n1", "n2", "n3"];

function names(id: string, running: readonly string[] = []): string[] {
  const cib = remoteCib({
    resources: [R1, BUNDLE, resource("web"), resource("db")],
    constraints: '<rsc_location id="ban" rsc="db" node="r1" score="-INFINITY"/>',
    states: [member(1, ["r1"]), remote("r1", running)],
  });
  return nodesFor(id, cib, undefined).map(({ name }) => name);
}

test("an agent is told of the remote nodes on which its resource runs or may run, and of no others", () => {
  assert.deepEqual(names("db"), MEMBERS);
  assert.deepEqual(names("db", ["db"]), [...MEMBERS, "r1"]);
  assert.deepEqual(names("web:1"), [...MEMBERS, "r1"]);
  assert.deepEqual(names("inner"), ["box-0", ...MEMBERS]);
});
