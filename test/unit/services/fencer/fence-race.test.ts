// Tests the default delays of the fence race between two nodes, and the swap of their turns when services move.
//
// The detection timeout is 1 s and a turn lasts 5 s, so the first node waits 1 s and the second 6 s. `ON_LOWER` and
// `ON_HIGHER` are CIBs in which the only service runs on n1 and on n2.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { initialQuorumState } from "../../../../runtime/kernel/cib/formation.ts";
import type { QuorumState } from "../../../../runtime/kernel/messages.ts";
import { voteDelayMs } from "../../../../runtime/services/even-split.ts";
import { deviceTimeoutMs, readDevices } from "../../../../runtime/services/fencer/devices.ts";
import { FenceRace, settledDelays } from "../../../../runtime/services/fencer/fence-race.ts";
import { deviceWith, installed } from "../../model/plugins/third-party.ts";

const DETECTION_MS = 1_000;
const TURN_MS = 5_000;
const QUORUM = {
  nodes: [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1 })),
  mode: "fence" as const,
  fencing: true,
  acceptLoss: false,
};

/** A CIB whose status has these last operations, one for each resource: first those on n1, then those on n2. */
function cibWith(...nodes: readonly (readonly string[])[]): Element {
  const history = (operation: string, at: number) =>
    `<lrm_resource id="r${at}" class="ocf"><lrm_rsc_op id="last" operation="${operation}" call-id="1" rc-code="0" op-status="0"/></lrm_resource>`;
  const states = nodes.map(
    (operations, at) =>
      `<node_state id="${at + 1}"><lrm><lrm_resources>${operations.map(history).join("")}</lrm_resources></lrm></node_state>`,
  );
  return parseXml(`<cib><status>${states.join("")}</status></cib>`);
}

const ON_LOWER = cibWith(["start"], ["stop"]);
const ON_HIGHER = cibWith(["stop"], ["start"]);

function quorumState(ids: readonly number[], { incarnation = 1 } = {}): QuorumState {
  const chain = { incarnation, primaryNumber: 1, seniority: 1 };
  const members = ids.map((id) => ({ id, featureLevel: 7, ...chain }));
  const view = { id: { number: 1, proposer: 1 }, members, departures: [] };
  return { ...initialQuorumState(view, 1), established: true, primary: ids.length === 2 };
}

function raceOn(self: number): FenceRace {
  return new FenceRace({ self, quorum: () => QUORUM, detectionTimeoutMs: DETECTION_MS });
}

test("the node with more services goes first, a promoted instance counts more, and the lower id wins a tie", () => {
  const delays = (cib: Element) =>
    Object.values(
      settledDelays({ cib, nodes: QUORUM.nodes, detectionTimeoutMs: DETECTION_MS }, quorumState([1, 2]).view),
    );

  assert.deepEqual(delays(ON_LOWER), [1_000, 6_000]);
  assert.deepEqual(delays(ON_HIGHER), [6_000, 1_000]);
  assert.deepEqual(delays(cibWith(["start"], ["start"])), [1_000, 6_000]);
  assert.deepEqual(delays(cibWith(["start"], ["promote"])), [6_000, 1_000]);
});

test("two nodes that learn of a move less than a turn apart never have the same turn, whenever they are partitioned", () => {
  const delayOf = (self: number, [from, to]: readonly [Element, Element], movedMs: number, splitMs: number) => {
    const race = raceOn(self);
    race.observe(from, quorumState([1, 2]), -60_000);
    if (movedMs <= splitMs) race.observe(to, quorumState([1, 2]), movedMs);
    race.observe(to, quorumState([self]), splitMs);
    const delays = race.delays(to, splitMs + 60_000) ?? assert.fail();
    return self === 1 ? delays.lowerMs : delays.higherMs;
  };

  // The head start is that of n2 over n1. The swap is complete after 16 s.
  for (const { move, finalHeadStartMs } of [
    { move: [ON_LOWER, ON_HIGHER], finalHeadStartMs: TURN_MS },
    { move: [ON_HIGHER, ON_LOWER], finalHeadStartMs: -TURN_MS },
  ] as const) {
    for (const lagMs of [-4_900, -100, 0, 100, 4_900]) {
      for (let splitMs = -5_000; splitMs <= 16_000; splitMs += 50) {
        const headStartMs = delayOf(1, move, 0, splitMs) - delayOf(2, move, lagMs, splitMs);
        assert.ok(Math.abs(headStartMs) >= TURN_MS, `lag ${lagMs}, split at ${splitMs}`);
        if (splitMs === 16_000) assert.equal(headStartMs, finalHeadStartMs);
      }
    }
  }
});

