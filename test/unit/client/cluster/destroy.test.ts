// Tests `cluster destroy` on the files of nodes that have never run.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { destroyNode } from "../../../../runtime/client/cluster/destroy/destroy.ts";
import { initCluster } from "../../../../runtime/client/cluster/setup.ts";
import { saveExitReason } from "../../../../runtime/os/exit-reason.ts";
import { bootId } from "../../../../runtime/os/processes/proc.ts";

/** Creates the files of n1 in a cluster of `nodes` nodes: the configuration in `etc`, and the state in `var`. */
async function begin(t: TestContext, nodes = 1) {
  const root = mkdtempSync(join(tmpdir(), "systole-destroy-"));
  t.after(() => rmSync(root, { recursive: true }));
  const directory = join(root, "etc");
  const state = join(root, "var");

  const list = [1, 2].map((id) => ({ id, name: `n${id}`, links: [{ address: "127.0.0.1", port: 7000 + id }] }));
  const settings = [
    { path: ["stateDirectory"], value: state },
    { path: ["nodes"], value: list.slice(0, nodes) },
  ];
  const init = () => initCluster("shop", { node: "n1", links: [{ address: "127.0.0.1" }], directory, settings });
  const { socket } = await init();
  writeFileSync(join(state, "events.jsonl"), "");

  const files = () =>
    execFileSync("find", [".", "-type", "f"], { cwd: root, encoding: "utf8" })
      .replace(/destroyed-\w+/g, "destroyed")
      .split("\n")
      .filter(Boolean)
      .sort();
  const destroy = async () => {
    const destruction = await destroyNode({ directory });
    await destruction?.apply();
    return destruction?.plan;
  };
  return { root, directory, state, socket, init, files, destroy };
}

const RENAMED = ["./etc.destroyed/cluster.key", "./etc.destroyed/node.json", "./var.destroyed/events.jsonl"];

test("both directories are renamed, a second run changes nothing, and a new cluster can be created", async (t) => {
  const { directory, files, destroy, init } = await begin(t);
  const before = files();
  await destroyNode({ directory });
  assert.deepEqual(files(), before);

  await destroy();
  assert.equal(await destroy(), undefined);
  assert.deepEqual(files(), RENAMED);
  await init();
});

test("a link and a directory with other files keep their names, and the undo restores all files", async (t) => {
  const { root, directory, state, files, destroy } = await begin(t);
  writeFileSync(join(directory, "secrets"), "");
  renameSync(state, join(root, "disk"));
  symlinkSync("disk", state);
  const before = files();

  const plan = await destroy();
  const moved = ["./disk/destroyed/events.jsonl", "./etc/destroyed/cluster.key", "./etc/destroyed/node.json"];
  assert.deepEqual(files(), [...moved, "./etc/secrets"]);

  execFileSync("sh", ["-ec", plan?.undo.slice(0, -1).join("\n") ?? ""]);
  assert.deepEqual(files(), before);
});

test("a run that fails in the middle leaves no node that could start, and the next one completes it", async (t) => {
  const { directory, files, destroy } = await begin(t);
  const destruction = await destroyNode({ directory });
  const obstacle = destruction?.plan.moves.at(-1)?.to ?? "";
  mkdirSync(join(obstacle, "full"), { recursive: true });

  await assert.rejects(async () => destruction?.apply(), { code: "directory-unwritable" });
  assert.equal(readdirSync(directory).includes("node.json"), false);

  rmSync(obstacle, { recursive: true });
  await destroy();
  assert.deepEqual(files(), RENAMED);
});

test("one of several nodes is destroyed only after it has learned of its removal", async (t) => {
  const { socket, files, destroy } = await begin(t, 2);
  saveExitReason(socket, "Another reason.");
  await assert.rejects(destroy(), { code: "cluster-active" });

  saveExitReason(socket, "Removed.", true);
  await destroy();
  assert.deepEqual(files(), RENAMED);
});

test("an armed watchdog is refused, also if it was armed after the preview", async (t) => {
  const { directory, state } = await begin(t);
  const destruction = await destroyNode({ directory });
  writeFileSync(join(state, "watchdog-armed"), `${bootId()}\n`);
  await assert.rejects(async () => destruction?.apply(), { code: "watchdog" });
});
