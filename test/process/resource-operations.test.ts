// Timeouts and debug-start on a real node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";

test("a start runs under the default timeout, debug-start shows it fail, and an own timeout lets it succeed", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  cluster.start(node);
  await cluster.together(node);
  const run = async (code: number, line: string): Promise<string> => {
    const output = await cluster.systole(node, ...line.split(" "));
    assert.equal(output.code, code, `systole ${line}\n${output.out}${output.err}`);
    return `${output.out}${output.err}`;
  };
  await run(0, "property set stonith-enabled false");
  await run(0, "resource create slow dummy --param delay=2s --op monitor timeout=1min stop timeout=1min --disabled");
  await run(0, "defaults set timeout 500ms --operations --wait");
  assert.match(await run(1, "resource debug-start slow"), /^slow start .* ms /m);
  assert.match(await run(0, "resource show slow"), /start +timeout=500ms \(default\)[\s\S]*Failures/);

  await eventually(async () => /Stopped/.test(await run(0, "resource list")), "the stop after the failed start");
  await run(0, "resource update slow --op start timeout=1min");
  assert.match(await run(0, "resource debug-start slow"), /^slow start .* done$/m);
  assert.equal(JSON.parse(await run(1, "resource debug-start slow --json")).error.code, "running");
  assert.equal(JSON.parse(await run(0, "quorum --json")).quorate, true);
});