/** Adds devices, which are tried in this order. */
function withDevices(cib: Element, ...types: readonly string[]): Element {
  const devices = types.map((type, at) => `<primitive id="d${at}" class="stonith" type="systole:${type}"/>`);
  const configuration = parseXml(
    `<configuration><crm_config/><resources>${devices.join("")}</resources></configuration>`,
  );
  return { ...cib, children: [configuration, ...cib.children] };
}

/** The delay of a node that is partitioned `elapsedMs` after it has seen this CIB. */
function delayAfter(self: number, cib: Element, elapsedMs: number): number {
  const race = raceOn(self);
  race.observe(cib, quorumState([1, 2]), 0);
  race.observe(cib, quorumState([self]), elapsedMs);

  const { lowerMs, higherMs } = race.delays(cib, elapsedMs) ?? assert.fail();
  return self === 1 ? lowerMs : higherMs;
}

test("the second node waits for the switch of the first level, and the timeout covers that", () => {
  const delays = (cib: Element) => [1, 2].map((self) => delayAfter(self, cib, 0));
  const added = installed(withDevices(ON_LOWER, "acme"), deviceWith({ switchTime: "90s" }));

  assert.deepEqual(delays(withDevices(ON_LOWER, "proxmox", "ipmi")), [1_000, 32_000]);
  assert.deepEqual(delays(withDevices(ON_LOWER, "ipmi", "proxmox")), [1_000, 6_000]);
  assert.deepEqual(delays(added), [1_000, 92_000]);
  assert.equal(deviceTimeoutMs(readDevices(added)[0] ?? assert.fail(), "off", 60_000), 180_000);
});

test("a swap survives a new view of the same incarnations, and begins again when the peer has restarted", () => {
  const race = raceOn(2);
  race.observe(ON_HIGHER, quorumState([1, 2]), 0);
  race.observe(ON_HIGHER, quorumState([2]), 60_000);

  race.observe(ON_HIGHER, quorumState([1, 2]), 61_000);
  assert.equal(race.delays(ON_HIGHER, 61_000)?.higherMs, 1_000);
  race.observe(ON_HIGHER, quorumState([1, 2], { incarnation: 2 }), 62_000);
  assert.equal(race.delays(ON_HIGHER, 62_000)?.higherMs, 6_000);
});

test("a half asks the arbiter late if the silent other half runs more services, or if it has just started itself", () => {
  const delayOfLower = (cib: Element, cause: "silent" | "left" | "restarted") =>
    voteDelayMs(cib, { ...quorumState([1]).view, departures: [{ id: 2, incarnation: 1, cause }] }, DETECTION_MS);

  assert.equal(delayOfLower(ON_HIGHER, "silent"), DETECTION_MS);
  assert.equal(delayOfLower(ON_HIGHER, "left"), 0);
  assert.equal(delayOfLower(ON_HIGHER, "restarted"), 0);
  assert.equal(delayOfLower(ON_LOWER, "silent"), 0);

  const { view } = quorumState([1]);
  const started = { ...view, members: view.members.map((member) => ({ ...member, seniority: 0 })) };
  assert.equal(voteDelayMs(cibWith(), started, DETECTION_MS), DETECTION_MS);
});
