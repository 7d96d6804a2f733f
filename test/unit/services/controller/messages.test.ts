// Tests the wording of the controller's log messages for a changed CIB and for a node that leaves.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibPath } from "../../../../runtime/kernel/messages.ts";
import { formatChangedPath, formatLeaving } from "../../../../runtime/services/controller/messages.ts";

test("CIB paths are described in the operator's terms", () => {
  const name = (id: string): string => `n${id}`;
  const format = (path: CibPath): string => formatChangedPath(path, name);
  assert.equal(
    format([{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "web" }]),
    "the configuration (resources)",
  );
  assert.equal(format([{ name: "configuration" }]), "the configuration");
  assert.equal(
    format([
      { name: "status" },
      { name: "node_state", id: "2" },
      { name: "transient_attributes", id: "2" },
      { name: "instance_attributes", id: "x" },
    ]),
    "an attribute of n2",
  );
  assert.equal(
    format([{ name: "status" }, { name: "node_state", id: "3" }, { name: "lrm", id: "3" }, { name: "lrm_resources" }]),
    "the operation history of n3",
  );
  assert.equal(format([{ name: "status" }, { name: "node_state", id: "1" }]), "the state of n1");
  assert.equal(format([{ name: "status" }]), "the CIB");
});

test("a node that leaves names the services that keep running", () => {
  assert.deepEqual(
    [[], ["db"], ["db", "ping", "web"]].map((running) => formatLeaving("n1", running)),
    [
      "n1 is leaving; no service runs there",
      "n1 is leaving; db keeps running, unmanaged",
      "n1 is leaving; db, ping and web keep running, unmanaged",
    ],
  );
});
