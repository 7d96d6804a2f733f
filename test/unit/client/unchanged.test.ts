// Commands that find nothing to change on a node whose copy of the configuration may be outdated.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { openApiServer } from "../../../runtime/api/server.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { online, setMaintenance, standby } from "../../../runtime/client/nodes/nodes.ts";
import { createSession } from "../../../runtime/client/session.ts";
import { changeTicket } from "../../../runtime/client/tickets.ts";
import { agentAuthor } from "../../../runtime/kernel/cib/authors.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { versionOf } from "../../../runtime/kernel/cib/version.ts";
import { FakeNode } from "../cli/fake-node.ts";
import { SETTLE_MS } from "../cli/simulated-node.ts";
import { Cluster } from "../services/cluster.ts";

const CONFIGURATION = `<crm_config><cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes/><resources><primitive id="web" class="ocf" provider="systole" type="dummy"/></resources>
<constraints><rsc_ticket id="t" rsc="web" ticket="paris"/></constraints>`;

/** A session on n3 of three node machines. Queries are answered from `outdated` first. */
async function connect(t: TestContext) {
  const cluster = new Cluster(3, CONFIGURATION);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);

  const outdated: Element[] = [];
  const cib = () => cluster.node(3).machine.cib;
  const fake = await FakeNode.start();
  const server = await openApiServer({
    path: `${fake.socket}2`,
    hello: { version: "0", cluster: "shop", node: "n3", pid: 1, startedEpochMs: 0 },
    events: fake.events,
    onError: () => {},
    handlers: {
      ...fake.handlers(),
      "cib-query"() {
        const element = outdated.shift() ?? cib();
        return { version: versionOf(element), element };
      },
      "cib-change"({ change }) {
        cluster.input(3, { type: "change", request: change });
        cluster.run(SETTLE_MS);
        const outcome = cluster.answers.get(change.id);
        assert.ok(outcome !== undefined && !("text" in outcome));
        return outcome;
      },
    },
  });

  const session = createSession(await connectApi(`${fake.socket}2`), "ann@n3");
  t.after(async () => {
    session.close();
    await server.close();
    await fake.stop();
  });
  return { cluster, session, cib, outdated };
}

test("a setting that is in force is confirmed without a new version", async (t) => {
  const { session, cib } = await connect(t);
  const before = versionOf(cib());
  const { changed, version } = await setMaintenance(session, false).apply();
  assert.deepEqual([changed, version, versionOf(cib())], [false, before, before]);
});

test("a setting that only a lagging node shows is written", async (t) => {
  const { cluster, session, cib, outdated } = await connect(t);
  await standby(session, "n2").apply();
  await changeTicket(session, "paris", "grant").apply();
  const earlier = cib();
  await changeTicket(session, "paris", "standby").apply();

  outdated.push(earlier);
  await changeTicket(session, "paris", "activate").apply();
  assert.equal(cluster.where("web").length, 1);

  await online(session, "n2").apply();
  outdated.push(earlier);
  assert.equal((await standby(session, "n2").apply()).changed, true);
});

test("without quorum, no setting is confirmed, except for an agent or a ticket", async (t) => {
  const { cluster, session } = await connect(t);
  await changeTicket(session, "paris", "grant").apply();
  cluster.view([1, 2]);
  cluster.view([3]);
  cluster.run(SETTLE_MS);

  await assert.rejects(setMaintenance(session, false).apply(), { code: "no-quorum" });
  const agent = createSession(session, agentAuthor("web", "n3"));
  assert.equal((await setMaintenance(agent, false).apply()).changed, false);
  assert.equal((await changeTicket(session, "paris", "grant").apply()).changed, false);
});

test("a node in transient standby is not reported as online", async (t) => {
  const { cluster, session } = await connect(t);
  cluster.input(2, { type: "attribute", name: "standby", value: "on", dampeningMs: 0 });
  cluster.run(SETTLE_MS);
  await assert.rejects(online(session, "n2").apply(), /attribute delete n2 standby --transient/);
});
