// Tests who needs koffi: a node refuses to start without it, clients work, and an exported agent carries it.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Cluster, PROGRAM } from "../lab/cluster.ts";
import { addRemoteNode } from "../lab/remote-node.ts";
import { requires } from "../lab/requires.ts";

const HIDE_KOFFI = `const Module = require("node:module");
const resolve = Module._resolveFilename;
Module._resolveFilename = (name, ...rest) => resolve.call(Module, name === "koffi" ? "./no-koffi" : name, ...rest);
`;
const EXIT_CONFIG = 78;

function hidingKoffi(directory: string): { NODE_OPTIONS: string } {
  const file = join(directory, "hide-koffi.cjs");
  writeFileSync(file, HIDE_KOFFI);
  return { NODE_OPTIONS: `--require=${file}` };
}

test("without koffi, clients work, the checks fail, and no node starts", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [n1, without] = [cluster.node("n1"), hidingKoffi(cluster.directory)];
  const run = (command: string) => cluster.attempt(n1, `NODE_OPTIONS=${without.NODE_OPTIONS} systole ${command} 2>&1`);
  await cluster.startAll();

  for (const command of ["status", "doctor", "config show", "events", "plugin list"]) {
    const { code, out } = await run(command);
    assert.doesNotMatch(out, /koffi/, command);
    assert.equal(code, (await cluster.attempt(n1, `systole ${command}`)).code, command);
  }

  const upgrade = JSON.parse((await run(`upgrade check --config ${n1.configPath} --json`)).out);
  assert.equal(upgrade.findings.find(({ code }: { code: string }) => code === "native-module")?.severity, "blocker");
  for (const command of [`node --check ${n1.configPath}`, `node ${n1.configPath}`]) {
    const { code, out } = await run(command);
    assert.equal(code, EXIT_CONFIG, out);
    assert.match(out, /koffi cannot be loaded .* --include=optional/s);
  }

  const { machine, start } = await addRemoteNode(t, cluster, n1);
  machine.signal("SIGUSR2");
  await machine.ended();
  start(without);
  assert.equal(await machine.ended(), EXIT_CONFIG);
});

/** Node.js has no call that creates a FIFO. */
const copyingAgent = (
  directory: string,
): string => `import { defineResourceAgent, systemCalls, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "copier", summary: "Copies a FIFO", parameters: Type.Object({}),
  permissions: { read: ["status ${directory}/*"], write: ["copyTree ${directory}/* -> ${directory}/*"] },
  monitor: async (ctx) => ((await systemCalls(ctx).status("${directory}/copy"))?.type === "fifo" ? "running" : "stopped"),
  start: (ctx) => systemCalls(ctx).copyTree("${directory}/fifo", "${directory}/copy"),
  async stop() {},
});`;

function exportAgents(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "systole-native-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  chmodSync(directory, 0o755);
  writeFileSync(join(directory, "copier.ts"), copyingAgent(directory));
  assert.equal(spawnSync("mkfifo", [join(directory, "fifo")]).status, 0);

  const env = { ...process.env, HA_VARLIB: directory, ...hidingKoffi(directory) };
  const run = (...args: string[]) => spawnSync(process.execPath, args, { env, encoding: "utf8" });
  const exported = spawnSync(process.execPath, [PROGRAM, "export", "ocf", join(directory, "copier.ts"), directory]);
  assert.equal(exported.status, 0, String(exported.stderr));
  return { directory, env, run, agent: join(directory, "copier") };
}

test("an exported agent carries the native module if it makes system calls", (t) => {
  const { directory, run, agent } = exportAgents(t);
  const started = run(agent, "start");
  assert.equal(started.status, 0, started.stderr);
  assert.ok(statSync(join(directory, "copy")).isFIFO());

  writeFileSync(agent, readFileSync(agent, "utf8").replace(`"arch":"${process.arch}"`, '"arch":"s390x"'));
  const foreign = run(agent, "monitor");
  assert.equal(foreign.status, 5);
  assert.match(foreign.stderr, /exported on s390x, and this machine is \w+\. Export it again/);
  assert.equal(run(agent, "meta-data").status, 0);

  assert.equal(run(PROGRAM, "export", "fence", "ipmi", directory).status, 0, "this export needs no koffi");
  assert.equal(run(PROGRAM, "export", "ocf", "process", directory).status, EXIT_CONFIG);
});

test("an exported agent loads its native module although the temporary directories are noexec", {
  skip: requires("root", { unshare: "util-linux" }),
}, (t) => {
  const { agent, env } = exportAgents(t);
  const script = 'mount -t tmpfs -o noexec none /dev/shm && TMPDIR=/dev/shm exec "$0" "$1" start';
  const args = ["--mount", "sh", "-c", script, process.execPath, agent];
  const { status, stderr } = spawnSync("unshare", args, { env, encoding: "utf8" });
  assert.equal(status, 0, stderr);
});
