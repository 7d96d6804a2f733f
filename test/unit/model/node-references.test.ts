// What `member remove` lists as still naming the node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { referencesToNode } from "../../../runtime/model/node-references.ts";

const device = (id: string, name: string, value: string) =>
  `<primitive id="${id}" class="stonith" type="fence_x"><instance_attributes id="${id}-i"><nvpair id="${id}-p" name="${name}" value="${value}"/></instance_attributes></primitive>`;

const CIB = parseXml(`<cib><configuration><resources>
${device("list", "pcmk_host_list", "n1,N3 n30")}${device("map", "pcmk_host_map", "n1:1,2;n3:3,4")}
${device("own", "pcmk_host_list", "n3")}${device("other", "pcmk_host_list", "n30")}</resources>
<constraints><rsc_location id="plain" rsc="own" node="n3" score="1"/><rsc_location id="else" rsc="own" node="n1" score="1"/>
<rsc_location id="ruled" rsc="own"><rule id="r" score="1"><expression id="e" attribute="#uname" operation="ne" value="n3"/></rule></rsc_location></constraints>
<fencing-topology><fencing-level id="level" target="n3" index="1" devices="own"/></fencing-topology></configuration></cib>`);

test("each reference comes with the command that removes it", () => {
  assert.deepEqual(
    referencesToNode(CIB, "n3").map(({ text }) => text.split(": systole ")[1]),
    [
      "constraint remove plain",
      "constraint remove ruled",
      "fence-device update list --param 'pcmk_host_list=n1 n30'",
      "fence-device update map --param 'pcmk_host_map=n1:1,2'",
      "fence-device delete own",
      "fence level remove n3 1",
    ],
  );
});
