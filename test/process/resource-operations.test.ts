// Timeouts and debug-start on a real node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Field } from "./field.ts";

test("a start runs under the default timeout, debug-start shows it fail, and an own timeout lets it succeed", async (t) => {
  const field = await Field.create(t, { nodes: 1 });
  const [node] = field.nodes;
  assert.ok(node);
  field.start(node);
  await field.together(node);
  const run = async (code: number, line: string): Promise<string> => {
    const said = await field.systole(node, ...line.split(" "));
    assert.equal(said.code, code, `systole ${line}\n${said.out}${said.err}`);
    return `${said.out}${said.err}`;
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
