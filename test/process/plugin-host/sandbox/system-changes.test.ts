// The system calls of `ctx.fs` that change files, through the real sandbox.
//
// The function given to `plugin.add` runs inside the sandbox (scenarios.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { sandboxedPlugin } from "./scenarios.ts";

const LIMIT = { timeout: 300_000 };
const TREE = "{directory}/new/**";
const OF_A_PATH = [
  "createFile",
  "overwrite",
  "createDirectory",
  "changeMode",
  "unlink",
  "removeEmptyDirectory",
  "removeTree",
];
const OF_A_PAIR = ["move", "hardLink", "symbolicLink", "copyFile", "copyTree"];
const plugin = sandboxedPlugin({
  read: [TREE, `status ${TREE}`],
  write: [...OF_A_PATH.map((call) => `${call} ${TREE}`), ...OF_A_PAIR.map((call) => `${call} ${TREE} -> ${TREE}`)],
});

const systemChanges = plugin.add(async ({ fs, params }) => {
  const at = (name: string) => `${params.directory}/new/${name}`;
  for (const name of ["", "tree", "empty"]) await fs.createDirectory?.(at(name), { mode: 0o750 });
  await fs.overwrite?.(at("tree/file"), "text");
  await fs.changeMode?.(at("tree/file"), { add: 0o700, remove: 0o077 });
  await fs.copyTree?.(at("tree"), at("copy"));
  await fs.move?.(at("copy/file"), at("moved"));
  await fs.hardLink?.(at("moved"), at("hard"));
  await fs.symbolicLink?.(at("hard"), at("link"));
  await fs.copyFile?.(at("link"), at("last"));
  await fs.createFile?.(at("blank"));
  await fs.unlink?.(at("moved"));
  await fs.removeEmptyDirectory?.(at("empty"));
  await fs.removeTree?.(at("tree"));
  return [(await fs.listNames?.(at("")))?.join(" "), await fs.readText(at("last")), (await fs.stat(at("last")))?.mode];
});

test("system calls that change files", LIMIT, async () => {
  assert.deepEqual(await systemChanges({ directory: plugin.directory() }), [
    "blank copy hard last link",
    "text",
    0o700,
  ]);
});
