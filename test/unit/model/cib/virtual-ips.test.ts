// The addresses and interfaces of virtual IPs, as the configuration has them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { configurationAt } from "../../../../runtime/model/cib/configuration.ts";
import { bindingOf, sharedAddresses, virtualIpsOf } from "../../../../runtime/model/cib/virtual-ips.ts";

function primitive(id: string, type: string, parameters: Record<string, string>): string {
  const provider = type === "ip-address" ? "systole" : "heartbeat";
  const pairs = Object.entries(parameters).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<primitive id="${id}" class="ocf" provider="${provider}" type="${type}"><instance_attributes id="${id}-i">${pairs.join("")}</instance_attributes></primitive>`;
}

function configurationOf(...resources: string[]) {
  const cib = parseXml(`<cib><configuration><resources>${resources.join("")}</resources></configuration></cib>`);
  return configurationAt(cib, { nowEpochSeconds: 0, zoneMinutes: 0 });
}

test("both agents name their addresses and their interface", () => {
  const configuration = configurationOf(
    `<group id="site">${primitive("ours", "ip-address", { address: " 192.0.2.10/24 2001:db8::10/64" })}</group>`,
    primitive("theirs", "IPaddr2", { ip: "192.0.2.11", nic: "eth1:web" }),
    primitive("other", "Dummy", { address: "192.0.2.12" }),
  );

  assert.deepEqual(
    virtualIpsOf(configuration).map((resource) => bindingOf(resource, configuration)),
    [
      { addresses: ["192.0.2.10", "2001:db8::10"], device: undefined },
      { addresses: ["192.0.2.11"], device: "eth1" },
    ],
  );
});

test("an address is shared whatever its spelling, but not across two named interfaces", () => {
  const countWith = (other: Record<string, string>) => {
    const first = primitive("one", "ip-address", { address: "2001:db8::a/64", device: "eth0" });
    return sharedAddresses(configurationOf(first, primitive("two", "IPaddr2", other))).length;
  };

  assert.equal(countWith({ ip: "2001:0DB8:0:0:0:0:0:000A" }), 1);
  assert.equal(countWith({ ip: "2001:db8::a", nic: "eth1" }), 0);
  assert.equal(countWith({ ip: "2001:db8::a0" }), 0);
});
