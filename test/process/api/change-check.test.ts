// A real node checks agents in `cib-change`, unless the request is forced.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { Cluster, configuration, dummy } from "../../lab/cluster.ts";

function createWithTypo(id: string) {
  const parameters = `<instance_attributes id="${id}-i"><nvpair id="${id}-p" name="typo" value="1"/></instance_attributes>`;
  const element = parseXml(
    `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${parameters}</primitive>`,
  );
  const parent = [{ name: "configuration" }, { name: "resources" }];
  return { id, edits: [{ edit: "put", parent, element } as const], who: "ann", why: "test" };
}

test("a resource that cannot run needs force, whatever level the client states", async (t) => {
  const cluster = await Cluster.create(t);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  await cluster.give(one, configuration(cluster, { resources: dummy("app") }));
  const client = cluster.client(one);
  const change = createWithTypo("forced");

  const refusal = await client.call("cib-change", { change });
  assert.equal(refusal.outcome === "refused" && refusal.code, "unknown-parameter");
  const done = await client.call("cib-change", { change, force: true });
  assert.equal(done.outcome, "done");

  const path = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "forced" }];
  const deletion = { ...change, id: "deletion", edits: [{ edit: "delete", path } as const] };
  assert.equal((await client.call("cib-change", { change: deletion })).outcome, "done");
  assert.deepEqual(await client.call("cib-change", { change }), done, "a repeated id gets its first outcome");

  // Act as a client that states no level. The first line is the node's greeting.
  const socket = connect(one.socketPath);
  t.after(() => socket.destroy());
  const lines = createInterface({ input: socket });
  await once(lines, "line");
  socket.write(`${JSON.stringify({ id: 1, method: "cib-change", params: { change: createWithTypo("released") } })}\n`);
  const [reply] = await once(lines, "line");
  assert.equal(JSON.parse(reply).result.code, "unknown-parameter");
});
