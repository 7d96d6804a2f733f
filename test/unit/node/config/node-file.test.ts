// Tests edits of a node's file that keep the rest of its text, and the older spellings of its keys.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseConfig } from "../../../../runtime/node/config/config.ts";
import { withNode, withNodes } from "../../../../runtime/node/config/node-file.ts";

const link = (end: number) => ({ address: `192.0.2.${end}`, port: 7405 });
const ONE = { id: 1, name: "n1", links: [link(1)] };
const TWO = { id: 2, name: "n2", votes: 0, links: [link(2), { port: 7406, address: "2001:db8::2" }] };

test("only the list of nodes changes in a file", () => {
  const text = `{ "node": "n1",\n\t"nodes" : [{"id":1,"name":"nodes","links":[]}] , "log": { "nodes": [1] },\n  "cluster": "ä" }`;
  const list = `[
\t  { "id": 1, "name": "n1", "links": [{ "address": "192.0.2.1", "port": 7405 }] },
\t  { "id": 2, "name": "n2", "votes": 0, "links": [{ "address": "192.0.2.2", "port": 7405 }, { "address": "2001:db8::2", "port": 7406 }] }
\t]`;
  const next = withNodes(text, [ONE, TWO]);
  assert.equal(next, text.replace(`[{"id":1,"name":"nodes","links":[]}]`, list));
  assert.equal(withNodes(next, [ONE, TWO]), next);
});

test("the same file for another node", () => {
  assert.equal(withNode(`{"cluster":"node","node":"n1"}`, "n2"), `{"cluster":"node","node":"n2"}`);
});

test("the new and the old spelling of a key mean the same", () => {
  const nodes = [{ id: 1, name: "n1", links: [{ address: "192.0.2.1", port: 7405 }] }];
  const textWith = (keys: object) =>
    JSON.stringify({ cluster: "shop", node: "n1", nodes, keyFile: "/key", stateDirectory: "/state", ...keys });
  const old = textWith({ access: { look: "ops", change: "admins" }, sandbox: { wall: false } });
  const modern = textWith({ access: { readOnly: "ops", look: "x", change: "admins" }, sandbox: { bubblewrap: false } });
  for (const text of [old, modern]) {
    const { access, sandbox } = parseConfig(text, "/node.json");
    assert.deepEqual([access, sandbox.wall], [{ readOnly: "ops", change: "admins" }, false]);
  }
});
