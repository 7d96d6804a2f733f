// `alert add` warns of a program that cannot run, and still adds the alert.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { FakeNode } from "../fake-node.ts";

test("alert add warns of a missing or non-executable program", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const directory = mkdtempSync(join(tmpdir(), "systole-alert-"));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "plain"), "", { mode: 0o644 });
  writeFileSync(join(directory, "good"), "", { mode: 0o755 });

  const add = async (id: string, path = join(directory, id)): Promise<string> => {
    const { code, out, err } = await node.run(`alert add ${id} ${path}`);
    assert.equal(code, 0, err);
    assert.ok((await node.run("alert list")).out.includes(path));
    return out;
  };
  assert.match(await add("missing"), /missing cannot run here: this machine does not have it/);
  assert.match(await add("plain"), /plain cannot run here: it is not an executable file/);
  assert.match(await add("directory", directory), /not an executable file/);
  assert.match(await add("relative", "./page.sh"), /not absolute/);
  assert.doesNotMatch(await add("good"), /cannot run/);
  assert.doesNotMatch(await add("plugin", "systole:webhook"), /cannot run/);
});
