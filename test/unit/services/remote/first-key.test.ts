// Tests that a remote node is not fenced for a connection that cannot start after its first join.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1. The owner of r1 is the member
// that holds its connection. The members in `cut` cannot reach r1.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { RESOURCES } from "../../../../runtime/model/cib/sections.ts";
import { remoteKeyName, SECRET_REQUEST, secretRecordEdit } from "../../../../runtime/model/records/cluster-secrets.ts";
import { CONNECTION, configuration, RemoteCluster } from "./remote-cluster.ts";

const LONG_MS = 300_000;
const VOTERS = '<nvpair id="voters" name="systole-voters" value="1:1 2:1 3:1"/>';
const STOPPED = '<meta_attributes id="m"><nvpair id="role" name="target-role" value="Stopped"/></meta_attributes>';
const BANNED = [1, 2, 3].map((id) => `<rsc_location id="ban${id}" rsc="r1" node="n${id}" score="-INFINITY"/>`).join("");

function change(cluster: RemoteCluster, id: string, edits: CibEdit[]): string | undefined {
  cluster.input(3, { type: "change", request: { id, who: "test", why: "test", edits } });
  cluster.run(LONG_MS);
  return cluster.answers.get(id)?.outcome;
}

/** A cluster in which r1 is configured, but has no key yet, and its connection is disabled. */
function invited(constraints = ""): RemoteCluster {
  const connection = CONNECTION.replace("<operations>", `${STOPPED}<operations>`);
  return new RemoteCluster(configuration({ connection, constraints, properties: VOTERS })).form();
}

/** Makes the change of a first join: records the key of r1, and enables its connection. */
function join(cluster: RemoteCluster): void {
  const record = { revision: "0".repeat(32), changedEpochMs: 0 };
  const key = secretRecordEdit(cluster.node(1).machine.cib, remoteKeyName("r1"), record);
  const meta = [...RESOURCES, { name: "primitive", id: "r1" }, { name: "meta_attributes", id: "m" }];
  assert.equal(change(cluster, `${SECRET_REQUEST}1`, [key, { edit: "delete", path: meta }]), "done");
}

const fences = (cluster: RemoteCluster) => cluster.count({ action: "power-off", node: "r1" });

test("a connection that no member may hold causes no fence", () => {
  const cluster = invited(BANNED);
  join(cluster);
  assert.deepEqual([cluster.owner, fences(cluster)], [undefined, 0]);
});

test("a connection that fails on every member causes no fence, but one that is lost later does", () => {
  const cluster = invited();
  for (const member of [1, 2, 3]) cluster.cut.add(member);
  join(cluster);
  assert.deepEqual([cluster.owner, fences(cluster)], [undefined, 0]);

  cluster.cut.clear();
  cluster.run(LONG_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);

  for (const member of [1, 2, 3]) cluster.cut.add(member);
  cluster.run(LONG_MS);
  assert.equal(fences(cluster), 1);
});
