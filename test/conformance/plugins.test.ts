// Runs the bundled plugins through their conformance kits, each in a fake machine or network (its "world"). A plugin
// that has no such run in this directory fails the last test.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import type { FetchOptions } from "systole/sdk";
import {
  createFakeWorld,
  exampleAlerts,
  type FakeProcess,
  type ScriptedOrigin,
  testAlertSink,
  testArbiter,
  testFenceDevice,
  testResourceAgent,
  testTransport,
} from "systole/sdk/testing";
import dummyAgent from "../../plugins/agents/dummy.ts";
import filesystem from "../../plugins/agents/filesystem/mod.ts";
import haproxy from "../../plugins/agents/haproxy.ts";
import httpCheck from "../../plugins/agents/http-check.ts";
import ipAddress from "../../plugins/agents/ip-address/mod.ts";
import nginx from "../../plugins/agents/nginx.ts";
import ping from "../../plugins/agents/ping.ts";
import postgresql from "../../plugins/agents/postgresql.ts";
import processAgent from "../../plugins/agents/process.ts";
import redis from "../../plugins/agents/redis.ts";
import scriptCheck from "../../plugins/agents/script-check.ts";
import scriptNotify from "../../plugins/agents/script-notify.ts";
import stateful from "../../plugins/agents/stateful.ts";
import systemdUnit from "../../plugins/agents/systemd-unit.ts";
import alertmanager from "../../plugins/alerts/alertmanager.ts";
import syslog from "../../plugins/alerts/syslog.ts";
import webhook from "../../plugins/alerts/webhook.ts";
import httpRegister from "../../plugins/arbiters/http-register.ts";
import corosync from "../../plugins/comms/corosync/mod.ts";
import heartbeat from "../../plugins/comms/heartbeat/mod.ts";
import udp from "../../plugins/comms/udp.ts";
import dummyDevice from "../../plugins/fence/dummy.ts";
import http from "../../plugins/fence/http.ts";
import ipmi from "../../plugins/fence/ipmi/mod.ts";
import libvirt from "../../plugins/fence/libvirt.ts";
import pdu from "../../plugins/fence/pdu.ts";
import processPower from "../../plugins/fence/process-power.ts";
import proxmox from "../../plugins/fence/proxmox.ts";
import redfish from "../../plugins/fence/redfish.ts";
import shelly from "../../plugins/fence/shelly.ts";
import tasmota from "../../plugins/fence/tasmota.ts";
import vcenter from "../../plugins/fence/vcenter.ts";
import { FakeBmc } from "../../runtime/testing/devices/bmc.ts";
import type { Outlets } from "../../runtime/testing/devices/outlets.ts";
import { FakePdu } from "../../runtime/testing/devices/pdu.ts";
import { FakeRedfish } from "../../runtime/testing/devices/redfish.ts";
import { FakeProxmox, PROXMOX_USER } from "../devices/proxmox.ts";
import { FakeShelly } from "../devices/shelly.ts";
import { FakeTasmota } from "../devices/tasmota.ts";
import { FakeVcenter, VCENTER_USER } from "../devices/vcenter.ts";
import { virshWorld } from "../devices/virsh.ts";
import { fakeSystemctl, httpService, reachable } from "./agent-fakes.ts";
import { mountWorld } from "./mount-fake.ts";
import { postgresService } from "./postgresql-fake.ts";
import { redisService } from "./redis-fake.ts";

testResourceAgent(dummyAgent, { parameters: { delay: 250 } });

for (const address of ["192.0.2.10", "2001:db8::00a"]) {
  testResourceAgent(ipAddress, {
    parameters: { address, prefix: 24, device: "eth0" },
    world: () => createFakeWorld({ interfaces: { eth0: { addresses: ["192.0.2.1/24"] } } }),
  });
}

testResourceAgent(filesystem, {
  parameters: { device: "/dev/sdb1", directory: "/srv/data" },
  world: mountWorld,
});

const READY_URL = "http://127.0.0.1:8080/ready";

testResourceAgent(processAgent, { parameters: { program: "/usr/bin/server" } });
testResourceAgent(processAgent, {
  parameters: { program: "/usr/bin/server", readyUrl: READY_URL },
  world() {
    let questions = 0;
    const answer = () => {
      questions += 1;
      if (questions < 4) throw new Error("ECONNREFUSED");
      return { text: "ready" };
    };
    return { ...httpService(READY_URL, {}, answer), save() {} };
  },
});

testResourceAgent(stateful);

testResourceAgent(httpCheck, {
  parameters: { url: READY_URL, text: "ready" },
  world: () => httpService(READY_URL),
});

