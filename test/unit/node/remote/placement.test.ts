// Which resources concern a remote node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { targetsOn } from "../../../../runtime/model/records/preflight/targets.ts";
import { nodesFor, resourcesAllowedOn } from "../../../../runtime/node/remote/placement.ts";
import { momentNow } from "../../../../runtime/os/time-zone.ts";
import { BUNDLE, member, R1, remote, remoteCib, resource } from "../../model/status/remote-cibs.ts";

const MEMBERS = ["n1", "n2", "n3"];

/** The nodes of which the agent of `id` is told, when `running` runs on the remote node r1. db is banned from r1. */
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

test("a resource that is exclusive to other nodes is not allowed on a remote node, and has no preflight there", () => {
  const exclusive = (id: string, node: string) =>
    `<rsc_location id="${id}-${node}" rsc="${id}" node="${node}" score="0" resource-discovery="exclusive"/>`;
  const cib = remoteCib({
    resources: [R1, resource("web"), resource("db"), resource("mail")],
    constraints: exclusive("web", "r1") + exclusive("web", "n1") + exclusive("db", "n1"),
    states: [member(1, ["r1"]), remote("r1", [])],
  });

  assert.deepEqual([...resourcesAllowedOn(cib, "r1")].filter((id) => id !== "r1").sort(), ["mail", "web"]);
  assert.deepEqual([...targetsOn(cib, "r1", momentNow()).keys()], ["web", "mail"]);
});
