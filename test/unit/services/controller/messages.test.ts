import assert from "node:assert/strict";
import { test } from "node:test";
import { formatChangedPath, formatLeaving } from "../../../../runtime/services/controller/messages.ts";

test("CIB paths are described in the operator's terms", () => {
  const name = (id: string): string => `n${id}`;
  const format = (path: string): string => formatChangedPath(path, name);
  assert.equal(format("/cib/configuration/resources/primitive[web]"), "the configuration (resources)");
  assert.equal(format("/cib/configuration"), "the configuration");
  assert.equal(
    format("/cib/status/node_state[2]/transient_attributes[2]/instance_attributes[x]"),
    "an attribute of n2",
  );
  assert.equal(format("/cib/status/node_state[3]/lrm[3]/lrm_resources"), "the operation history of n3");
  assert.equal(format("/cib/status/node_state[1]"), "the state of n1");
  assert.equal(format("/cib/status"), "the CIB");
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
