// Tests every change of the quorum mode on two real nodes under a client, and the failover afterwards.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { quorumModeSchema, recordedRules } from "../../runtime/model/records/quorum.ts";
import { loadConfig } from "../../runtime/node/config/config.ts";
import { freePort } from "../free-port.ts";
import { Client } from "../lab/client.ts";
import { Cluster, type ClusterNode, configuration, PROGRAM, pairs } from "../lab/cluster.ts";

const MODES = quorumModeSchema.enum;

/**
 * A sequence of modes with every change from one mode to another. There are five modes, and five is a prime, so the
 * strides 1 to 4 pass through each ordered pair once.
 */
const WALK = [1, 2, 3, 4].flatMap((stride) =>
  MODES.flatMap((_, at) => MODES[((at + 1) * stride) % MODES.length] ?? []),
);

/** Starts `systole arbiter`. Returns its process, its token, and the flags that name it. */
async function startArbiter(t: TestContext, directory: string) {
  const listen = `127.0.0.1:${await freePort()}`;
  const child = spawn(process.execPath, [PROGRAM, "arbiter", "--listen", listen, "--dir", directory]);
  t.after(() => child.kill("SIGKILL"));
  await once(child.stdout, "data");

  const file = join(directory, "token");
  const flags = ["--arbiter", `http://${listen}/registers/lab`, "--arbiter-token-file", file];
  return { child, flags, token: readFileSync(file, "utf8").trim() };
}

/** Starts a web server on n1 that responds with its process id, and a client of it. */
async function startService(cluster: Cluster, node: ClusterNode): Promise<Client> {
  const port = await freePort();
  const script = join(cluster.directory, "server.cjs");
  writeFileSync(script, `require("http").createServer((_, r) => r.end("" + process.pid)).listen(${port}, "127.0.0.1")`);

  const parameters = pairs("app", { program: process.execPath, arguments: script });
  const resources = `<primitive id="app" class="ocf" provider="systole" type="process"><instance_attributes id="app-i">${parameters}</instance_attributes><meta_attributes id="app-m">${pairs("m", { stateless: "true" })}</meta_attributes></primitive>`;
  const constraints = '<rsc_location id="home" rsc="app" node="n1" score="100"/>';
  await cluster.give(node, configuration(cluster, { resources, constraints, options: { "stonith-action": "off" } }));
  await cluster.runs(node, "app", (on) => on === "n1");

  const get = async () => (await fetch(`http://127.0.0.1:${port}`, { signal: AbortSignal.timeout(30_000) })).text();
  return new Client([{ request: () => get().catch(() => undefined) }], { pauseMs: 50 });
}

test("a pair changes between all modes without an interruption, and fails over afterwards", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, losesNodes: true });
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  const run = (...words: string[]) => cluster.systole(n2, ...words);
  /**
   * Runs `systole cluster quorum`. Returns the mode, and whether the cluster fails over if n1 is lost, and if n2 is.
   */
  const change = async (...words: string[]) => {
    const { code, out } = await run("cluster", "quorum", ...words, "--json");
    assert.equal(code, 0, out);
    const { mode, losses } = JSON.parse(out);
    return [mode, ...losses.map(({ failsOver }: { failsOver: boolean }) => failsOver)];
  };
  const arbiter = await startArbiter(t, join(cluster.directory, "arbiter"));
  await cluster.startAll();
  assert.equal((await run("cluster", "quorum", "fence")).code, 1, "there is no device");

  const client = await startService(cluster, n2);
  t.after(() => client.stop());
  const { answer } = await client.served();
  assert.deepEqual(await change("arbiter", ...arbiter.flags, "--plan"), ["arbiter", true, true]);
  assert.deepEqual(await change(), ["majority", false, false]);

  for (const mode of WALK) {
    const survived = [mode !== "majority" && mode !== "lowest-id", mode !== "majority"];
    assert.deepEqual(await change(mode, ...(mode === "arbiter" ? arbiter.flags : [])), [mode, ...survived]);
    for (const { configPath } of cluster.nodes)
      assert.equal(loadConfig(configPath).quorum.mode, mode === "unfenced" ? "majority" : mode);
    assert.equal((await client.served()).answer, answer, mode);
  }
  assert.ok(cluster.status(n2)?.reportedProblems?.some(({ code }) => code === "no-failover"));

  // An arbiter that is gone can be given up, but not chosen.
  await change("arbiter", ...arbiter.flags);
  assert.ok(!JSON.stringify(await cluster.client(n2).call("backup", {})).includes(arbiter.token));
  arbiter.child.kill("SIGKILL");
  await change("unfenced");
  assert.equal((await run("cluster", "quorum", "arbiter", ...arbiter.flags)).code, 1);

  assert.equal((await run("property", "set", "systole-unfenced", "false")).code, 1, "fencing would stay disabled");
  assert.equal((await run("cluster", "unfenced", "off")).code, 0);
  await cluster.powerOff(n1);
  await cluster.runs(n2, "app", (on) => on === "n2");
  assert.notEqual((await client.served()).answer, answer);
  assert.equal((await run("member", "remove", "n1")).code, 0);
});

test("files that were edited while all nodes were stopped change the mode", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, config: { quorum: { autoTieBreaker: true } } });
  const isIn = (mode: string) =>
    cluster.until(mode, (reports) => reports.find(({ report }) => recordedRules(report.cib)?.mode === mode));
  await cluster.startAll();
  await isIn("lowest-id");

  await Promise.all(cluster.nodes.map((node) => cluster.powerOff(node)));
  for (const node of cluster.nodes) cluster.configure(node, { quorum: { twoNode: true } });
  await cluster.startAll();
  await isIn("fence");

  // A lone survivor has no quorum with which to request anything.
  const survivor = cluster.node("n2");
  await Promise.all(cluster.nodes.map((node) => cluster.powerOff(node)));
  cluster.configure(survivor, { quorum: { expectedVotes: 1, acceptLoss: true } });
  cluster.start(survivor);
  await cluster.together(survivor);
  await isIn("majority");
});
