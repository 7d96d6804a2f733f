// A virtual IP that is the address of a node is an unsafe setting.

import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeAddressProblems } from "../../../runtime/api/node-addresses.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";

const nodes = [{ name: "n1", links: [{ address: "192.0.2.1" }, { address: "2001:db8::1" }, { address: "127.0.0.1" }] }];

function primitive([id, [provider, type, name, value]]) {
  const pair = `<nvpair id="${id}-a" name="${name}" value="${value}"/>`;
  return `<primitive id="${id}" class="ocf" provider="${provider}" type="${type}"><instance_attributes id="${id}-i">${pair}</instance_attributes></primitive>`;
}

test("the addresses of links are found in any spelling, and for any agent of virtual IPs", () => {
  const resources = {
    second: ["systole", "ip-address", "address", "192.0.2.10/24 192.0.2.1/24"],
    spelled: ["systole", "ip-address", "address", "2001:DB8:0::1/64"],
    script: ["heartbeat", "IPaddr2", "ip", "192.0.2.1"],
    free: ["systole", "ip-address", "address", "192.0.2.11/24"],
    loopback: ["systole", "ip-address", "address", "127.0.0.1"],
  };
  const xml = `<configuration><resources>${Object.entries(resources).map(primitive).join("")}</resources></configuration>`;
  const found = nodeAddressProblems(parseXml(xml), { nodes }).map(({ id, code }) => `${id} ${code}`);
  assert.deepEqual(found.sort(), ["script unsafe-setting", "second unsafe-setting", "spelled unsafe-setting"]);
});
