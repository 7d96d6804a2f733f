// Tests fencing levels: which devices they may use, and levels that fail halfway.
//
// In the `Rig` (rig.ts), devices answer by themselves. Its `switches` and `outcomes` begin with the time in ms.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { levelGap, sharedPlugs, unfenceableNodes } from "../../../../runtime/services/fence-coverage.ts";
import { device, OUTLET, Rig, TIMEOUT_MS } from "./rig.ts";

function levels(...devices: readonly string[]): string {
  const all = devices.map((ids, at) => `<fencing-level id="l${at}" target="n3" index="${at + 1}" devices="${ids}"/>`);
  return `<fencing-topology>${all.join("")}</fencing-topology>`;
}

function fenced(rig: Rig, action: "off" | "reboot"): Rig {
  rig.fence(action);
  rig.runTo(2 * TIMEOUT_MS);
  return rig;
}

for (const settings of [{ pcmk_host_list: "n2" }, { pcmk_host_map: "n2:2" }]) {
  test(`a level does not override ${Object.keys(settings)}`, () => {
    const devices = device("other", settings) + device("any");
    const alone = fenced(new Rig(devices, levels("any,other")), "off");
    assert.deepEqual([alone.switches, alone.outcomes], [[], ["0 failed"]]);
    assert.deepEqual(fenced(new Rig(devices, levels("other", "any")), "off").switches, ["0 any off"]);

    const cib = parseXml(
      `<cib><configuration><resources>${devices}</resources>${levels("other")}</configuration></cib>`,
    );
    const gaps = runToCompletion(unfenceableNodes(cib, momentAt(0), ["n1", "n2", "n3"]));
    assert.deepEqual([...gaps.keys()], ["n3"]);
    assert.deepEqual(gaps.get("n3"), levelGap(cib, "n3", ["any", "other"]));
    assert.equal(levelGap(cib, "n2", ["any", "other"]), undefined);
  });
}

test("a fixed plug is a problem where the device is used for several nodes", () => {
  const count = (hosts: string, more = "") => {
    const devices = device("strip", { plug: "2", pcmk_host_list: hosts }, "fence_apc") + device("any");
    const cib = parseXml(`<cib><configuration><resources>${devices}</resources>${more}</configuration></cib>`);
    return sharedPlugs(cib, momentAt(0), ["n2", "n3"]).length;
  };
  assert.deepEqual([count(""), count("n2 n3"), count("n2"), count("", levels("any"))], [1, 1, 0, 0]);
});

test("the advice for a node whose device is merely stopped is to start it", () => {
  const stopped = `<primitive id="bmc" class="stonith" type="systole:dummy"><meta_attributes id="m"><nvpair id="r" name="target-role" value="Stopped"/></meta_attributes></primitive>`;
  const cib = parseXml(`<cib><configuration><resources>${stopped}</resources></configuration></cib>`);
  const gap = runToCompletion(unfenceableNodes(cib, momentAt(0), ["n2", "n3"])).get("n3");
  assert.deepEqual([gap?.code, gap?.advice.command], ["device-stopped", "systole resource start bmc"]);
});

/** A rig whose first level fails halfway: the outlet "first" goes off, and "broken" fails. `more` are later levels. */
function halfway(...more: readonly string[]): Rig {
  const rig = new Rig(device("first") + device("broken") + device("bmc"), levels("first,broken", ...more));
  rig.timings.set("first", OUTLET);
  rig.instead = ({ device: { id } }) =>
    id === "broken" ? { outcome: "error", reason: "500", isPermanent: true } : undefined;
  return rig;
}

test("an outlet of a level that failed halfway comes on when a later level has rebooted the node", () => {
  const ons = fenced(halfway("bmc"), "reboot").switches.filter((line) => line.endsWith(" on"));
  assert.deepEqual(ons, ["0 bmc on", "5000 first on"]);
});

test("an outlet of a level that failed halfway stays off if no level reboots the node, and the history names it", () => {
  for (const rig of [fenced(halfway(), "reboot"), fenced(halfway("bmc"), "off")]) {
    assert.equal(rig.power.get("first"), "off");
    assert.match(rig.fencer.history[0]?.text ?? "", /\bfirst\b/);
  }
});
