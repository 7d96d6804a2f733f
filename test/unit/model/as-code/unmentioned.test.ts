// A configuration file keeps the meta attributes that are set without it, unless it mentions them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { type Element, withChildren } from "../../../../runtime/kernel/cib/element.ts";
import { configurationOf } from "../../../../runtime/model/as-code/build.ts";
import { subtree } from "../../../../runtime/model/cib/elements.ts";
import { defaultEdits, metaEdits } from "../../../../runtime/model/edits/meta.ts";
import { after } from "../edits/applied.ts";
import { evaluate } from "./evaluate.ts";

const EMPTY = parseXml(`<cib epoch="1" num_updates="0" admin_epoch="0"><configuration>
<crm_config/><nodes><node id="1" uname="n1"/></nodes><resources/><constraints/></configuration><status/></cib>`);

function applied(cib: Element, { agent = "fence_scsi", meta = "{}", defaults = "{}" } = {}): Element {
  const file = `import { cluster, fenceDevice } from "systole/config";
    export default cluster({ defaults: ${defaults}, resources: [fenceDevice("disk", "${agent}", {}, { meta: ${meta} })] });`;
  return withChildren(cib, [configurationOf(evaluate(file), cib, () => ({ timeouts: {} })).configuration]);
}

/** A CIB with this default stickiness (`cluster init` sets 1), whose device has got `provides` without the file. */
function running(stickiness = "1"): Element {
  const first = applied(after(EMPTY, defaultEdits(EMPTY, "resources", "resource-stickiness", stickiness)), {
    defaults: `{ "resource-stickiness": ${stickiness} }`,
  });
  return after(first, metaEdits(first, "disk", [["provides", "unfencing"]]));
}

const pairsOf = (cib: Element): string[] =>
  subtree(cib)
    .flatMap(({ name, attributes }) => (name === "nvpair" ? `${attributes["name"]}=${attributes["value"]}` : []))
    .sort();

const STICKY = "resource-stickiness=1";
const PROVIDES = "provides=unfencing";

for (const [name, cib, file, expected] of [
  ["keeps what it does not mention", running(), {}, [PROVIDES, STICKY]],
  [
    "keeps it beside others",
    running(),
    { meta: "{ priority: 1 }", defaults: "{ priority: 2 }" },
    ["priority=1", "priority=2", PROVIDES, STICKY],
  ],
  ["sets the stickiness", running(), { defaults: '{ "resource-stickiness": 0 }' }, [PROVIDES, "resource-stickiness=0"]],
  ["clears provides", running(), { meta: '{ provides: "" }' }, ["provides=", STICKY]],
  ["removes an operator's stickiness", running("100"), {}, [PROVIDES]],
  ["removes provides with its agent", running(), { agent: "fence_ipmilan" }, [STICKY]],
] as const) {
  test(`a file ${name}, and changes nothing the second time`, () => {
    const once = applied(cib, file);
    assert.deepEqual(pairsOf(once), expected);
    assert.deepEqual(applied(once, file), once);
  });
}
