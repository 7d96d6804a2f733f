// Tests how a tree that was parsed again takes over the subtrees of an earlier one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { sharedWith } from "../../../../runtime/kernel/cib/element.ts";

const EARLIER = `<cib n="1"><a id="1"><x/></a><a id="2" v="1"><x/></a><b/></cib>`;

test("a shared tree equals the later one, whatever has changed", () => {
  for (const text of [
    `<cib n="2"><a id="1"><x/></a><a id="2" v="1"><x/></a><b/></cib>`,
    `<other n="1"><a id="1"><x/></a><a id="2" v="1"><x/></a><b/></other>`,
    `<cib n="1"><a id="1"/><a id="2"><x/></a><b><x/></b></cib>`,
    `<cib n="1"><b/><a id="2" v="1"><x/></a><a id="2" v="2"/><c/></cib>`,
    `<cib n="1"/>`,
  ])
    assert.deepEqual(sharedWith(parseXml(EARLIER), parseXml(text)), parseXml(text));
});

test("equal subtrees are those of the earlier tree, also at another position", () => {
  const earlier = parseXml(EARLIER);
  assert.equal(sharedWith(earlier, parseXml(EARLIER)), earlier);

  const { children } = sharedWith(earlier, parseXml(`<cib n="2"><a id="2" v="2"><x/></a><b/></cib>`));
  assert.equal(children[0]?.children[0], earlier.children[1]?.children[0]);
  assert.equal(children[1], earlier.children[2]);
});
