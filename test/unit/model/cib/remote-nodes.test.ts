// Tests which resources of a configuration define a remote node, a guest node or the node of a bundle's replica.

import assert from "node:assert/strict";
import { test } from "node:test";
import { memberEntries, remoteNodes } from "../../../../runtime/model/cib/remote-nodes.ts";
import { BUNDLE, GUEST, R1, remoteCib, resource } from "../status/remote-cibs.ts";

const listed = (...resources: string[]) => [...remoteNodes(remoteCib({ resources })).values()];

test("connections, machines with remote-node and bundles with a resource define nodes", () => {
  assert.deepEqual(listed(R1, resource("r2"), resource("web"), GUEST, BUNDLE), [
    { name: "r1", kind: "remote", server: "192.0.2.1", port: 4000 },
    { name: "r2", kind: "remote", server: "r2", port: 3121 },
    { name: "g1", kind: "guest", server: "192.0.2.9", port: 3121, host: "vm" },
    { name: "box-0", kind: "bundle", server: "192.0.2.20", port: 3121, host: "box-podman-0", bundle: "box" },
  ]);
});

test("a connection may take its agent from a template", () => {
  const template = '<template id="far" class="ocf" provider="pacemaker" type="remote"/>';
  assert.equal(listed(template, '<primitive id="edge" template="far"/>')[0]?.name, "edge");
});

test("a cloned machine and a bundle without a resource define none", () => {
  assert.deepEqual(listed(`<clone id="vms">${GUEST}</clone>`, BUNDLE.replace(resource("inner"), "")), []);
});

test("the entry of a remote node is no member's", () => {
  const cib = remoteCib({ nodes: '<node id="r1" uname="r1" type="remote"/>' });
  assert.equal(memberEntries(cib).length, 3);
});
