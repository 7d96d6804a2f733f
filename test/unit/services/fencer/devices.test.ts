// Tests which device fences which node, under which name and in which order, as Pacemaker reads the same configuration.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import {
  canFence,
  deviceDelayMs,
  type FenceDevice,
  readDevices,
  readLevels,
  targetName,
} from "../../../../runtime/services/fencer/devices.ts";

function device(settings: Record<string, string>): FenceDevice {
  return { id: "power", type: "x", parameters: {}, settings, priority: 0, bannedFrom: [], cutsOff: false };
}

/** The plugs of n1, n2 and n3 under this pcmk_host_map. Undefined for a node that the device does not fence. */
function plugs(map: string, more: Record<string, string> = {}): (string | undefined)[] {
  const power = device({ pcmk_host_map: map, ...more });
  return ["n1", "n2", "n3"].map((node) => (canFence(power, node) ? targetName(power, node) : undefined));
}

test("each node has its own plug, with spaces in its name or without", () => {
  assert.deepEqual(plugs("n1:plug\\ 1;n2:plug\\ 2;n3:plug\\ 3"), ["plug 1", "plug 2", "plug 3"]);
  assert.deepEqual(plugs("n1:1; n2=2,3\tN3:a\\;b\\:c"), ["1", "2,3", "a;b:c"]);
  assert.deepEqual(plugs("n1:192.0.2.1:8443"), ["192.0.2.1:8443", undefined, undefined]);
});

test("a node with an ambiguous plug is not fenced with the device", () => {
  assert.deepEqual(plugs("n1:plug 1;n2:plug 2;n3:3"), [undefined, undefined, "3"]);
  assert.deepEqual(plugs("n1:1;N1:2;n3:3;n3:3"), [undefined, undefined, "3"]);
  assert.deepEqual(plugs("n1:plug 1", { pcmk_host_list: "n1 n2", pcmk_host_check: "none" }), [undefined, "n2", "n3"]);
  assert.deepEqual(plugs("n1"), [undefined, undefined, undefined]);
});

test("node names are case-insensitive", () => {
  assert.equal(canFence(device({ pcmk_host_list: "DB1,db2" }), "db1"), true);
  assert.equal(canFence(device({ pcmk_host_list: "DB1,db2" }), "db3"), false);
  assert.equal(
    deviceDelayMs(device({ pcmk_delay_base: "N1:3s;n2:4s" }), "n1", () => 0),
    3000,
  );
  const [power] = readDevices(
    parseXml(`<cib><configuration><nodes><node id="1" uname="n1"/></nodes><resources><primitive id="power" class="stonith" type="x"/></resources>
<constraints><rsc_location id="l" rsc="power" node="N1" score="-INFINITY"/></constraints></configuration></cib>`),
  );
  assert.deepEqual(power?.bannedFrom, ["n1"]);
});

/** The levels of the node db1, as "INDEX:DEVICE+DEVICE". */
function levels(xml: string): string {
  const cib = parseXml(`<cib><configuration><nodes><node id="1" uname="db1"><instance_attributes id="i">
<nvpair id="r" name="rack" value="7"/></instance_attributes></node></nodes>
<fencing-topology>${xml}</fencing-topology></configuration></cib>`);
  return readLevels(cib, "db1")
    .map(({ index, devices }) => `${index}:${devices.join("+")}`)
    .join(" ");
}

test("one topology applies to a node: its own, else the first that matches", () => {
  const byName = '<fencing-level id="a" target="DB1" index="1" devices="ipmi"/>';
  const byPattern = '<fencing-level id="b" target-pattern="^db[[:digit:]]+$" index="1" devices="pdu"/>';
  const second = '<fencing-level id="c" target-pattern="^db[[:digit:]]+$" index="2" devices="a,b"/>';
  const byAttribute = '<fencing-level id="d" target-attribute="rack" target-value="7" index="2" devices="strip"/>';
  assert.equal(levels(byPattern + byName + byAttribute), "1:ipmi");
  assert.equal(levels(byPattern + byAttribute + second), "1:pdu 2:a+b");
  assert.equal(levels(byAttribute + byPattern), "2:strip");
  assert.equal(levels('<fencing-level id="e" target-pattern="db\\d" index="1" devices="pdu"/>'), "");
  assert.equal(levels('<fencing-level id="f" target-attribute="floor" index="1" devices="pdu"/>'), "");
});
