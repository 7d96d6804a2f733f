// Power checks of the other nodes: through every eligible device, in sequence, without switching anything.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { PowerCheck } from "../../../../runtime/node/fencing/power-check.ts";
import { SbdSlots } from "../../../../runtime/node/fencing/sbd-slots.ts";
import { collectPowers, powersMessage } from "../../../../runtime/node/rpc/power-status.ts";
import { runClock } from "../../../../runtime/os/clock.ts";
import { callHere } from "../../../../runtime/os/files/calls.ts";
import { NO_TIME, type PowerReading } from "../../../../runtime/protocol/peer/power-status.ts";
import type { DeviceCall } from "../../../../runtime/services/calls.ts";
import { rpcNetwork } from "../rpc/network.ts";
import { image } from "./sbd-image.ts";

const device = (id: string, map: string): string =>
  `<primitive id="${id}" class="stonith" type="systole:dummy"><instance_attributes id="${id}-i"><nvpair id="${id}-m" name="pcmk_host_map" value="${map}"/></instance_attributes></primitive>`;

const slots = new SbdSlots(callHere);
const CIB = parseXml(
  `<cib><configuration><nodes/><resources>${device("all", "n1:1;n2:2;n3:3")}${device("banned", "n1:1;n3:3")}${device("two", "n2:7")}</resources>
<constraints><rsc_location id="b" rsc="banned" node="n2" score="-INFINITY"/></constraints></configuration></cib>`,
);

test("each other node is checked through its eligible devices, one call at a time, starting after this node", async () => {
  const calls: DeviceCall[] = [];
  let underWay = 0;
  const check = new PowerCheck({
    slots,
    self: "n2",
    nodes: () => ["n1", "n2", "n3"],
    cib: () => CIB,
    async call(call) {
      underWay += 1;
      assert.equal(underWay, 1);
      calls.push(call);
      await Promise.resolve();
      underWay -= 1;
      if (call.verb === "identity") return { outcome: "identity", hostName: "three" };
      return call.target === "3" ? { outcome: "power", power: "off" } : { outcome: "timeout", reason: "too\nlate" };
    },
  });
  const [first, second] = await Promise.all([check.read(), check.read()]);
  assert.equal(first, second, "who asks meanwhile gets the same");
  const about = { device: "all", type: "systole:dummy" };
  assert.deepEqual(
    first.map(({ tookMs, ...said }) => said),
    [
      { ...about, node: "n3", power: "off", machine: { hostName: "three" } },
      { ...about, node: "n1", problem: "too late" },
    ],
  );
  assert.deepEqual(
    calls.map(({ id, verb, target }) => [id, verb, target]),
    [
      [-1, "power", "3"],
      [-2, "identity", "3"],
      [-3, "power", "1"],
    ],
  );
  assert.notEqual(await check.read(), first, "a later look is a new one");
});

test("a reading holds until its device is changed, or its node has restarted", async () => {
  const state = { cib: CIB, incarnation: 1 };
  const check = new PowerCheck({
    slots,
    self: "n2",
    nodes: () => ["n1", "n2", "n3"],
    cib: () => state.cib,
    incarnationOf: (node) => (node === "n3" ? state.incarnation : 1),
    call: async () => ({ outcome: "power", power: "on" }),
  });
  // Whether the readings are complete, followed by the nodes that have a valid reading.
  const known = () => [check.latest.isComplete, ...check.latest.readings.map(({ node }) => node)];
  assert.deepEqual(known(), [false]);
  await check.read();
  assert.deepEqual(known(), [true, "n3", "n1"]);

  state.incarnation = 2;
  assert.deepEqual(known(), [false, "n1"]);
  state.cib = parseXml(`<cib><configuration><resources>${device("all", "n1:9")}</resources></configuration></cib>`);
  assert.deepEqual(known(), [false]);
});

