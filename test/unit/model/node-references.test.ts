// What `member remove` lists as still naming the node, and `member address` as still naming an old address.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { referencesToAddresses, referencesToNode } from "../../../runtime/model/node-references.ts";

const device = (id: string, name: string, value: string) =>
  `<primitive id="${id}" class="stonith" type="fence_x"><instance_attributes id="${id}-i"><nvpair id="${id}-p" name="${name}" value="${value}"/></instance_attributes></primitive>`;

const CIB = parseXml(`<cib><configuration><resources>
${device("list", "pcmk_host_list", "n1,N3 n30")}${device("map", "pcmk_host_map", "n1:1,2;n3:3,4")}
${device("own", "pcmk_host_list", "n3")}${device("other", "pcmk_host_list", "n30")}
${device("db", "addresses", "n1=192.0.2.1 n3=192.0.2.3 n30=192.0.2.30").replace("stonith", "ocf")}</resources>
<constraints><rsc_location id="plain" rsc="own" node="n3" score="1"/><rsc_location id="else" rsc="own" node="n1" score="1"/>
<rsc_location id="ruled" rsc="own"><rule id="r" score="1"><expression id="e" attribute="#uname" operation="ne" value="n3"/></rule></rsc_location></constraints>
<fencing-topology><fencing-level id="level" target="n3" index="1" devices="own"/></fencing-topology></configuration></cib>`);

test("each reference comes with the command that removes it", () => {
  assert.deepEqual(
    referencesToNode(CIB, "n3").map(({ text }) => text.split(": systole ")[1]),
    [
      "constraint remove plain",
      "constraint remove ruled",
      "resource update db --param 'addresses=n1=192.0.2.1 n30=192.0.2.30'",
      "fence-device update list --param 'pcmk_host_list=n1 n30'",
      "fence-device update map --param 'pcmk_host_map=n1:1,2'",
      "fence-device delete own",
      "fence level remove n3 1",
    ],
  );
});

test("an old address is found only as a whole, and replaced by its successor", () => {
  const service = (id: string, value: string) => device(id, "to", value).replace("stonith", "ocf");
  const cib = parseXml(`<cib><configuration><resources>
<clone id="db-clone">${service("db", "n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.10")}</clone>
${service("url", "http://192.0.2.1:80/")}${service("six", "[2001:DB8::1]:80")}${device("pdu", "host", "192.0.2.2")}
${service("others", "192.0.2.11 1192.0.2.1 192.0.2.1.example.org 2001:db8::1:5 2001:db8::10")}
</resources></configuration></cib>`);
  const successors = new Map([
    ["192.0.2.1", "192.0.2.2"],
    ["192.0.2.2", "192.0.2.22"],
    ["2001:db8::1", "2001:db8::21"],
  ]);

  assert.deepEqual(
    referencesToAddresses(cib, successors).map(({ text }) => text.split(": systole ")[1]),
    [
      "resource update db --param 'to=n1=192.0.2.2 n2=192.0.2.22 n3=192.0.2.10'",
      "resource update url --param to=http://192.0.2.2:80/",
      "resource update six --param 'to=[2001:db8::21]:80'",
      "fence-device update pdu --param host=192.0.2.22",
    ],
  );
});
