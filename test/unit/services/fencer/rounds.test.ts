// Tests which node calls a device after a failure.
//
// In the `Rig` (rig.ts), n1 coordinates, n2 is a member and n3 is lost. `instead` makes a device fail for chosen
// callers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { DeviceOutcome } from "../../../../runtime/services/calls.ts";
import { banned, device, level, OUTLET, Rig, TIMEOUT_MS } from "./rig.ts";

const NO_ROUTE: DeviceOutcome = { outcome: "error", reason: "no route" };
const ONCE = { pcmk_off_retries: "1", pcmk_reboot_retries: "1" };
const LATER_MS = 10 * TIMEOUT_MS;

/** "CALLER DEVICE WANT" of all commands, once the fence has ended. */
function commands(rig: Rig): string[] {
  rig.runTo(rig.nowMs + LATER_MS);
  const calls = rig.effects("plugin-call").filter(({ call }) => call.verb === "setPower");
  return calls.map(({ node, call }) => `n${node} ${call.device.id} ${call.want}`);
}

function failingFromN1(failure: DeviceOutcome | "hang" = NO_ROUTE): Rig {
  const rig = new Rig(device("pdu", ONCE));
  rig.instead = (_call, by) => (by === 1 ? failure : undefined);
  return rig;
}

for (const target of ["n3", "remote1"]) {
  test(`the node that reaches the device fences ${target}, reads it again and switches it on`, () => {
    const rig = failingFromN1();
    rig.timings.set("pdu", OUTLET);
    rig.fence("reboot", { target });

    assert.deepEqual(commands(rig), ["n1 pdu off", "n2 pdu off", "n2 pdu on"]);
    assert.deepEqual([rig.outcomes, rig.fencer.history[0]?.by], [["2000 done"], "n2"]);
  });
}

test("each node tries all levels before the next one does, except the target, and the failure names them", () => {
  const rig = new Rig(device("a", ONCE) + device("b", ONCE));
  rig.members([1, 2, 3]);
  rig.instead = () => NO_ROUTE;
  rig.fence("off");

  assert.deepEqual(commands(rig), ["n1 a off", "n1 b off", "n2 a off", "n2 b off"]);
  assert.deepEqual(rig.outcomes, ["0 failed"]);
  assert.match(rig.fencer.history[0]?.text ?? "", /^a: .*n1, n2.*b: .*n1, n2/);
});

test("a banned node gets no turn", () => {
  const rig = new Rig(device("pdu", ONCE), banned("pdu"));
  rig.instead = () => NO_ROUTE;
  rig.fence("off");

  assert.deepEqual(commands(rig), ["n2 pdu off"]);
});

test("a level succeeds although no node reaches both of its devices", () => {
  const rig = new Rig(device("a", ONCE) + device("b", ONCE), level("a,b"));
  rig.instead = (call, by) => (by === (call.device.id === "a" ? 1 : 2) ? undefined : NO_ROUTE);
  rig.fence("off");

  assert.deepEqual(commands(rig), ["n1 a off", "n1 b off", "n1 a off", "n2 b off"]);
  assert.deepEqual(rig.outcomes, ["0 done"]);
});

test("a timeout is reported at once, and the following fences take turns", () => {
  const rig = new Rig(device("pdu"));
  rig.instead = () => "hang";
  for (let count = 1; count <= 4; count++) {
    rig.fence("off");
    rig.runTo(count * TIMEOUT_MS);
    assert.equal(rig.outcomes.length, count);
  }

  assert.deepEqual(commands(rig), ["n1 pdu off", "n2 pdu off", "n1 pdu off", "n2 pdu off"]);
});

test("an operator's fence goes on after a timeout", () => {
  const rig = failingFromN1("hang");
  rig.fence("off", { byHand: true });

  assert.deepEqual(commands(rig), ["n1 pdu off", "n2 pdu off"]);
  assert.deepEqual(rig.outcomes, [`${TIMEOUT_MS} done`]);
});

const INTERRUPTIONS: Readonly<Record<string, (rig: Rig) => void>> = {
  "the target has rejoined": (rig) => rig.members([1, 2, 3]),
  "quorum is lost": (rig) => rig.give({ type: "established", coordinator: 1, primary: false }),
  "the coordinator has changed": (rig) => rig.give({ type: "established", coordinator: 2, primary: true }),
  "the device is deleted": (rig) => rig.give({ type: "cib", cib: parseXml("<cib><configuration/></cib>") }),
};

for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
  test(`no other node tries once ${name}`, () => {
    const rig = failingFromN1();
    rig.fence("off");
    interrupt(rig);

    assert.deepEqual([commands(rig), rig.outcomes], [["n1 pdu off"], ["0 failed"]]);
  });
}

test("the late answer of a node that has left confirms nothing", () => {
  const rig = failingFromN1();
  rig.callMs = () => 100;
  rig.fence("off");
  rig.runTo(350);
  rig.members([1]);

  assert.deepEqual([commands(rig), rig.outcomes], [["n1 pdu off", "n2 pdu off"], ["350 failed"]]);
});

test("a node on which the device has a fail count tries last", () => {
  const count = `<instance_attributes id="s"><nvpair id="f" name="fail-count-pdu#start_0" value="INFINITY"/></instance_attributes>`;
  const status = `<status><node_state id="1"><transient_attributes id="1">${count}</transient_attributes></node_state></status>`;
  const rig = new Rig("");
  const cib = parseXml(
    `<cib><configuration><resources>${device("pdu", ONCE)}</resources></configuration>${status}</cib>`,
  );
  rig.give({ type: "cib", cib });
  rig.instead = () => NO_ROUTE;
  rig.fence("off");

  assert.deepEqual(commands(rig), ["n2 pdu off", "n1 pdu off"]);
});
