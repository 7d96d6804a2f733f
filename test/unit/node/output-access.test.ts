// A member that catches up reads no output: its CIB may not tell yet that an id belongs to another resource.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { awaitOutput } from "../../../runtime/node/rpc/output.ts";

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
