// Tests when `systole dev` starts a cluster of its own, and that nothing of it is left. Each command sees its own /run
// and /etc/systole.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { findProcesses } from "../../../runtime/os/processes/find.ts";
import { ROOT } from "../../docs/pages.ts";
import { eventually } from "../../eventually.ts";
import { requires } from "../../lab/requires.ts";

const PROGRAM = join(ROOT, "dist/systole.mjs");
const skip = requires("namespaces", "overlays");

const AGENT = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "marker", summary: "A file", exclusive: { reason: "It is a test" }, parameters: Type.Object({ file: Type.String() }), permissions: { read: ["{file}"], write: ["{file}"] },
  monitor: async ({ fs, params }) => ((await fs.readText(params.file)) === undefined ? "stopped" : "running"),
  start: ({ fs, params }) => fs.writeText(params.file, ""),
  stop: ({ fs, params }) => fs.remove(params.file),
});`;

const EMPTY_MACHINE = `ip link set lo up; mount -t tmpfs dev /run; mkdir /run/upper /run/work
mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work dev /etc; rm -rf /etc/systole`;
const STOPPED_NODE = "mkdir /etc/systole; echo '{}' > /etc/systole/node.json";

/** Starts `systole dev` on an empty machine, after the script `setup` has prepared that machine. */
function startDev(t: TestContext, setup: string, ...flags: string[]) {
  const directory = mkdtempSync(join(tmpdir(), "systole-own-"));
  const temporary = join(directory, "tmp");
  mkdirSync(temporary);
  mkdirSync(join(directory, "agent"));
  writeFileSync(join(directory, "agent/marker.ts"), AGENT);

  const command = [process.execPath, PROGRAM, "dev", "./agent/marker.ts", "--yes", ...flags];
  const script = `${EMPTY_MACHINE}\n${setup}\nexec "$@"`;
  const env = { ...process.env, SYSTOLE_SOCKET: "", TMPDIR: temporary };
  const child = spawn("unshare", ["--mount", "--net", "sh", "-ec", script, "sh", ...command], { cwd: directory, env });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));

  const isClean = () => readdirSync(temporary).length === 0;
  t.after(async () => {
    child.kill("SIGKILL");
    await eventually(isClean, "the cluster is removed");
    rmSync(directory, { recursive: true, force: true });
  });
  const until = (pattern: RegExp) =>
    eventually(() => pattern.exec(output), `dev prints ${pattern}`, { state: () => output });
  return { child, closed, directory, isClean, until, output: () => output };
}

for (const [signal, machine, setup, ...flags] of [
  ["SIGINT", "on a machine without a node", ""],
  ["SIGKILL", "with --throwaway beside a stopped node", STOPPED_NODE, "--throwaway"],
] as const) {
  test(`${machine}, dev runs resources in a cluster of its own, which ends with it after ${signal}`, {
    skip,
  }, async (t) => {
    const dev = startDev(t, setup, ...flags);
    const [, socket = ""] = await dev.until(/SYSTOLE_SOCKET=(\S+)\n[\s\S]*Watching /);
    const file = join(dev.directory, "marker");
    const create = ["resource", "create", "mine", "marker", "--param", `file=${file}`, "--socket", socket];
    await promisify(execFile)(process.execPath, [PROGRAM, ...create]);
    await dev.until(/mine start .* done\n/);
    const processes = () => findProcesses({ marker: `SYSTOLE_POWER_DOMAIN=${join(socket, "..")}` });
    assert.ok(existsSync(file) && (await processes()).length > 0);

    dev.child.kill(signal);
    const [code] = await dev.closed;
    if (signal === "SIGINT") assert.deepEqual([code, dev.isClean()], [0, true], dev.output());
    await eventually(dev.isClean, "the cluster is removed");
    assert.deepEqual([existsSync(file), await processes()], [false, []]);
  });
}

for (const [machine, setup, ...flags] of [
  ["a configured node is stopped", STOPPED_NODE],
  ["a node has left its socket behind", "mkdir /run/systole; touch /run/systole/control.sock"],
  ["the named socket does not exist", "", "--socket", "/run/other.sock"],
] as const) {
  test(`dev starts no cluster when ${machine}`, { skip }, async (t) => {
    const dev = startDev(t, setup, "--json", ...flags);
    await dev.closed;
    assert.match(dev.output(), /"code":"not-running"/);
    assert.ok(dev.isClean());
  });
}
