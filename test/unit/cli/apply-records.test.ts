// Tests changes of the configuration that race with an agent's writes of its shared record, which is a cluster property
// (`systole-record-RESOURCE`). `node.beforeChange` runs just before the fake node handles a change.
import assert from "node:assert/strict";
import { test } from "node:test";
import { sharedRecord } from "../../../runtime/model/records/shared-record.ts";
import { FakeNode } from "./fake-node.ts";

test("cib apply accepts a file that predates a change of a shared record, but not one that predates any other change", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const file = async (note: string) =>
    (await node.run("cib query")).out.replace("<primitive ", `<primitive description="${note}" `);
  const [first, second] = [await file("first"), await file("second")];
  await node.run("property set systole-record-db new");
  const applied = await node.run("cib apply -", { stdin: first });
  assert.deepEqual([applied.code, sharedRecord(node.cib, "db")], [0, "new"], applied.err);
  assert.match((await node.run("cib apply - --json", { stdin: second })).out, /"code": ?"stale"/);
});

for (const command of ["standby n2", "cib apply -", "cib undo 1"]) {
  test(`"${command}" succeeds while an agent keeps writing its record, and keeps the last one`, async (t) => {
    const node = await FakeNode.start();
    t.after(() => node.stop());
    await node.run("property set batch-limit 3");
    const stdin = (await node.run("cib query")).out.replace("<primitive ", '<primitive description="new" ');
    let writes = 0;
    node.beforeChange = () => {
      if (writes < 7) node.setProperty("systole-record-db", `${++writes}`);
    };
    const { code, err } = await node.run(command, { stdin });
    assert.deepEqual([code, sharedRecord(node.cib, "db"), node.history.length], [0, "7", 2], err);
  });
}

test("a change that is refused for a version which this node has yet to commit waits for it", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  node.outcomes.push({ outcome: "refused", code: "stale", reason: "It has changed." });
  node.beforeChange = () => {
    node.beforeChange = () => {};
    setTimeout(() => node.setProperty("systole-record-db", "new"), 100);
  };
  assert.equal((await node.run("standby n2")).code, 0);
  assert.equal(sharedRecord(node.cib, "db"), "new");
});

test("cib apply is still refused after a concurrent change", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const stdin = (await node.run("cib query")).out.replace("<primitive ", '<primitive description="new" ');
  node.beforeChange = () => node.setProperty("batch-limit", "3");
  assert.match((await node.run("cib apply - --json", { stdin })).out, /"code":"stale"/);
  assert.equal(node.history.length, 0);
});

test("cib apply previews a file together with the mode and the nodes that the cluster keeps", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const resources = '<resources><primitive id="fresh" class="ocf" provider="systole" type="dummy"/></resources>';
  const stdin = `<cib><configuration><crm_config/><nodes/>${resources}<constraints/></configuration></cib>`;
  const preview = async () => (await node.run("cib apply - --plan --force", { stdin })).out;
  assert.match(await preview(), /no fence device/);

  node.setProperty("systole-unfenced", "true");
  const text = await preview();
  assert.doesNotMatch(text, /no fence device|- nodes/);
  assert.match(text, /start.* fresh/i);

  await node.run("cib apply - --force --yes", { stdin });
  await node.run("cib apply - --force --yes", { stdin });
  assert.equal(node.history.length, 1, "the same file changes nothing again");
});
