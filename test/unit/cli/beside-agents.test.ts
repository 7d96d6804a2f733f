// Tests operators' commands while agents or other operators keep changing the configuration. The fake node refuses
// every change that is based on an outdated version, like a coordinator of an earlier release.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { formatXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { withAttributes } from "../../../runtime/kernel/cib/element.ts";
import { History } from "../../../runtime/kernel/cib/history.ts";
import { makePatchset } from "../../../runtime/kernel/cib/patchset.ts";
import { durableDocument, versionOf } from "../../../runtime/kernel/cib/version.ts";
import { FakeNode } from "./fake-node.ts";

const AGENT = "root@n1 (for the agent of web on n1)";
const SET = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

async function started(t: TestContext): Promise<FakeNode> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  return node;
}

/** Writes these values of the property `stamp`, each as a separate change by `who`. */
function stamp(node: FakeNode, values: readonly number[], who = AGENT): void {
  const history = new History(node.history);
  let index = node.history.at(-1)?.number ?? 0;
  for (const value of values) {
    const path = [...SET, { name: "nvpair", id: "systole-agent-stamp" }];
    const edited = applyEdits(node.cib, [{ edit: "set", path, attributes: { name: "stamp", value: `${value}` } }]);
    assert.ok(edited.ok);
    const before = durableDocument(node.cib);
    node.cib = withAttributes(edited.cib, { epoch: `${versionOf(node.cib).epoch + 1}` });
    const after = durableDocument(node.cib);
    index += 1;
    const entry = { index, primaryNumber: 1, epochMs: 0, durable: true, requestId: "r", who, why: "set stamp" };
    history.add({ ...entry, patchset: makePatchset(before, after) }, before, after);
  }
  node.history = history.changes;
}

/** The current CIB as a file, with the migration-threshold raised from 3 to 4. */
const editedFile = async (node: FakeNode) => (await node.run("cib query")).out.replace('value="3"', 'value="4"');
const valueIn = (node: FakeNode, name: string) =>
  new RegExp(`name="${name}" value="(\\w+)"`).exec(formatXml(node.cib))?.[1];

for (const count of [1, 2000]) {
  test(`a file is applied after ${count} writes of an agent, whose value stays`, async (t) => {
    const node = await started(t);
    stamp(node, [-2, -1]);
    const stdin = await editedFile(node);
    stamp(node, [...Array(count).keys()]);

    assert.equal((await node.run("cib apply -", { stdin })).code, 0);
    assert.deepEqual([valueIn(node, "migration-threshold"), valueIn(node, "stamp")], ["4", `${count - 1}`]);
  });
}

test("a file is applied although an agent writes just before the commit", async (t) => {
  const node = await started(t);
  const stdin = await editedFile(node);
  node.beforeChange = () => node.requests.length < 3 && stamp(node, [node.requests.length]);

  assert.equal((await node.run("cib apply -", { stdin })).code, 0);
  assert.deepEqual([valueIn(node, "migration-threshold"), valueIn(node, "stamp")], ["4", "2"]);
});

test("a file is stale after an operator's change between those of an agent", async (t) => {
  const node = await started(t);
  const stdin = await editedFile(node);
  stamp(node, [1]);
  stamp(node, [2], "anna@desk");
  stamp(node, [3]);

  assert.equal(JSON.parse((await node.run("cib apply - --json", { stdin })).out).error?.code, "stale");
});

test("a command that keeps losing the race narrows its precondition to the elements that it writes", async (t) => {
  const node = await started(t);
  const isNarrow = () => JSON.stringify(node.requests.at(-1)).includes('"tolerates":"all"');
  node.beforeChange = () => isNarrow() || stamp(node, [node.requests.length], "anna@desk");

  assert.equal((await node.run("attribute set n1 rack a")).code, 0);
  assert.equal(node.requests.length, 4);
});

test("a node does not stop with --keep-services until the CIB shows its announcement", async (t) => {
  const node = await started(t);
  // Delay the announcement: it reaches the CIB only after the first status report has been made.
  const setKeeping = node.setKeeping.bind(node);
  let reports = 0;
  node.setKeeping = () => {
    node.editStatus = (report) => {
      reports += 1;
      if (reports === 1) setKeeping("n1", "true");
      node.events.changed();
      return report;
    };
  };

  assert.equal((await node.run("stop --keep-services --force --no-wait")).code, 0);
  assert.ok(reports >= 2);
});
