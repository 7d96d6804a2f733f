// Tests storage fence devices: which node calls them, and each way in which a node could wrongly count as off.
//
// A test answers each device call itself. The input "watched" is the network thread's verdict on the target's
// heartbeats.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { DeviceOutcome } from "../../../../runtime/services/calls.ts";
import { SURVIVOR_MS } from "../../../../runtime/services/fencer/fenced-nodes.ts";
import { Fencer, type FencerEffect, type FencerInput } from "../../../../runtime/services/fencer/fencer.ts";

type Effect<Type extends FencerEffect["type"]> = Extract<FencerEffect, { type: Type }>;

function storageDevice(id: string, map = ""): string {
  const hosts = map === "" ? "" : `<nvpair id="${id}-h" name="pcmk_host_map" value="${map}"/>`;
  return `<primitive id="${id}" class="stonith" type="fence_scsi"><meta_attributes id="${id}-m"><nvpair id="${id}-p" name="provides" value="unfencing"/></meta_attributes><instance_attributes id="${id}-i">${hosts}</instance_attributes></primitive>`;
}

const POWER = `<primitive id="power" class="stonith" type="fence_apc"/>`;

/** A fencer on n1; n1 to n3 are members in their first incarnation. */
class Harness {
  nowMs = 1_000;
  readonly effects: FencerEffect[] = [];
  readonly fencer: Fencer;

  constructor(resources: string, more = "") {
    let id = 0;
    const nodes = [1, 2, 3].map((number) => ({ id: number, name: `n${number}` }));
    this.fencer = new Fencer({ self: 1, nodes, random: () => 0.5, nextCallId: () => ++id });
    const xml = `<cib><configuration><resources>${resources}</resources>${more}</configuration></cib>`;
    this.give({ type: "cib", cib: parseXml(xml) });
    this.give({ type: "members", members: nodes.map((node) => ({ id: node.id, incarnation: 1 })) });
  }

  give(input: FencerInput): void {
    this.effects.push(...this.fencer.step(input, this.nowMs));
  }

  fence(target: string, action: "off" | "on" | "reboot" = "off"): void {
    this.give({ type: "fence", target, action, timeoutMs: 60_000, delayMs: 0, why: "a stop failed" });
  }

  answer(...outcomes: readonly DeviceOutcome[]): void {
    for (const outcome of outcomes) {
      const last = this.all("plugin-call").at(-1);
      assert.ok(last);
      this.give({ type: "plugin-outcome", kind: "fence-device", by: last.node, id: last.call.id, outcome });
    }
  }

  all<Type extends FencerEffect["type"]>(type: Type): Effect<Type>[] {
    return this.effects.filter((effect): effect is Effect<Type> => effect.type === type);
  }

  /** "CALLER DEVICE VERB WANT TARGET" of each call. A reading has the verb `power`, and no WANT. */
  get log(): string[] {
    return this.all("plugin-call").map(
      ({ node, call }) => `n${node} ${call.device.id} ${call.verb} ${call.want ?? ""} ${call.target}`,
    );
  }
}

const DONE = { outcome: "done" } as const;
const OFF = { outcome: "power", power: "off" } as const;
const ON = { outcome: "power", power: "on" } as const;

test("a node unfences itself through all storage devices, and through no power switch", () => {
  const harness = new Harness(storageDevice("disk1") + POWER + storageDevice("disk2"));
  harness.fence("n3", "on");
  harness.answer(DONE, ON);
  assert.equal(harness.all("fence-outcome").length, 0, "one of two is not enough");
  harness.answer(DONE, ON);
  assert.deepEqual(harness.log, [
    "n3 disk1 setPower on n3",
    "n3 disk1 power  n3",
    "n3 disk2 setPower on n3",
    "n3 disk2 power  n3",
  ]);
  assert.equal(harness.all("fence-outcome")[0]?.ok, true);
  assert.equal(harness.all("plugin-call")[0]?.call.device.parameters["provides"], "unfencing");
});

test("nodes unfence themselves concurrently, although one agent fences one node at a time", () => {
  const harness = new Harness(storageDevice("disk"));
  for (const target of ["n1", "n2", "n3"]) harness.fence(target, "on");
  assert.deepEqual(harness.log, ["n1 disk setPower on n1", "n2 disk setPower on n2", "n3 disk setPower on n3"]);
});

