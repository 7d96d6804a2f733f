// Tests cgroups: which files are written in a fake cgroup directory, and enforcement in the real hierarchy if it can
// limit memory. That is not possible where the controllers belong to cgroup v1.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { confine, prepareControlGroups } from "../../../../runtime/plugin-host/sandbox/cgroup.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-cgroup-"));
after(() => rmSync(directory, { recursive: true, force: true }));

test("if the kernel has not created a group's files, none are created and the group is removed", () => {
  const root = join(directory, "no-kernel");
  mkdirSync(root);
  assert.equal(confine([1], 128, root), undefined, "no control groups at all");
  writeFileSync(join(root, "cgroup.subtree_control"), "cpu memory pids\n");
  assert.equal(confine([1], 128, root), undefined);
  assert.deepEqual(readdirSync(root), ["cgroup.subtree_control"]);
});

test("without the memory controller nothing is tried", () => {
  const root = join(directory, "no-memory");
  mkdirSync(root);
  writeFileSync(join(root, "cgroup.subtree_control"), "cpu io\n");
  assert.equal(confine([1], 128, root), undefined);
  assert.ok(existsSync(root));
});

/** Creates a unit's group with one process, a group left by a crashed node, and an unrelated group. */
function unitGroup(name: string): string {
  const own = join(directory, name);
  for (const child of ["node", "systole-41-1", "other"]) mkdirSync(join(own, child), { recursive: true });
  const files = { "cgroup.controllers": "memory pids\n", "cgroup.procs": "42\n", "cgroup.subtree_control": "" };
  for (const [file, text] of Object.entries({ ...files, "node/cgroup.procs": "" }))
    writeFileSync(join(own, file), text);
  return own;
}

test("a node takes over only a delegated group, and removes the groups of earlier nodes", async () => {
  for (const [isDelegated, moved, controllers] of [
    [true, "42", "+memory +pids"],
    [false, "", ""],
  ] as const) {
    const own = unitGroup(`delegated-${isDelegated}`);
    await prepareControlGroups(async () => isDelegated, own);
    assert.equal(readFileSync(join(own, "node/cgroup.procs"), "utf8"), moved);
    assert.equal(readFileSync(join(own, "cgroup.subtree_control"), "utf8"), controllers);
    assert.deepEqual([existsSync(join(own, "systole-41-1")), existsSync(join(own, "other"))], [false, true]);
  }
});

/** The mounted cgroup v2 hierarchies, with their available controllers. */
function hierarchies(): { readonly root: string; readonly bounds: readonly string[] }[] {
  const text = (file: string): string => (existsSync(file) ? readFileSync(file, "utf8") : "");
  return text("/proc/self/mounts")
    .split("\n")
    .map((line) => line.split(" "))
    .filter(([, , type]) => type === "cgroup2")
    .map(([, root = ""]) => ({
      root,
      bounds: text(join(root, "cgroup.subtree_control")).split(/\s+/).filter(Boolean),
    }));
}

function isWritable(root: string): boolean {
  try {
    accessSync(root, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

const groupsIn = (root: string): string[] => readdirSync(root).filter((name) => name.startsWith("systole-"));
const withoutMemory = hierarchies().find(({ bounds }) => !bounds.includes("memory"));
const real = hierarchies().find(
  ({ root, bounds }) => bounds.includes("memory") && bounds.includes("pids") && isWritable(root),
);
const found = hierarchies().map(({ root, bounds }) => `${root} (${bounds.join(", ") || "nothing"})`);
const noReal = `not on this kernel: no hierarchy of control groups, version 2, that this user may write to bounds memory and pids; there is ${found.join(", ") || "none at all"}`;

test("a real hierarchy without a memory controller is left unchanged", {
  skip: withoutMemory === undefined ? "not on this kernel: every hierarchy bounds memory" : false,
}, () => {
  const root = withoutMemory?.root ?? "";
  const before = groupsIn(root);
  assert.equal(confine([process.pid], 128, root), undefined);
  assert.deepEqual(groupsIn(root), before);
});

/** Allocates 512 MiB on request. */
const TAKE = `process.stdin.once("data", () => {
  const all = Array.from({ length: 512 }, () => Buffer.alloc(1 << 20, 7));
  console.log(all.length);
  process.exit(0);
});`;

/** Runs a process that allocates memory after `around` has been given its pid. Returns its output and how it ended. */
async function taking(
  around: (pid: number) => void,
): Promise<{ readonly said: string; readonly signal: NodeJS.Signals | null }> {
  const child = spawn(process.execPath, ["--eval", TAKE], { stdio: ["pipe", "pipe", "ignore"] });
  let output = "";
  child.stdout.on("data", (chunk: Buffer) => {
    output += chunk.toString("utf8");
  });
  around(child.pid ?? 0);
  child.stdin.write("now\n");
  await once(child, "close");
  return { said: output.trim(), signal: child.signalCode };
}

test("the kernel kills a process that exceeds its group's limit, and the group is removed", {
  skip: real === undefined ? noReal : false,
  timeout: 600_000,
}, async () => {
  assert.deepEqual(await taking(() => undefined), { said: "512", signal: null }, "outside, it is given what it takes");
  const root = real?.root ?? "";
  const before = groupsIn(root);
  let group: ReturnType<typeof confine>;
  const { signal } = await taking((pid) => {
    group = confine([pid], 64, root);
  });
  assert.ok(group !== undefined, "it was put into a group");
  assert.equal(signal, "SIGKILL");
  await group.remove();
  assert.deepEqual(groupsIn(root), before);
});
