// Tests what `cluster join` says about fence devices.

import assert from "node:assert/strict";
import { test } from "node:test";
import { twoNodeNotes } from "../../../runtime/cli/commands/cluster/setup.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { pairs, sections } from "../options/configuration.ts";

const nodes = [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1 }));
const quorum = { nodes, mode: "fence" as const, acceptLoss: false };

function notesOfN2(devices: string): string {
  const cib = parseXml(`<cib><configuration>${sections({ devices })}</configuration><status/></cib>`);
  return twoNodeNotes({ quorum, self: { name: "n2" } }, cib).join("\n");
}

function deviceFor(node: string): string {
  const parameters = pairs("instance_attributes", "plug-parameters", { pcmk_host_list: node });
  return `<primitive id="plug" class="stonith" type="systole:power">${parameters}</primitive>`;
}

test("a join asks for a fence device only if none serves the node", () => {
  assert.match(notesOfN2(""), /systole fence-device create/);
  assert.match(notesOfN2(deviceFor("n1")), /\bn2\b/);
  assert.equal(notesOfN2(deviceFor("n2")), "");
});