test("a node that is away is switched on with its power", () => {
  const harness = new Harness(storageDevice("disk") + POWER);
  harness.give({ type: "members", members: [{ id: 1, incarnation: 1 }] });
  harness.fence("n3", "on");
  assert.deepEqual(harness.log, ["n1 power setPower on n3"]);
});

test("not off: the agent reports success, but the node still has access", () => {
  const harness = new Harness(storageDevice("disk"));
  harness.fence("n3");
  harness.answer(DONE, ON);
  assert.deepEqual(harness.all("fence-outcome"), []);
});

test("not off: a node that is cut off but reachable is told to exit, and counts as off once it is silent", () => {
  const harness = new Harness(storageDevice("disk"));
  harness.fence("n3", "reboot");
  harness.answer(DONE, OFF);
  for (let count = 0; count < 3; count += 1) {
    harness.give({ type: "watched", node: 3, incarnation: 1, heard: true });
    harness.nowMs += 1_600;
  }
  assert.deepEqual(harness.all("fence-outcome"), []);
  assert.deepEqual(
    harness.all("still-alive").map(({ node, isStaying }) => [node, isStaying]),
    [[3, false]],
  );
  assert.equal(harness.all("watch").length, 4, "it is listened to all the time");
  harness.give({ type: "watched", node: 3, incarnation: 1, heard: false });
  assert.equal(harness.all("fence-outcome")[0]?.ok, true);
  assert.deepEqual(harness.log, ["n1 disk setPower off n3", "n1 disk power  n3"], "nobody lets it in again");
});

test("not off: the node does not exit; the next device is used, and the first is not blamed for lying", () => {
  const harness = new Harness(storageDevice("disk") + storageDevice("other"));
  harness.fence("n3");
  harness.answer(DONE, OFF);
  harness.give({ type: "watched", node: 3, incarnation: 1, heard: true });
  harness.nowMs += SURVIVOR_MS;
  harness.give({ type: "watched", node: 3, incarnation: 1, heard: true });
  assert.equal(harness.log.at(-1), "n1 other setPower off n3");
  assert.deepEqual(harness.all("fence-outcome"), []);
  assert.deepEqual(harness.fencer.trust.distrusted, []);
});

test("not off: the coordinator itself is cut off; it exits, and the next one fences it", () => {
  const harness = new Harness(storageDevice("disk"));
  harness.fence("n1");
  harness.answer(DONE, OFF);
  assert.deepEqual(harness.log, ["n2 disk setPower off n1", "n2 disk power  n1"]);
  assert.equal(harness.all("still-alive")[0]?.node, 1);
  assert.deepEqual([...harness.all("fence-outcome"), ...harness.all("watch")], []);
});

test("not off: the power switch of the same level has not switched", () => {
  const level = `<fencing-topology><fencing-level id="l" target="n3" index="1" devices="disk,power"/></fencing-topology>`;
  const harness = new Harness(storageDevice("disk") + POWER, level);
  harness.fence("n3", "reboot");
  harness.answer(DONE, OFF, DONE, ON);
  assert.deepEqual([...harness.all("fence-outcome"), ...harness.all("watch")], []);
  harness.nowMs += 1_000;
  harness.give({ type: "tick" });
  harness.answer(OFF);
  harness.give({ type: "watched", node: 3, incarnation: 1, heard: false });
  assert.equal(harness.all("fence-outcome")[0]?.ok, true);
  assert.equal(harness.log.at(-1), "n1 power setPower on n3", "only its power is switched on again");
});

test("a node that the device does not cover delegates the call, since it could not detect storage that lost its keys", () => {
  const harness = new Harness(storageDevice("disk", "n2:2;n3:3"));
  harness.fence("n3");
  assert.deepEqual(harness.log, ["n2 disk setPower off 3"]);
});

test("no node is unfenced outside a primary view, and pending unfencing ends with that view", () => {
  const harness = new Harness(storageDevice("disk"));
  harness.fence("n1", "on");
  harness.give({ type: "established", coordinator: 1, primary: false });
  harness.fence("n1", "on");
  const happened = harness.effects.flatMap((effect) => {
    if (effect.type === "fence-outcome") return [effect.record.state];
    return effect.type === "plugin-call" || effect.type === "plugin-abort" ? [effect.type] : [];
  });
  assert.deepEqual(happened, ["plugin-call", "plugin-abort", "failed", "failed"]);
  assert.equal(harness.fencer.deadlineMs(), undefined);
});
