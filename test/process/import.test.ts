// Tests real nodes whose configuration and services are imported from Corosync and Heartbeat files.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";

const AGENT = "/usr/lib/ocf/resource.d/heartbeat/IPaddr2";

/** In the format of pcs, with the test cluster's addresses. */
function corosyncConf(count: number): string {
  const nodes = Array.from({ length: count }, (_, index) => index + 1).map(
    (id) =>
      `    node {\n        ring0_addr: 127.30.0.${id}\n        ring1_addr: 127.40.0.${id}\n        name: n${id}\n        nodeid: ${id}\n    }\n`,
  );
  return `totem {\n    version: 2\n    cluster_name: old\n    token: 1000\n    token_coefficient: 0\n}\nnodelist {\n${nodes.join("")}}\nquorum {\n    provider: corosync_votequorum\n}\n`;
}

test("nodes start from an imported corosync.conf, and accept the services of a haresources file", {
  skip: requires({ [AGENT]: "resource-agents" }),
}, async (t) => {
  const cluster = await Cluster.create(t);
  const source = join(cluster.directory, "corosync.conf");
  writeFileSync(source, corosyncConf(cluster.nodes.length));
  for (const node of cluster.nodes) {
    const out = join(node.directory, "imported.json");
    const { code, err } = await cluster.systole(undefined, "import", source, "--node", node.name, "--out", out);
    assert.equal(code, 0, err);
    const { nodes, keyFile, stateDirectory, ...imported } = JSON.parse(readFileSync(out, "utf8"));
    // Tests run in parallel, so each has its own port and directories.
    const links = (each: { links: object[] }) => each.links.map((link) => ({ ...link, port: cluster.port }));
    cluster.configure(node, {
      ...imported,
      nodes: nodes.map((each: { links: object[] }) => ({ ...each, links: links(each) })),
    });
    cluster.start(node);
  }
  await cluster.together(...cluster.nodes);
  const [one] = cluster.nodes;
  assert.ok(one);

  const services = join(cluster.directory, "haresources");
  const cib = join(cluster.directory, "cib.xml");
  writeFileSync(services, "n2 192.0.2.10/24/lo Filesystem::/dev/sdz1::/data::ext4 no-such-script\n");
  assert.equal((await cluster.systole(undefined, "import", services, "--out", cib)).code, 0);
  const applied = await cluster.systole(one, "cib", "apply", cib);
  assert.equal(applied.code, 0, applied.err);
  // Without a fence device nothing starts, so nothing of this machine is touched.
  const listed = await cluster.systole(one, "resource", "list");
  for (const id of ["address", "filesystem", "no-such-script"]) assert.match(listed.out, new RegExp(id));
});
