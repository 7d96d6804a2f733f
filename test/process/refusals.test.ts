// Tests startup errors of a node: each is one line with cause and remedy, and has its own exit code.
//
// The exit codes are 74 for a disk error, 77 for a permission, and 78 for the configuration.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import { freePort } from "../free-port.ts";
import { PROGRAM, WAIT_MS } from "../lab/cluster.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-refusals-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const keyFile = join(directory, "cluster.key");
createKeyFile(keyFile);
const state = join(directory, "state");
mkdirSync(state);

const good = {
  cluster: "test",
  node: "n1",
  nodes: [{ id: 1, name: "n1", links: [{ address: "127.0.0.1", port: 1 }] }],
  keyFile,
  stateDirectory: state,
};

/** Starts a node that is expected to fail. With `mount`, its state directory is a tmpfs with these options. */
async function refusal(changes: object, mount?: string): Promise<{ readonly code: unknown; readonly line: string }> {
  const file = join(directory, "node.json");
  writeFileSync(file, JSON.stringify({ ...good, ...changes }));
  const command = [process.execPath, PROGRAM, "node", file];
  const script = `mount -t tmpfs -o ${mount} none "$0" && exec "$@"`;
  const [program = "", ...args] =
    mount === undefined ? command : ["unshare", "-Urm", "sh", "-c", script, state, ...command];
  const child = spawn(program, args, { stdio: ["ignore", "ignore", "pipe"] });
  let stderr = "";
  child.stderr.on("data", (bytes) => {
    stderr += String(bytes);
  });
  const [code] = await once(child, "close");
  assert.equal(stderr.trimEnd().split("\n").length, 1, stderr);
  return { code, line: stderr };
}

const NO_NAMESPACES =
  spawnSync("unshare", ["-Urm", "true"]).status === 0 ? false : "unshare cannot make a mount namespace here";

test("a configuration with an unknown key", { timeout: WAIT_MS }, async () => {
  const { code, line } = await refusal({ sockte: "x" });
  assert.equal(code, 78);
  assert.match(line, /"sockte".*Did you mean "socket"/);
});

test("a key file that other users can read", { timeout: WAIT_MS }, async () => {
  const wide = join(directory, "wide.key");
  createKeyFile(wide);
  chmodSync(wide, 0o644);
  const { code, line } = await refusal({ keyFile: wide });
  assert.equal(code, 77);
  assert.match(line, /chmod 600 .*wide\.key/);
});

test("a transport that does not exist", { timeout: WAIT_MS }, async () => {
  const { code, line } = await refusal({ transport: { name: "telepathy" } });
  assert.equal(code, 78);
  assert.match(line, /no transport telepathy/);
});

test("a state directory on a read-only file system", {
  timeout: WAIT_MS,
  skip: NO_NAMESPACES,
}, async () => {
  const { code, line } = await refusal({}, "ro");
  assert.equal(code, 74);
  assert.match(line, /EROFS.*remount it read-write/);
});

test("a state directory on a full disk", { timeout: WAIT_MS, skip: NO_NAMESPACES }, async () => {
  const { code, line } = await refusal({}, "size=4k,nr_inodes=3");
  assert.equal(code, 74);
  assert.match(line, /ENOSPC.*Free some space/);
});

test("an unforeseen failure at the start names its cause", { timeout: WAIT_MS }, async () => {
  const stateDirectory = join(directory, "dangling");
  mkdirSync(stateDirectory, { mode: 0o700 });
  symlinkSync(join(directory, "absent/volume"), join(stateDirectory, "plugins"));
  const nodes = [{ id: 1, name: "n1", links: [{ address: "127.0.0.1", port: await freePort() }] }];

  const { code, line } = await refusal({ stateDirectory, nodes, socket: join(directory, "socket") });

  assert.notEqual(code, 0);
  assert.match(line, /dangling\/plugins/);
});
