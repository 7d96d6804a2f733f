import assert from "node:assert/strict";
import { test } from "node:test";
import { sharedRecord } from "../../../runtime/model/shared-record.ts";
import { FakeNode } from "./fake-node.ts";

test("cib apply takes a file from before a change of a shared record, but not from before anybody else's change", async (t) => {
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
