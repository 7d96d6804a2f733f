// The availability of groups: with a disabled member, and in clones.
//
// A node's `Witness` turns what it observes into marks, the entries of the availability record. `Replayer` derives
// outages and incidents from the marks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { groupAvailabilityOf } from "../../../../../runtime/advice/history/availability/groups.ts";
import { MarkSet } from "../../../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../../../runtime/advice/history/availability/replayer.ts";
import { Witness } from "../../../../../runtime/advice/history/witness/witness.ts";
import { parseXml } from "../../../../../runtime/formats/xml.ts";
import { configuredIn } from "../../../../../runtime/model/records/availability/wanted.ts";

const NOT_RUNNING = 7;
const PERIOD = { sinceEpochMs: 0, untilEpochMs: 1_000_000 };

const meta = (id: string, name: string, value: string) =>
  `<meta_attributes id="${id}-meta"><nvpair id="${id}-${name}" name="${name}" value="${value}"/></meta_attributes>`;

/** The group `shop`, with `ip`, `app` and `mail`. */
function shop(disabled?: string): string {
  const role = (id: string) => (id === disabled ? meta(id, "target-role", "Stopped") : "");
  const member = (id: string) =>
    `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${role(id)}</primitive>`;
  return `<group id="shop">${role("shop")}${["ip", "app", "mail"].map(member).join("")}</group>`;
}

const clone = (isUnique: boolean) =>
  `<clone id="shops">${meta("shops", "globally-unique", `${isUnique}`)}${shop()}</clone>`;

const cibOf = (resources: string) =>
  parseXml(`<cib><configuration><resources>${resources}</resources></configuration><status/></cib>`);

/** The witnesses of n1 and n2, with one record. Times are in seconds. */
function witnessed(resources: string) {
  let cib = cibOf(resources);
  let callId = 0;
  const marks = new MarkSet();
  const replayer = new Replayer(marks);
  const config = { detectionTimeoutMs: 1_000, startedEpochMs: 0, lastRunEpochMs: 0, record: replayer };
  const witnessOf = (self: number) => new Witness({ self, name: `n${self}`, nameOf: (id) => `n${id}`, ...config }, cib);
  const witnesses = { n1: witnessOf(1), n2: witnessOf(2) };

  // Records the same result for each of the resources in `ids`, which are separated by spaces.
  const perform = (node: keyof typeof witnesses, action: string, ids: string, seconds: number, rc = 0) => {
    for (const id of ids.split(" ")) {
      const operation = {
        action,
        resource: { id, class: "ocf" },
        meta: {},
        intervalMs: action === "monitor" ? 10_000 : 0,
      };
      const outcome = { rc, status: "done", reason: "", startedEpochMs: seconds * 1_000, execTimeMs: 0 };
      marks.add(witnesses[node].result({ operation, callId: ++callId, ...outcome }));
    }
  };
  return {
    perform,
    /** The resource passes a monitor, and fails the next at once. */
    crash(node: keyof typeof witnesses, id: string, seconds: number) {
      marks.add(witnesses[node].monitored(id, "started", seconds * 1_000, seconds * 1_000));
      perform(node, "monitor", id, seconds, NOT_RUNNING);
    },
    configure(changed: string, seconds: number) {
      cib = cibOf(changed);
      for (const witness of Object.values(witnesses))
        marks.add(witness.changed({ cib, standing: undefined, fencingHistory: [] }, seconds * 1_000));
    },
    /** Each group as [id, state, planned downtime, unplanned downtime], in seconds. */
    groups: () =>
      groupAvailabilityOf(replayer.record, configuredIn(cib), PERIOD).map(({ id, state, planned, unplanned }) => [
        id,
        state,
        planned.maxMs / 1_000,
        unplanned.maxMs / 1_000,
      ]),
  };
}

// Each row: what is disabled, the members that therefore stop, the state of the group, and its planned downtime.
for (const [disabled, stopped, state, downtime] of [
  ["mail", "mail", "up", 0],
  ["app", "mail app", "up", 0],
  ["ip", "mail app ip", "planned", 100],
  ["shop", "mail app ip", "planned", 100],
] as const) {
  test(`while ${disabled} is disabled, the state of the group is ${state}`, () => {
    const { perform, configure, groups } = witnessed(shop());
    perform("n1", "start", "ip app mail", 0);
    configure(shop(disabled), 100);
    perform("n1", "stop", stopped, 100);
    assert.equal(groups()[0]?.[1], state);

    configure(shop(), 200);
    perform("n1", "start", stopped, 200);
    assert.deepEqual(groups(), [["shop", "up", downtime, 0]]);
  });
}

test("a group with a disabled member is down when another member fails", () => {
  const { perform, crash, configure, groups } = witnessed(shop());
  perform("n1", "start", "ip app mail", 0);
  configure(shop("mail"), 100);
  perform("n1", "stop", "mail", 100);
  crash("n1", "app", 300);
  perform("n1", "start", "app", 330);

  assert.deepEqual(groups(), [["shop", "up", 0, 30]]);
});

test("a cloned group is down only while no node runs one of its members", () => {
  const { perform, crash, groups } = witnessed(clone(false));
  perform("n1", "start", "ip app mail", 0);
  perform("n2", "start", "ip app mail", 0);
  crash("n1", "mail", 100);
  assert.deepEqual(groups(), [["shop", "up", 0, 0]]);

  crash("n2", "mail", 300);
  perform("n1", "start", "mail", 340);
  assert.deepEqual(groups(), [["shop", "up", 0, 40]]);
});

test("each instance of a globally unique clone is a group", () => {
  const { perform, crash, groups } = witnessed(clone(true));
  perform("n1", "start", "ip:0 app:0 mail:0", 0);
  perform("n2", "start", "ip:1 app:1 mail:1", 0);
  crash("n2", "mail:1", 900);

  assert.deepEqual(groups(), [
    ["shop:0", "up", 0, 0],
    ["shop:1", "unplanned", 0, 100],
  ]);
});
