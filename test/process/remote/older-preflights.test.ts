// Tests the preflight checks of a remote node whose owner or daemon runs the previous release.
//
// The owner is the member that holds the connection to the remote node. The daemon runs on the remote node.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { preflightOf } from "../../../runtime/model/records/preflight.ts";
import { momentNow } from "../../../runtime/os/time-zone.ts";
import { eventually } from "../../eventually.ts";
import { Cluster, configuration, PROGRAM } from "../../lab/cluster.ts";
import { RemoteNodes } from "../../lab/remote-nodes.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../../releases.ts";

const skip = releaseMissing(LATEST_RELEASE);

/** A resource whose agent has no preflight, so only a start can tell. */
const CHECK = `<primitive id="check" class="ocf" provider="systole" type="script-check">
<instance_attributes id="check-params"><nvpair id="check-command" name="command" value="true"/>
<nvpair id="check-attribute" name="attribute" value="up"/></instance_attributes></primitive>`;
const AT_N1 = '<rsc_location id="at" rsc="check" node="n1" score="100"/>';

/** Whether the result of the daemon's check has `needsStart`, when the owner and the daemon run these programs. */
async function hasDetails(t: TestContext, owner: string, daemon: string): Promise<boolean> {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const remotes = await RemoteNodes.create(cluster);
  const [n1, r1 = assert.fail()] = [cluster.node("n1"), ...remotes.nodes];
  await cluster.startAll(owner);
  await cluster.give(n1, configuration(cluster, { resources: remotes.connections() + CHECK, constraints: AT_N1 }));
  await remotes.start(r1, {}, daemon);
  await remotes.join(r1, n1);

  const result = await eventually(async () => {
    const { cib } = await cluster.client(n1).call("status", {});
    const found = preflightOf(cib, "check", r1.name, momentNow());
    assert.match(found.reason ?? "", /script-check/);
    return found;
  }, "the result names the agent");
  assert.equal(result.state, "unknown");
  return "needsStart" in result;
}

test("a daemon sends the details of a preflight", async (t) => {
  assert.equal(await hasDetails(t, PROGRAM, PROGRAM), true);
});

test("a daemon of the previous release sends them too", { skip }, async (t) => {
  assert.equal(await hasDetails(t, PROGRAM, releaseProgram(LATEST_RELEASE)), true);
});

test("an owner of the previous release accepts them", { skip }, async (t) => {
  assert.equal(await hasDetails(t, releaseProgram(LATEST_RELEASE), PROGRAM), true);
});
