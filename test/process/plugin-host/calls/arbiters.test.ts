// Tests sandboxed arbiter plugins through the plugin host, against the `systole arbiter` server and when they
// misbehave.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { ArbiterCall, ArbiterOutcome } from "../../../../runtime/kernel/messages.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { ArbiterSetting, PluginHost } from "../../../../runtime/plugin-host/types.ts";
import { RegisterStore } from "../../../../runtime/standalone/arbiter/register-store.ts";
import { openArbiterServer } from "../../../../runtime/standalone/arbiter/server.ts";

const MISBEHAVING = `import { AgentError, defineArbiter, Secret, Type } from "systole/sdk";
export default defineArbiter({
  name: "wicked", summary: "Does as it is told",
  parameters: Type.Object({ does: Type.String(), password: Secret("A secret", { default: "hush" }) }),
  async read({ params }) {
    if (params.does === "hang") await new Promise(() => {});
    if (params.does === "throw") throw new AgentError("generic", "no way with " + params.password);
    return JSON.parse(params.does);
  },
  async replace(wanted, { params }) {
    return JSON.parse(params.does);
  },
});`;

const TOKEN = "a".repeat(64);
const TIMEOUT_MS = 20_000;
const directory = mkdtempSync(join(tmpdir(), "systole-arbiters-"));
const hosts: PluginHost[] = [];

before(() => {
  chmodSync(directory, 0o755);
  writeFileSync(join(directory, "wicked.ts"), MISBEHAVING);
});
after(async () => {
  for (const host of hosts) await host.close();
  rmSync(directory, { recursive: true, force: true });
});

function open(arbiter: ArbiterSetting | undefined): PluginHost {
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(directory, `state-${hosts.length}`),
    plugins: ["./wicked.ts"],
    pluginsBase: directory,
    ...(arbiter === undefined ? {} : { arbiter }),
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: () => undefined,
    onEvent: () => undefined,
    onAttribute: () => undefined,
  });
  hosts.push(host);
  return host;
}

const READ: ArbiterCall = { verb: "read" };
const call = (host: PluginHost, request: ArbiterCall, timeoutMs = TIMEOUT_MS): Promise<ArbiterOutcome> =>
  host.call("arbiter", { ...request, id: "1", timeoutMs });
/** Calls the arbiter MISBEHAVING. `does` is "hang", "throw", or the JSON that the arbiter returns. */
const callArbiter = (does: string, request: ArbiterCall = READ, timeoutMs = TIMEOUT_MS): Promise<ArbiterOutcome> =>
  call(open({ plugin: "wicked", parameters: { does } }), request, timeoutMs);

test("a register on systole arbiter is created, read and replaced, and a stale write is refused", async (t) => {
  const registers = mkdtempSync(join(tmpdir(), "systole-registers-"));
  const server = await openArbiterServer({
    address: "127.0.0.1",
    port: 0,
    token: TOKEN,
    store: new RegisterStore(registers),
    log: () => undefined,
    onBroken: () => assert.fail("the disk is well"),
  });
  t.after(async () => {
    await server.close();
    rmSync(registers, { recursive: true, force: true });
  });
  const url = `http://127.0.0.1:${server.port}/registers/shop`;
  const host = open({ plugin: "http-register", parameters: { url, token: TOKEN } });
  assert.deepEqual(await call(host, READ), { outcome: "absent" });
  assert.deepEqual(await call(host, { verb: "replace", text: "one\n" }), { outcome: "replaced" });
  const found = await call(host, READ);
  assert.ok(found.outcome === "read" && found.text === "one\n");
  const replace: ArbiterCall = { verb: "replace", expectedTag: found.tag, text: "two\n" };
  assert.deepEqual(await call(host, replace), { outcome: "replaced" });
  assert.deepEqual(await call(host, replace), { outcome: "conflict" });
  const wrong = await call(open({ plugin: "http-register", parameters: { url, token: "hushhush" } }), READ);
  assert.ok(wrong.outcome === "error");
  assert.match(wrong.reason, /answered 401 .*Check the token on both sides/);
  assert.doesNotMatch(wrong.reason, /hushhush/);
});

test("an unclear response is an error with a message, without secrets", async () => {
  const replace: ArbiterCall = { verb: "replace", text: "x" };
  for (const does of ['"replaced"', "7", "{}", '{"text":"x"}', '{"text":"x","tag":7}', "[]"]) {
    const outcome = await callArbiter(does);
    assert.ok(outcome.outcome === "error" && /a bug of the plugin/.test(outcome.reason), does);
  }
  for (const does of ["null", "true", '"done"', '{"outcome":"replaced"}']) {
    const outcome = await callArbiter(does, replace);
    assert.ok(outcome.outcome === "error" && /a bug of the plugin/.test(outcome.reason), does);
  }
  assert.deepEqual(await callArbiter("null"), { outcome: "absent" });
  assert.deepEqual(await callArbiter("throw"), { outcome: "error", reason: "no way with ******" });
  assert.equal((await callArbiter("hang", READ, 500)).outcome, "timeout");
});

test("a missing arbiter, an unknown one and invalid parameters are reported as such", async () => {
  const cases: readonly (readonly [ArbiterSetting | undefined, RegExp])[] = [
    [undefined, /names no arbiter, although the cluster has one/],
    [{ plugin: "nowhere", parameters: {} }, /nowhere/],
    [{ plugin: "http-register", parameters: {} }, /parameter url is missing/],
  ];
  for (const [setting, text] of cases) {
    const outcome = await call(open(setting), READ);
    assert.ok(outcome.outcome === "error");
    assert.match(outcome.reason, text);
  }
});
