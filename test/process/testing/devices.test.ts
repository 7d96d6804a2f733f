// Tests the fake devices over real sockets with each of their faults. The bundled drivers must detect every detectable
// fault.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { conformFenceDevice, createFakeWorld, findingsIn } from "systole/sdk/testing";
import {
  type DeviceFaults,
  FakeBmc,
  FakeHttpSwitch,
  FakePdu,
  serveHttp,
  serveTcp,
  serveUdp,
  testCluster,
} from "systole/testing";
import dummy from "../../../plugins/agents/dummy.ts";
import ipmi from "../../../plugins/fence/ipmi/mod.ts";
import { loadAsNode } from "../../../sdk/testing/conformance/load.ts";
import powerSwitch from "../../../templates/fence-device/example-device.ts";
import { realUdp } from "../../real-udp.ts";

test("the ipmi driver switches a fake BMC over UDP", async (t) => {
  const bmc = new FakeBmc();
  const served = await serveUdp(bmc);
  t.after(() => served.close());
  const parameters: Parameters<typeof ipmi.spec.power>[1]["params"] = {
    addresses: [served.address],
    port: served.port,
    username: "admin",
    password: "secret",
    privilege: "operator",
    cipherSuite: "3",
    answerTimeout: 60_000,
  };
  const sleep = (ms: number) => new Promise<void>((resolve) => void setTimeout(resolve, ms).unref());
  const context = { ...createFakeWorld().context(parameters), udp: realUdp(t), sleep };
  assert.equal(await ipmi.spec.power(served.address, context), "on");
  await ipmi.spec.setPower(served.address, "off", context);
  assert.equal(await ipmi.spec.power(served.address, context), "off");
  assert.equal(bmc.power, "off");
});

test("a switch responds over HTTP, late or not at all", async (t) => {
  const device = new FakeHttpSwitch(["n1", "n2"], "secret");
  const served = await serveHttp(device);
  t.after(() => served.close());
  const url = `http://${served.address}:${served.port}`;
  const headers = { authorization: "Bearer secret" };
  assert.equal((await fetch(`${url}/n1`)).status, 401);
  assert.equal((await fetch(`${url}/n9`, { headers })).status, 404);
  await fetch(`${url}/n1`, { method: "PUT", headers, body: "off" });
  assert.equal(await (await fetch(`${url}/n1`, { headers })).text(), "off");
  assert.deepEqual([device.outlets.actualPower("n1"), device.outlets.actualPower("n2")], ["off", "on"]);
  device.outlets.faults = { delayMs: 30 };
  assert.equal((await fetch(`${url}/n2`, { headers })).status, 200);
  device.outlets.faults = { silent: true };
  await assert.rejects(fetch(`${url}/n2`, { headers }), /fetch failed/);
});

test("a fake responds to bytes over TCP", async (t) => {
  const served = await serveTcp({ receive: (bytes) => [Uint8Array.from(bytes).reverse()] });
  t.after(() => served.close());
  const socket = connect(served.port, served.address);
  t.after(() => socket.destroy());
  socket.write("no");
  const [answer] = await once(socket, "data");
  assert.equal(String(answer), "on");
});

test("each fault behaves as named", () => {
  /**
   * Switches outlet 1 off. Returns whether the PDU accepted that, what it reads for outlet 1, and the real power of
   * outlets 1 and 2.
   */
  const after = (trouble: DeviceFaults) => {
    const { outlets } = new FakePdu();
    outlets.faults = trouble;
    const done = outlets.switch("1", "off");
    return [done, outlets.reportedPower("1"), outlets.actualPower("1"), outlets.actualPower("2")];
  };
  assert.deepEqual(after({}), [true, "off", "off", "on"]);
  assert.deepEqual(after({ refuses: true }), [false, "on", "on", "on"]);
  assert.deepEqual(after({ liesAboutOff: true }), [true, "off", "on", "on"]);
  assert.deepEqual(after({ wrongOutlet: true }), [true, "on", "on", "off"]);
});

const parameters = { url: "http://127.0.0.1:8443", password: "secret" };

function switchWorld(names: readonly string[], trouble: DeviceFaults) {
  const device = new FakeHttpSwitch(names, "secret");
  device.outlets.faults = trouble;
  const urls = device.urls("http://127.0.0.1:8443/plugs");
  return { world: createFakeWorld({ urls }), power: (name: string) => device.outlets.actualPower(name) ?? "on" };
}

test("the kit detects a device that misreports", async () => {
  const rulesWith = async (trouble: DeviceFaults) => {
    const world = () => switchWorld(["victim", "bystander"], trouble);
    return findingsIn(await conformFenceDevice(powerSwitch, { parameters, world })).map(({ rule }) => rule);
  };
  assert.deepEqual(await rulesWith({}), []);
  assert.ok((await rulesWith({ liesAboutOff: true })).includes("off-is-true"));
  assert.ok((await rulesWith({ wrongOutlet: true })).includes("switches-off"));
});

test("a cluster whose switch refuses does not start the services of a lost node elsewhere", async () => {
  const world = () => switchWorld(["n1", "n2", "n3"], { refuses: true });
  const { plugin: device } = await loadAsNode(powerSwitch, powerSwitch.spec.power);
  const fencing = { device, parameters, world };
  const cluster = await testCluster({ resources: { web: { agent: dummy, prefers: "n1" } }, fencing });
  cluster.isolate("n1");
  await cluster.advance(60_000);
  assert.equal(cluster.isOn("n1"), true);
  assert.deepEqual(cluster.world("web", "n2").daemon() ?? cluster.world("web", "n3").daemon(), undefined);
});
