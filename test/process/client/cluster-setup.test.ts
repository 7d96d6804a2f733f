// Creates, extends and stops a real cluster on loopback through the client library.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { launchFirstNode, launchNode } from "../../../runtime/client/cluster/launch.ts";
import { initCluster, joinCluster } from "../../../runtime/client/cluster/setup.ts";
import { stopCluster } from "../../../runtime/client/cluster/stop.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { listMembers, removeMember, rotateKey } from "../../../runtime/client/members.ts";
import { createSession } from "../../../runtime/client/session.ts";
import { findProcesses, signalProcess } from "../../../runtime/os/processes/find.ts";
import { freePort } from "../../free-port.ts";
import { PROGRAM } from "../../lab/cluster.ts";

test("init, join, key rotation and cluster stop", async (t) => {
  const root = mkdtempSync(join(tmpdir(), "systole-setup-"));
  const marker = `SYSTOLE_POWER_DOMAIN=${root}`;
  const command = ["env", marker, process.execPath, PROGRAM] as const;
  t.after(async () => {
    for (let left = await findProcesses({ marker }); left.length > 0; left = await findProcesses({ marker }))
      for (const identity of left) signalProcess(identity, "SIGKILL");
    rmSync(root, { recursive: true, force: true });
  });
  const machine = async (node: string) => ({
    node,
    directory: join(root, node),
    links: [{ address: "127.0.0.1", port: await freePort() }],
  });

  const settings = [{ path: ["detectionTimeoutMs"], value: 10_000 }];
  const first = await initCluster("shop", { ...(await machine("n1")), settings });
  await assert.rejects(initCluster("shop", await machine("n1")), { code: "file-exists" });
  const { token } = await launchFirstNode(first, { command });
  await assert.rejects(joinCluster(token, { ...(await machine("n2")), settings }), { code: "usage" });
  const { config } = await joinCluster(token, await machine("n2"));
  assert.equal((await launchNode(config, { command })).members, 2);

  const session = createSession(await connectApi(first.socket), "alice@n1");
  t.after(() => session.close());
  const names = (await listMembers(session)).map(({ name }) => name);
  assert.deepEqual(names, ["n1", "n2"]);
  await assert.rejects(removeMember(session, "n2"), { code: "members-refused" });
  assert.deepEqual((await rotateKey(session)).nodes, names);
  assert.deepEqual((await (await stopCluster(session)).apply()).nodes, names);
});