test("the queried node queries the others, and an unresponsive one has no reading", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { node, sent } = rpcNetwork(3, { dead: [1, 3] });
  const reading = (node: string): PowerReading => ({
    node,
    device: "all",
    type: "systole:dummy",
    power: "on",
    tookMs: 1,
  });
  let readings: readonly PowerReading[] = [reading("n1")];
  const rpc = node(2);
  rpc.serve("powers", async () => powersMessage({ hostName: "two" }, readings));
  const lastRequest = () => sent.findLast(({ to }) => to === 1)?.message["request"];
  const views = collectPowers(rpc);
  const request = lastRequest();
  const known = [{ node: "n3", device: "all", machine: { uuid: "three" } }];
  await rpc.receive(1, { type: "machines-given", request, self: { hostName: "one" }, known });
  await rpc.receive(1, { type: "powers-given", request, readings: [reading("n3")] });
  t.mock.timers.tick(60_000);
  assert.deepEqual(await views, [
    { from: 1, readings: [{ ...reading("n3"), machine: { uuid: "three" } }], self: { hostName: "one" } },
    { from: 2, readings: [reading("n1")], self: { hostName: "two" } },
    { from: 3, readings: undefined, self: {} },
  ]);
  const later = collectPowers(rpc);
  await rpc.receive(1, { type: "powers-given", request: lastRequest(), readings: [] });
  t.mock.timers.tick(60_000);
  assert.deepEqual(
    (await later)[0],
    { from: 1, readings: [], self: {} },
    "a node of an earlier build tells no machines",
  );
  readings = [{ ...reading("n1"), machine: { uuid: "one" } }];
  await rpc.receive(3, { type: "powers-wanted", request: 9 });
  assert.deepEqual(
    sent.slice(-2).map(({ to, message }) => [to, message]),
    [
      [
        3,
        {
          type: "machines-given",
          request: 9,
          self: { hostName: "two" },
          known: [{ node: "n1", device: "all", machine: { uuid: "one" } }],
        },
      ],
      [3, { type: "powers-given", request: 9, readings: [reading("n1")] }],
    ],
  );
});

test("a reading that a busy BMC has skipped is no failure of the device, whatever its reason says", async () => {
  const call = async () => ({ outcome: "error", reason: "Later.", isBusy: true }) as const;
  const readings = await new PowerCheck({ slots, self: "n2", nodes: () => ["n1", "n2"], cib: () => CIB, call }).read();
  assert.deepEqual(
    readings.map(({ problem }) => problem),
    [NO_TIME],
  );
});

test("a slow login is no failure if a fence would have time for it, and a dead device is one", async (t) => {
  let [nowMs, loginMs] = [0, 25_000];
  t.mock.method(runClock, "nowMs", () => nowMs);
  const check = new PowerCheck({
    slots,
    self: "n2",
    nodes: () => ["n1", "n2", "n3"],
    cib: () => CIB,
    async call({ verb, timeoutMs }) {
      if (verb === "identity") return { outcome: "identity" };
      nowMs += Math.min(loginMs, timeoutMs);
      return loginMs > timeoutMs ? { outcome: "timeout", reason: "late" } : { outcome: "power", power: "on" };
    },
  });
  const results = (readings: readonly PowerReading[]) => readings.map(({ power, problem }) => power ?? problem);

  assert.deepEqual(results(await check.readPatiently()), ["on", "on"]);
  assert.deepEqual(results(await check.read()), ["on", NO_TIME]);
  assert.deepEqual(results(check.latest.readings), ["on", "on"]);

  loginMs = Number.POSITIVE_INFINITY;
  assert.deepEqual(results(await check.readPatiently()), ["late", "late"]);
  const beforeMs = nowMs;
  assert.deepEqual([...results(await check.read()), nowMs - beforeMs], ["late", "late", 20_000]);
});

test("a watchdog with a shared disk works only while the node's slot can be read", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-slots-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const disk = join(directory, "disk");
  // `promise` is the node's attribute systole-watchdog: its timeout in ms, optionally followed by its shared disk.
  const cibWith = (promise: string) =>
    parseXml(`<cib><configuration><nodes><node id="1" uname="n1"><instance_attributes id="systole-watchdog-1">
<nvpair id="promise" name="systole-watchdog" value="${promise}"/></instance_attributes></node></nodes>
<resources><primitive id="dog" class="stonith" type="systole:watchdog"/></resources></configuration></cib>`);

  let cib = cibWith("15000");
  const check = new PowerCheck({
    slots,
    self: "n2",
    nodes: () => ["n1", "n2"],
    cib: () => cib,
    call: () => assert.fail(),
  });
  const read = async () => (await check.read()).map(({ power }) => power ?? "fails").join();
  assert.equal(await read(), "on", "without a disk");

  cib = cibWith(`15000 ${disk}`);
  assert.equal(check.latest.isComplete, false, "the reading was about another promise");
  assert.equal(await read(), "fails", "the disk is missing");

  writeFileSync(disk, image(["n2"]));
  assert.equal(await read(), "fails", "the node has no slot");

  writeFileSync(disk, image(["n2", "n1"]));
  assert.equal(await read(), "on");
});
