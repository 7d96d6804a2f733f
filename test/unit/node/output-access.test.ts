// A member that catches up reads no output: its CIB may not tell yet that an id belongs to another resource. A remote
// node has no CIB, and learns from its owner which journals to read.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { awaitOutput, requestRemoteOutput } from "../../../runtime/node/rpc/output.ts";

test("output is read only once the node has the CIB of its view", async () => {
  const answers = [false, true];
  const reads: number[] = [];
  const read = async () => void reads.push(answers.length);
  await awaitOutput(
    { resources: ["app"], lines: 1, cursors: [] },
    {
      plugins: { output: { read, readAgentLines: read, readJournal: read, numberedInstances: async () => [] } },
      nodeName: "n1",
      cib: () => element("cib"),
      redact: (text) => text,
      isEstablished: () => answers.shift() === true,
    },
  );
  assert.deepEqual(reads, [0, 0]);
});

test("a remote node of the previous release, which rejects the units, still serves its other output", async () => {
  const cib = parseXml(
    '<cib><configuration><resources><primitive id="app" class="systemd" type="shop"/></resources></configuration></cib>',
  );
  const sent: unknown[] = [];
  const result = await requestRemoteOutput({ resources: ["app"], lines: 1, cursors: [] }, cib, async ({ units }) => {
    sent.push(units);
    if (units !== undefined) throw new Error("not valid");
    return { outputs: [] };
  });
  assert.deepEqual(sent, [[{ resource: "app", unit: "shop.service" }], undefined]);
  assert.deepEqual(result, { outputs: [] });
});
