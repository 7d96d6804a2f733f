// `ctx.$` of the fake world, in plain Node: it reaches only the scripted commands and files.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createFakeWorld } from "../../../sdk/testing/mod.ts";

test("pipelines run over the scripted commands, from left to right", async () => {
  const world = createFakeWorld({
    commands: {
      list: (args) => ({ stdout: args.join() }),
      upper: (_args, { input = "" }) => ({ stdout: input.toUpperCase() }),
    },
  });
  const { $ } = world.context({});
  assert.equal(await $`list ${"a b"} c | upper`.text(), "A B,C");
  assert.equal(await $`list d`.pipe`upper`.text(), "D");
  assert.equal(await $({ input: "e" })`upper`.text(), "E");
  assert.deepEqual(world.commands, ["list a b c", "upper", "list d", "upper", "upper"]);
});

test("no real program starts", async () => {
  const file = join(tmpdir(), `systole-never-${process.pid}`);
  const { $ } = createFakeWorld({ commands: { list: () => ({}) } }).context({});
  for (const start of [() => $`touch ${file}`, () => $`list`.pipe`touch ${file}`, () => $`echo > ${file}`])
    await assert.rejects(start, { name: "AgentError", code: "not-installed" });
  assert.equal(existsSync(file), false);
});

test("a command that could not be run rejects under nothrow", async () => {
  const { $ } = createFakeWorld({ dead: true }).context({});
  await assert.rejects($`list`.nothrow(), { name: "AgentError", code: "generic" });
});