testResourceAgent(ping, {
  parameters: { hosts: ["192.0.2.1"] },
  world: () => createFakeWorld({ commands: reachable("192.0.2.1") }),
});

testResourceAgent(scriptNotify, {
  parameters: { onMaster: "/etc/master.sh", onChange: "/etc/notify.sh", checks: ["proxy-up"], devices: ["eth0"] },
  world: () => createFakeWorld({ commands: { sh: () => ({ stdout: "7\n" }) } }),
});

testResourceAgent(scriptCheck, {
  parameters: { command: "pgrep haproxy", attribute: "proxy-up" },
  world: () => createFakeWorld({ commands: { sh: () => ({}) } }),
});

const webServer = (program: string) => ({
  parameters: { url: READY_URL },
  world: () => httpService(READY_URL, { commands: { [program]: () => ({}) } }),
});
testResourceAgent(nginx, webServer("nginx"));
testResourceAgent(haproxy, webServer("haproxy"));

testResourceAgent(redis, { world: redisService });

testResourceAgent(postgresql, {
  parameters: { dataDirectory: "/data", binaries: "/bin" },
  world: postgresService,
});

testResourceAgent(systemdUnit, {
  parameters: { unit: "postfix.service" },
  world: () => createFakeWorld({ commands: fakeSystemctl() }),
});

const PEERS: Parameters<typeof testTransport>[1]["nodes"] = [
  { id: "a", addresses: ["192.0.2.1:7001", "[2001:db8::1]:7001"] },
  { id: "b", addresses: ["192.0.2.2:7001", "[2001:db8::2]:7001"] },
  { id: "c", addresses: ["192.0.2.3:7001", "[2001:db8::3]:7001"] },
];
testTransport(udp, { nodes: PEERS });
testTransport(corosync, { nodes: PEERS });

for (const media of [
  ["ucast eth0 192.0.2.1", "ucast eth0 192.0.2.2", "ucast eth0 192.0.2.3"],
  ["bcast eth0", "mcast eth1 239.0.0.1 695 1 0"],
]) {
  const links = media.length === 2 ? 2 : 1;
  const node = (id: string, at: number) => ({
    id,
    addresses: [`192.0.2.${at}:694`, `198.51.100.${at}:694`].slice(0, links),
  });
  testTransport(heartbeat, {
    nodes: [node("a", 1), node("b", 2), node("c", 3)],
    files: {
      "/etc/ha.d/ha.cf": [...media, "node a b c"].join("\n"),
      "/etc/ha.d/authkeys": "auth 1\n1 sha1 secret\n",
    },
  });
}

testFenceDevice(dummyDevice, {
  parameters: { directory: "/var/lib/power" },
  world: () => createFakeWorld(),
});

const BMCS = ["192.0.2.7", "2001:db8::7"] as const;

testFenceDevice(ipmi, {
  parameters: { addresses: BMCS, username: "admin", password: "secret" },
  targets: BMCS,
  world() {
    const [first, second] = [new FakeBmc(), new FakeBmc()];
    const peers = { [`${BMCS[0]}:623`]: first, [`${BMCS[1]}:623`]: second };
    const world = createFakeWorld({
      peers: Object.fromEntries(Object.entries(peers).map(([at, bmc]) => [at, (bytes) => bmc.receive(bytes)])),
    });
    const { errorReplies, stateReplies } = first;
    return { world, power: (target) => (target === BMCS[0] ? first : second).power, errorReplies, stateReplies };
  },
});

testFenceDevice(redfish, {
  parameters: { addresses: BMCS, username: "admin", password: "secret" },
  targets: BMCS,
  world() {
    const machine = { uuid: "4c4c4544-0051-3010-8052-b4c04f4e3132", hostName: "n1" };
    const first = new FakeRedfish({
      alter: ({ text = "", ...reply }) => ({ ...reply, text: text.replace('"UUID"', '"HostName":"n1","UUID"') }),
    });
    const second = new FakeRedfish();
    const urls = { ...first.urls(`https://${BMCS[0]}:443`), ...second.urls(`https://[${BMCS[1]}]:443`) };
    const power = (target: string) => (target === BMCS[0] ? first : second).outlets.actualPower("1") ?? "on";
    return { world: createFakeWorld({ urls }), power, identity: () => machine };
  },
});

