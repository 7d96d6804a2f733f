// Tests the plugin host with a single-session BMC that a plugin and a fence agent share across several devices.
//
// The BMC is an HTTP server that responds only when the test says so. Each request is a session.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { PluginHost } from "../../../../runtime/plugin-host/types.ts";
import type { DeviceCall } from "../../../../runtime/services/calls.ts";
import { eventually } from "../../../eventually.ts";

const PLUGIN = `import { AgentError, defineFenceDevice, Type, Words } from "systole/sdk";
const ask = ({ fetch, params }, what) => fetch("http://" + params.addresses[0] + ":" + params.port + "/" + what);
export default defineFenceDevice({
  name: "bmc", summary: "A BMC", parameters: Type.Object({ addresses: Words("BMCs"), port: Type.Integer() }),
  permissions: { net: ["http://{addresses}:{port}/*"] }, bmcParameter: "addresses", settleTime: "1s", minOffTime: "3s",
  async power(_target, ctx) { await ask(ctx, "status"); return "off"; },
  async setPower(_target, want, ctx) {
    if (want === "on") throw new AgentError("unimplemented", "It cannot switch on.");
    await ask(ctx, want);
  },
  async check(ctx) { await ask(ctx, "monitor"); },
});`;

const AGENT = `#!${process.execPath}
const lines = require("node:fs").readFileSync(0, "utf8").trim().split("\\n");
const { action, ip, ipport } = Object.fromEntries(lines.map((line) => line.split("=")));
const actions = ["reboot", "off", "on", "status"].map((name) => '<action name="' + name + '"/>').join("");
if (action === "metadata") console.log('<resource-agent name="fence_bmc"><actions>' + actions + "</actions></resource-agent>");
else require("node:http").get("http://" + ip + ":" + ipport + "/" + action, (answer) => answer.resume());
`;

const directory = mkdtempSync(join(tmpdir(), "systole-bmcs-"));
/** Open requests, to which the test responds. */
const sessions = new Map<ServerResponse, string>();
const server = createServer(({ url = "" }, response) => {
  sessions.set(response, url.slice(1));
  response.on("close", () => sessions.delete(response));
});
let host: PluginHost;
let devices: Readonly<Record<"plugin" | "agent", DeviceCall["device"]>>;
let lastId = 0;

before(async () => {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  assert.ok(typeof address === "object" && address !== null);
  const port = `${address.port}`;
  devices = {
    plugin: { id: "one", type: "systole:bmc", parameters: { addresses: "127.0.0.1", port } },
    agent: { id: "two", type: "fence_bmc", parameters: { ip: "127.0.0.1", ipport: port } },
  };
  writeFileSync(join(directory, "bmc.ts"), PLUGIN);
  writeFileSync(join(directory, "fence_bmc"), AGENT, { mode: 0o755 });
  const nothing = () => undefined;
  host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(directory, "state"),
    plugins: ["./bmc.ts"],
    pluginsBase: directory,
    fenceFolders: [directory],
    childEnvironment: {},
    sandbox: { requireSandbox: false },
    log: nothing,
    onEvent: nothing,
    onAttribute: nothing,
  });
});

after(async () => {
  await host.close();
  server.closeAllConnections();
  server.close();
  rmSync(directory, { recursive: true, force: true });
});

function call(device: DeviceCall["device"], what: Pick<DeviceCall, "verb" | "want">) {
  lastId += 1;
  return host.call("fence-device", { id: lastId, device, target: "127.0.0.1", timeoutMs: 120_000, ...what });
}

/** Waits until exactly these requests are open. */
async function only(...open: string[]): Promise<void> {
  await eventually(() => `${[...sessions.values()]}` === `${open}`, `the BMC has the sessions [${open}]`);
}

/** Waits until this is the only open request, and responds to it. */
async function answer(what: string): Promise<void> {
  await only(what);
  for (const response of [...sessions.keys()]) response.end();
}

for (const [monitored, fencing] of [
  ["plugin", "agent"],
  ["agent", "plugin"],
] as const) {
  test(`a fence through the ${fencing} aborts the monitor of the ${monitored}, which then succeeds`, async () => {
    const monitor = call(devices[monitored], { verb: "check" });
    await only("monitor");
    const off = call(devices[fencing], { verb: "setPower", want: "off" });
    await answer("off");
    assert.deepEqual(await off, { outcome: "done" });
    await answer("monitor");
    assert.deepEqual(await monitor, { outcome: "done" });
  });
}

test("a fence on another node aborts the monitor here, until it is over", async () => {
  const monitor = call(devices.plugin, { verb: "check" });
  await only("monitor");
  host.devicesInUse([{ device: devices.agent, target: "n3", forMs: 120_000 }]);
  await only();
  host.devicesInUse([]);
  await answer("monitor");
  assert.deepEqual(await monitor, { outcome: "done" });
});

test("outcomes carry the declared times, an aborted off, and what the device cannot do", async () => {
  const power = call(devices.plugin, { verb: "power" });
  await answer("status");
  assert.deepEqual(await power, { outcome: "power", power: "off", timing: { settleMs: 1_000, minOffMs: 3_000 } });
  const off = call(devices.plugin, { verb: "setPower", want: "off" });
  await only("off");
  host.abort("fence-device", lastId, "a test");
  assert.equal((await off).outcome, "timeout");
  const on = await call(devices.plugin, { verb: "setPower", want: "on" });
  assert.equal(on.outcome === "error" && on.isPermanent, true);
});
