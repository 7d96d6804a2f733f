// Tests the context of a transport or exported agent, which runs in the host's own process.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createContext } from "../../../../runtime/plugin-host/capabilities/context.ts";
import { createGrants } from "../../../../runtime/plugin-host/capabilities/grants.ts";
import { inProcessContext } from "../../../../runtime/plugin-host/capabilities/in-process.ts";
import { openLimits } from "../../../../runtime/plugin-host/capabilities/limits.ts";
import type { Permissions } from "../../../../sdk/mod.ts";

function open(permissions: Permissions, signal: AbortSignal) {
  const quiet = (): void => undefined;
  const parts = {
    node: "n1",
    resource: "r",
    params: {},
    permissions,
    childEnvironment: {},
    secrets: [],
    grants: createGrants("comms/x", "r", permissions, { self: ["127.0.0.1"], peers: ["127.0.0.1"] }, quiet),
    log: { debug: quiet, info: quiet, warn: quiet, error: quiet },
    state: { get: () => undefined, set: quiet, remove: quiet },
    daemons: {
      of: () => assert.fail(),
    },
    limits: openLimits(quiet).of("comms/x", "r"),
    onAttribute: quiet,
    onPromotionScore: quiet,
  };
  return inProcessContext(createContext(parts, { signal }));
}

test("an undeclared capability exists, and denies with the manifest line", async () => {
  const { spawn, fs, unix } = open({}, new AbortController().signal);
  const denial = (message: RegExp) => ({ name: "AgentError", code: "privileges", denied: true, message });
  await assert.rejects(spawn("true"), denial(/run: \["true"\]/));
  await assert.rejects(fs.stat("/x"), denial(/read: \["\/x"\]/));
  await assert.rejects(unix.connect("/x"), denial(/unix: \["\/x"\]/));
});

test("closed connections count against no limit, and open ones close with the context", async () => {
  const controller = new AbortController();
  const { tcp } = open({ listen: ["{self}:0/tcp"], net: ["{peers}:*/tcp"] }, controller.signal);
  const listener = await tcp.listen({ address: "127.0.0.1", port: 0 });
  const peer = { host: "127.0.0.1", port: listener.port };
  for (let count = 0; count < 140; count += 1) {
    const [outgoing, incoming] = await Promise.all([tcp.connect(peer), listener.accept()]);
    await Promise.all([outgoing.close(), incoming?.close()]);
  }
  const reading = (await tcp.connect(peer)).read();
  const reason = new Error("The node stops.");
  controller.abort(reason);
  await assert.rejects(reading, reason);
  assert.equal(await listener.accept(), undefined);
  await assert.rejects(open({ net: ["{peers}:*/tcp"] }, new AbortController().signal).tcp.connect(peer), {
    systemCode: "ECONNREFUSED",
  });
});

test("a program whose output is not read gets backpressure", async () => {
  const controller = new AbortController();
  const { spawn } = open({ run: ["head"] }, controller.signal);
  const flood = await spawn("head", ["-c", "20000000", "/dev/zero"]);
  await flood.stdout.read();
  // By now the first program would have had enough time.
  const other = await spawn("head", ["-c", "20000000", "/dev/zero"]);
  while ((await other.stdout.read()) !== undefined);
  await flood.kill();
  assert.equal((await flood.wait()).signal, "SIGTERM");
  controller.abort(new Error("over"));
});

test("a command ends at its own timeout, and the call goes on", async () => {
  const controller = new AbortController();
  const { run } = open({ run: ["sleep"] }, controller.signal);
  assert.ok(run);

  await assert.rejects(run("sleep", ["1000"], { timeoutMs: 20, allowFailure: true }), { systemCode: "ETIMEDOUT" });
  assert.equal((await run("sleep", ["0"], { timeoutMs: 600_000 })).code, 0);

  const reason = new Error("The node stops.");
  const running = run("sleep", ["1000"], { timeoutMs: 600_000 });
  controller.abort(reason);
  await assert.rejects(running, reason);
});
