// Runs the README commands of each template that works on one machine, in a real cluster against the real service.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { createProject } from "../../runtime/authoring/new.ts";
import { DemoCluster } from "../../runtime/cli/demo/cluster.ts";
import { configure, settledCoordinator, settledWeb } from "../../runtime/cli/demo/operator.ts";
import { ClusterWatch } from "../../runtime/cli/demo/watch.ts";
import { eventually } from "../eventually.ts";
import { PROGRAM, WAIT_MS } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-readmes-"));
let cluster: DemoCluster;
let watch: ClusterWatch;

before(async () => {
  mkdirSync(join(directory, "bin"));
  symlinkSync(PROGRAM, join(directory, "bin/systole"));
  process.env["PATH"] = `${join(directory, "bin")}:${dirname(process.execPath)}:${process.env["PATH"]}`;
  cluster = await DemoCluster.create({ program: PROGRAM, detectionTimeoutMs: 10_000 });
  watch = new ClusterWatch(cluster.nodes);
  for (const node of cluster.nodes) cluster.start(node);
  const coordinator = await watch.waitFor((reports) => settledCoordinator(reports, cluster.nodes.length), WAIT_MS);
  const client = watch.client(coordinator?.node.name ?? "");
  assert.ok(client);
  await configure(cluster, client);
  assert.ok(await watch.waitFor((reports) => settledWeb(reports, cluster.nodes.length), WAIT_MS));
});

after(async () => {
  watch.close();
  await cluster.dispose();
  rmSync(directory, { recursive: true, force: true });
});

async function shell(cwd: string, script: string): Promise<string> {
  const env = {
    ...process.env,
    SYSTOLE_SOCKET: cluster.nodes[0]?.socketPath,
    NO_COLOR: "1",
    TMPDIR: directory,
    XDG_STATE_HOME: directory,
  };
  return (await promisify(execFile)("bash", ["-euc", script], { cwd, env, timeout: 4 * WAIT_MS })).stdout;
}

/** A new project, and the blocks of commands in its README. */
async function readme(kind: string, name: string, template?: string) {
  const project = await createProject(kind, name, directory, template);
  const text = readFileSync(join(project, "README.md"), "utf8");
  return { project, blocks: [...text.matchAll(/^```sh\n(.*?)^```/gms)].map(([, block = ""]) => block) };
}

for (const [template, skip] of [
  ["minimal", false],
  ["command", requires({ "redis-server": "redis-server" })],
] as const) {
  test(`the ${template} resource agent runs alone and in the cluster`, { skip }, async () => {
    const { project, blocks } = await readme("resource-agent", template, template);
    const printed = await shell(project, blocks.join(""));
    assert.match(printed, /^stop: ok/m);
    assert.match(printed, / mine .* Started n\d/);
  });
}

test("the promotable agent keeps a write through switchovers and a crash", {
  skip: requires({ "redis-server": "redis-server" }),
}, async () => {
  const { project, blocks } = await readme("resource-agent", "replicated", "promotable");
  const [create = "", moveAndDelete = ""] = blocks;
  const [move = "", remove = ""] = moveAndDelete.split("\n");
  const first = 20_000 + (process.pid % 10_000);
  const ports = [first, first + 1, first + 2];
  const query = (port: number | undefined, command: string) =>
    shell(project, `REDISCLI_AUTH=change-me redis-cli -p ${port} ${command} || true`);
  /** Waits until this many replicas follow a primary, and returns the primary's port. */
  const replicated = (replicas = 2) =>
    eventually(async () => {
      const infos = await Promise.all(ports.map((port) => query(port, "INFO replication")));
      assert.equal(infos.filter((info) => info.includes("master_link_status:up")).length, replicas);
      assert.doesNotMatch(
        await shell(project, "systole status | sed /^Recent/q"),
        /follows no primary|-INFINITY|-1000000/,
      );
      return ports[infos.findIndex((info) => info.includes("role:master"))];
    }, "the replicas follow a primary");
  await shell(
    project,
    create.replace(/:700([123])/g, (_, node) => `:${ports[Number(node) - 1]}`),
  );
  const primary = await replicated();
  // The replicas lag, so the switchover has to wait for them.
  for (const replica of ports.filter((port) => port !== primary)) await query(replica, "CLIENT PAUSE 3000 WRITE");
  assert.equal(await query(primary, "SET patient 42"), "OK\n");
  await shell(project, move);
  const next = await replicated();
  assert.notEqual(next, primary);
  assert.equal(await query(next, "GET patient"), "42\n");
  await query(next, "SHUTDOWN NOSAVE");
  assert.equal(await query(await replicated(), "GET patient"), "42\n");

  // The move stays in force while its node is away and misses a write.
  await shell(project, "systole resource clear db-clone --yes");
  const preferred = await replicated();
  const node = `n${ports.indexOf(preferred ?? 0) + 1}`;
  await shell(project, `systole resource move db-clone ${node} --promoted --yes; systole standby ${node} --yes`);
  assert.equal(await query(await replicated(1), "SET patient 43"), "OK\n");
  await shell(project, `systole online ${node}`);
  await eventually(async () => (await replicated()) === preferred, "the primary is back on its node");
  assert.equal(await query(preferred, "GET patient"), "43\n");

  // A replica that has missed a switchover finds the primary again, without a restart.
  const replica = ports.find((port) => port !== preferred);
  const runId = await query(replica, "INFO server | grep run_id");
  assert.equal(await query(replica, "REPLICAOF 127.0.0.1 0"), "OK\n");
  await replicated();
  assert.equal(await query(replica, "INFO server | grep run_id"), runId);

  // The record is gone, as after a restore, and the preferred node is stale.
  await shell(project, `systole standby ${node} --yes`);
  const newest = await replicated(1);
  assert.equal(await query(newest, "SET patient 44"), "OK\n");
  await shell(project, "systole resource disable db-clone --yes --wait; systole property delete systole-record-db");
  await shell(project, `systole online ${node}; systole resource enable db-clone`);
  const advice = await eventually(
    async () =>
      /systole property set systole-record-db NODE/.exec(await shell(project, "systole status | sed /^Recent/q"))?.[0],
    "the status asks for the newest copy",
  );
  await shell(project, advice.replace("NODE", `n${ports.indexOf(newest ?? 0) + 1}`));
  await eventually(async () => (await replicated()) === preferred, "the primary is back on its node");
  assert.equal(await query(preferred, "GET patient"), "44\n");

  await shell(project, remove);
});

test("the REST fence device reads the power from its mock", async (t) => {
  const { project, blocks } = await readme("fence-device", "provider", "rest");
  const mock = spawn(process.execPath, ["--import", "tsx", "provider.mock.ts", "0"], { cwd: project });
  t.after(() => mock.kill());
  const [url = ""] = /http:\S+/.exec(String(await once(mock.stdout, "data"))) ?? [];
  const printed = await shell(project, blocks.join("").replace("http://127.0.0.1:8700", url));
  assert.equal(printed.match(/cloud .* reads "on"/g)?.length, 3, printed);
});
