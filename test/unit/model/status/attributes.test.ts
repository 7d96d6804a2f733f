// Node attributes in the status: short with many nodes, and without secrets.

import assert from "node:assert/strict";
import { test } from "node:test";
import { attributeRows, withRedactedAttributes } from "../../../../runtime/model/status/attributes.ts";
import type { NodeStatus } from "../../../../runtime/model/status/schema.ts";

const nodes = Array.from(
  { length: 64 },
  (_, at): NodeStatus => ({
    id: `${at}`,
    name: `n${at}`,
    kind: "member",
    state: "online",
    running: 0,
    standby: false,
    maintenance: false,
    coordinator: false,
    local: false,
    attributes: {
      pingd: at === 7 ? "0" : "1000",
      "master-keycloak": `${at}`,
      "bmc-password": `hunter${at}`,
      "fail-count-db#start_0": "1",
      "systole-report-db": "{}",
    },
  }),
);

test("64 nodes take one short line for each attribute, with the exception first", () => {
  assert.deepEqual(attributeRows(nodes, false), [
    { name: "bmc-password", text: "****** on all nodes" },
    { name: "master-keycloak", text: "0 on n0; 1 on n1; 2 on n2; 61 more" },
    { name: "pingd", text: "0 on n7; 1000 on 63 nodes" },
  ]);
});

test("the full view and the JSON leave out nothing but secrets", () => {
  assert.match(attributeRows(nodes, true)[1]?.text ?? "", /; 63 on n63$/);
  assert.doesNotMatch(JSON.stringify([attributeRows(nodes, true), nodes.map(withRedactedAttributes)]), /hunter/);
  assert.equal(nodes.map(withRedactedAttributes)[5]?.attributes["master-keycloak"], "5");
});