/** A world with one mock. A target is the name of an outlet, or ends with it after a slash. */
function worldOf(origin: string, { outlets, respond }: { outlets: Outlets; respond: ScriptedOrigin }, delayMs = 0) {
  const power = (target: string) => outlets.actualPower(target.replace(/.*\//, "")) ?? "on";
  const world = createFakeWorld({ origins: { [origin]: respond } });
  outlets.delaySwitches(delayMs, world.nowMs);
  return { world, power };
}

testFenceDevice(proxmox, {
  parameters: { addresses: ["localhost"], ...PROXMOX_USER },
  targets: ["101", "1010"],
  world: () => worldOf("https://localhost:8006", new FakeProxmox(["1010", "101"]), 2_000),
});

testFenceDevice(vcenter, {
  parameters: { address: "localhost", ...VCENTER_USER },
  world: () => worldOf("https://localhost", new FakeVcenter(["bystander", "victim"]), 2_000),
});

testFenceDevice(shelly, {
  parameters: { addresses: ["localhost"], password: "secret" },
  targets: ["localhost/1", "localhost/0"],
  world: () => worldOf("http://localhost", new FakeShelly({ channels: 2, password: "secret" })),
});

testFenceDevice(tasmota, {
  parameters: { addresses: ["localhost"], password: "secret" },
  targets: ["localhost/2", "localhost/1"],
  world: () => worldOf("http://localhost", new FakeTasmota({ relays: 2, password: "secret" })),
});

const PLUGS = "http://192.0.2.30";

testFenceDevice(http, {
  parameters: {
    server: PLUGS,
    powerPath: "/plug/{target}",
    onText: '"on":true',
    offText: '"on":false',
    onPath: "/plug/{target}",
    offPath: "/plug/{target}",
    onBody: '{"on":true}',
    offBody: '{"on":false}',
    username: "fencing",
  },
  world() {
    const plugs = new Map<string, string>();
    const plug = (name: string) => (request: FetchOptions) => {
      if (request.headers?.["authorization"] !== `Basic ${btoa("fencing:")}`) return { status: 401 };
      if (request.method === "POST") plugs.set(name, request.body ?? "");
      return { text: plugs.get(name) ?? '{"on":true}' };
    };
    const urls = ["victim", "bystander"].map((name) => [`${PLUGS}/plug/${name}`, plug(name)] as const);
    const power = (target: string) => (plugs.get(target) === '{"on":false}' ? "off" : "on");
    return { world: createFakeWorld({ urls: Object.fromEntries(urls) }), power };
  },
});

test("http reads and switches the same plug, or refuses", async () => {
  const paths = { powerPath: "/status", onPath: "/on?{target}", offPath: "/off?{target}" };
  const params = {
    server: PLUGS,
    method: "GET",
    contentType: "text/plain",
    onText: "ON",
    offText: "OFF",
    ...paths,
  } as const;
  const world = createFakeWorld({ urls: { [`${PLUGS}/status`]: () => ({ text: "1 is ON, 2 is OFF, 13 is OFF" }) } });
  for (const doIt of [
    http.spec.power("2", world.context(params)),
    http.spec.setPower("2", "off", world.context(params)),
  ])
    await assert.rejects(doIt, /Write \{target\} into powerPath, or both onText and offText,/);
  const texts = { onText: "{target} is ON", offText: "{target} is OFF" };
  const read = async (plug: string) => await http.spec.power(plug, world.context({ ...params, ...texts }));
  assert.deepEqual([await read("1"), await read("2")], ["on", "off"]);
  await assert.rejects(read("3"), /neither onText nor offText/);
});

test("http reports neither on nor off for a response that matches both texts or neither", async () => {
  const texts = { onText: "ON", offText: "OFF", powerPath: "/", onPath: "/", offPath: "/" };
  const params = { server: PLUGS, method: "GET", contentType: "text/plain", ...texts } as const;
  const read = async (text: string) => {
    const world = createFakeWorld({ urls: { [`${PLUGS}/`]: () => ({ text }) } });
    return await http.spec.power("1", world.context(params));
  };
  assert.deepEqual([await read("POWER ON"), await read("POWER OFF")], ["on", "off"]);
  await assert.rejects(read("ON? OFF?"), /contains both onText and offText: "ON\? OFF\?"/);
  await assert.rejects(read(""), /neither onText nor offText/);
});

testFenceDevice(libvirt, { parameters: { uri: "qemu:///system" }, world: virshWorld });

testFenceDevice(pdu, {
  parameters: { address: "192.0.2.20", community: "private" },
  targets: ["2,3", "outlet4"],
  world() {
    const device = new FakePdu();
    const world = createFakeWorld({ peers: { "192.0.2.20:161": (bytes) => device.receive(bytes) } });
    const outlets: Readonly<Record<string, readonly number[]>> = { "2,3": [1, 2], outlet4: [3] };
    const power = (target: string) => (outlets[target]?.some((at) => device.powers[at] === "on") ? "on" : "off");
    return { world, power, errorReplies: device.errorReplies, stateReplies: device.stateReplies };
  },
});

function processOf(pid: number, node: string): FakeProcess {
  return {
    identity: { pid, startTicks: pid, bootId: "00000000-0000-4000-8000-000000000000" },
    environment: { SYSTOLE_POWER_DOMAIN: `lab/${node}` },
  };
}

const nodes = () => [processOf(100, "victim"), processOf(101, "victim"), processOf(200, "bystander")];

testFenceDevice(processPower, {
  parameters: { value: "lab/{node}" },
  world: () => createFakeWorld({ processes: nodes() }),
  switchesOn: false,
});

const HOOK = "https://hooks.example.net/systole";

testAlertSink(webhook, {
  parameters: { url: HOOK },
  world: () => createFakeWorld({ urls: { [HOOK]: () => ({ status: 204 }) } }),
});
testAlertSink(webhook, {
  recipient: HOOK,
  world: () => createFakeWorld({ urls: { [HOOK]: () => ({}) } }),
});

const ALERTMANAGER = "https://alerts.example.net";

testAlertSink(alertmanager, {
  recipient: ALERTMANAGER,
  parameters: { username: "systole", password: "made-up" },
  world: () => createFakeWorld({ origins: { [ALERTMANAGER]: () => ({ text: "[]" }) } }),
});

const LOGS = { address: "192.0.2.9", port: 601 };

testAlertSink(syslog, {
  parameters: LOGS,
  world: () =>
    createFakeWorld({
      servers: {
        "192.0.2.9:601": async ({ read }) => {
          while (await read());
        },
      },
    }),
});
testAlertSink(syslog, {
  parameters: { address: "2001:db8::9", port: 514, transport: "udp" },
  world: () => createFakeWorld({ endpoints: { "2001:db8::9:514/udp": () => {} } }),
});

test("syslog writes RFC 5424 messages, with octet counting over a stream", async () => {
  const received: string[] = [];
  const receive = (bytes: Uint8Array) =>
    void received.push(new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes));
  const world = createFakeWorld({ endpoints: { "192.0.2.9:601/tcp": receive, "192.0.2.9:514/udp": receive } });
  const { node, fencing } = exampleAlerts();
  const params = { ...LOGS, transport: "tcp", facility: "daemon" } as const;
  await syslog.spec.deliver(node, world.context(params));
  const failed = { ...fencing, ok: false, text: "Fencing of node2 has failed:\n g\u00e9n\u00e9rateur" };
  await syslog.spec.deliver(failed, world.context({ ...params, port: 514, transport: "udp", facility: "local7" }));
  const first =
    '<29>1 2026-01-04T15:07:09.001Z node1 systole - node [meta sequenceId="1"] example: node2 is a member of the cluster';
  assert.deepEqual(received, [
    `${first.length} ${first}`,
    '<187>1 2026-01-04T15:07:09.002Z node1 systole - fencing [meta sequenceId="2"] \ufeffexample: Fencing of node2 has failed: g\u00e9n\u00e9rateur',
  ]);
});

test("syslog needs an address for datagrams", async () => {
  const context = createFakeWorld().context({
    address: "logs.example.net",
    port: 514,
    transport: "udp",
    facility: "user",
  } as const);
  await assert.rejects(async () => await syslog.spec.deliver(exampleAlerts().node, context), {
    code: "not-configured",
  });
});

test("webhook posts the whole alert, signed, with its delivery id and token", async () => {
  const requests: { body: string; headers: Readonly<Record<string, string>> }[] = [];
  const world = createFakeWorld({
    urls: {
      [HOOK]({ method, body = "", headers = {} }) {
        assert.equal(method, "POST");
        requests.push({ body, headers });
        return {};
      },
    },
  });
  const { node } = exampleAlerts();
  await webhook.spec.deliver(node, world.context({ url: HOOK, key: "k3y", token: "t0ken" }));
  const [request] = requests;
  assert.ok(request);
  assert.deepEqual(JSON.parse(request.body), node);
  assert.deepEqual(request.headers, {
    "content-type": "application/json",
    "x-systole-delivery": node.deliveryId,
    "x-systole-signature": `sha256=${createHmac("sha256", "k3y").update(request.body).digest("hex")}`,
    authorization: "Bearer t0ken",
  });
});

test("webhook fails on an unsuccessful response, and does not retry without a URL", async () => {
  for (const status of [199, 302, 404, 500]) {
    const world = createFakeWorld({ urls: { [HOOK]: () => ({ status, text: "no\n" }) } });
    const delivered = async () => await webhook.spec.deliver(exampleAlerts().node, world.context({ url: HOOK }));
    await assert.rejects(delivered, { code: "generic", message: `The server answered ${status}: no` });
  }
  const answers = async (status: number, headers: Record<string, string> = {}) => {
    const world = createFakeWorld({ urls: { [HOOK]: () => ({ status, headers, text: "" }) } });
    return await webhook.spec.deliver(exampleAlerts().node, world.context({ url: HOOK }));
  };
  assert.deepEqual(await answers(410), { gone: true, reason: "The server answered 410" });
  const busy = { retryAfterMs: 30_000, reason: "The server answered 429" };
  assert.deepEqual(await answers(429, { "retry-after": "30" }), busy);
  assert.deepEqual(await answers(503, { "retry-after": "Wed, 21 Oct 2015 07:28:00 GMT" }), {
    retryAfterMs: 0,
    reason: "The server answered 503",
  });
  await assert.rejects(answers(503, { "retry-after": "soon" }), { code: "generic" });
  const nowhere = async () => await webhook.spec.deliver(exampleAlerts().node, createFakeWorld().context({}));
  await assert.rejects(nowhere, { code: "not-configured" });
});

const REGISTER = "https://third.example.net:7800/registers/shop";

/** A register server with strong entity tags (RFC 9110). */
function fakeRegister() {
  let held: string | undefined;
  let count = 0;
  return createFakeWorld({
    urls: {
      [REGISTER]({ method = "GET", headers = {}, body = "" }) {
        if (headers["authorization"] !== "Bearer t0ken") return { status: 401 };
        const etag = `"${count}"`;
        if (method === "GET") return held === undefined ? { status: 404 } : { text: held, headers: { etag } };
        const fits = headers["if-match"] === undefined ? held === undefined : headers["if-match"] === etag;
        if (!fits) return { status: 412 };
        count += 1;
        held = body;
        return { status: 204 };
      },
    },
  });
}

testArbiter(httpRegister, { parameters: { url: REGISTER, token: "t0ken" }, world: fakeRegister });

test("http-register rejects ambiguous responses", async () => {
  const params = { url: REGISTER };
  const context = (answer: object) => createFakeWorld({ urls: { [REGISTER]: () => answer } }).context(params);
  for (const status of [201, 204, 301, 403, 410, 500]) {
    await assert.rejects(async () => await httpRegister.spec.read(context({ status })), /answered/);
  }
  for (const headers of [{}, { etag: 'W/"1"' }, { etag: "1" }]) {
    await assert.rejects(async () => await httpRegister.spec.read(context({ text: "x", headers })), /ETag/);
  }
  for (const status of [202, 301, 401, 404, 409, 428, 500]) {
    await assert.rejects(async () => await httpRegister.spec.replace({ text: "x" }, context({ status })), /answered/);
  }
});

test("process-power powers on with the configured program", async () => {
  const world = createFakeWorld({ commands: { "/usr/bin/start-node": () => ({}) } });
  const params = { marker: "M", value: "{node}", onProgram: "/usr/bin/start-node", onArguments: ["--node", "{node}"] };
  await processPower.spec.setPower("n1", "on", world.context(params));
  assert.deepEqual(world.commands, ["/usr/bin/start-node --node n1"]);
});

test("process-power reports no power state for the nodes of another machine", async () => {
  const world = createFakeWorld();
  const context = () => world.context({ marker: "M", value: "{node}", bootId: "another-boot", onArguments: [] });
  assert.equal(await processPower.spec.power("n1", context()), "unknown");
  await assert.rejects(
    async () => await processPower.spec.setPower("n1", "off", context()),
    /cannot be seen from here/,
  );
});

test("every plugin of the release is run through its kit", () => {
  const tests = readdirSync(import.meta.dirname).filter((file) => file.endsWith(".test.ts"));
  const texts = tests.map((file) => readFileSync(new URL(file, import.meta.url), "utf8"));
  const kitRun = (path: string) => new RegExp(`import (\\w+) from "../../plugins/${path}";[\\s\\S]*test\\w+\\(\\1\\b`);
  const folder = fileURLToPath(new URL("../../plugins", import.meta.url));
  const missing = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => /^\w+\/([\w-]+\.ts|[\w-]+\/mod\.ts)$/.test(path))
    .filter((path) => !texts.some((text) => kitRun(path).test(text)));
  assert.deepEqual(
    missing,
    [],
    "run these through testResourceAgent, testFenceDevice, testAlertSink, testArbiter or testTransport",
  );
});
