// The warning of `stop --keep-services` that services may be rebalanced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { mayRebalance } from "../../../../runtime/client/cluster/stickiness.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";

const STICKY = `<meta_attributes id="m"><nvpair id="p" name="resource-stickiness" value="1"/></meta_attributes>`;
const primitive = (inside = "") => `<primitive id="a" class="systole" type="dummy">${inside}</primitive>`;
const cib = (resources: string, defaults = "") =>
  parseXml(
    `<cib><configuration><resources>${resources}</resources><rsc_defaults>${defaults}</rsc_defaults></configuration></cib>`,
  );

test("only a primitive or group without any stickiness may be rebalanced", () => {
  assert.equal(mayRebalance(cib(primitive())), true);
  assert.equal(mayRebalance(cib(`<group id="g">${primitive()}</group>`)), true);
  assert.equal(mayRebalance(cib(primitive(), STICKY)), false);
  assert.equal(mayRebalance(cib(`<group id="g">${primitive(STICKY)}</group>`)), false);
  assert.equal(mayRebalance(cib(`<clone id="c">${primitive()}</clone>`)), false);
  assert.equal(mayRebalance(cib("")), false);
});
