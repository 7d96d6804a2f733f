// Tests changes whose base version is outdated when they reach the coordinator.
//
// A request says with `tolerates` whose changes it accepts since its base, as long as they touch other elements.
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { configurationOf } from "../../../runtime/kernel/cib/rebase.ts";
import { versionOf } from "../../../runtime/kernel/cib/version.ts";
import type { ChangeRequest, CibEdit } from "../../../runtime/kernel/messages.ts";
import { Cluster } from "./cluster.ts";

const AGENT = "root@n2 (for the agent of db on n2)";
const OPERATOR = "anna@desk";
const RESOURCES = [{ name: "configuration" }, { name: "resources" }];
const DB = [...RESOURCES, { name: "primitive", id: "db" }];

const CONFIGURATION = `<crm_config><cluster_property_set id="options"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="db" class="ocf" provider="systole" type="dummy"><meta_attributes id="meta"><nvpair id="a" name="a" value="0"/></meta_attributes></primitive></resources><constraints/>`;

const pair = (name: string, value: string, id = name): CibEdit => ({
  edit: "set",
  path: [...DB, { name: "meta_attributes", id: "meta" }, { name: "nvpair", id }],
  attributes: { name, value },
});

/** With `asWhole`, the edits are sent as a replacement of the whole configuration. */
type Write = Pick<ChangeRequest, "who" | "edits" | "tolerates"> & { readonly asWhole?: true };

/** Submits writes that all have the same base, `pauseMs` apart. */
function race(writes: readonly Write[], pauseMs: number) {
  const cluster = new Cluster(3, CONFIGURATION);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000);

  const { cib } = cluster.node(2).machine;
  writes.forEach(({ asWhole, ...write }, at) => {
    const edited = applyEdits(cib, write.edits);
    assert.ok(edited.ok);
    const whole: CibEdit = { edit: "replace-configuration", element: configurationOf(edited.cib) };
    const request = {
      ...write,
      id: `${at}`,
      why: "test",
      base: versionOf(cib),
      edits: asWhole ? [whole] : write.edits,
    };
    cluster.input(2, { type: "change", request });
    cluster.run(pauseMs);
  });
  cluster.run(100);

  const outcomes = writes.map((_, at) => cluster.answers.get(`${at}`));
  return {
    outcomes: outcomes.map((answer) => (answer?.outcome === "refused" ? answer.code : answer?.outcome)),
    xml: formatXml(configurationOf(cluster.node(3).machine.cib)),
  };
}

const byAgent = (...edits: CibEdit[]): Write => ({ who: AGENT, edits, tolerates: "all" });
const byOperator = (...edits: CibEdit[]): Write => ({ who: OPERATOR, edits, tolerates: "agents" });

for (const [state, pauseMs] of [
  ["uncommitted", 0],
  ["committed", 50],
] as const) {
  test(`beside ${state} changes, writers of different elements all succeed`, () => {
    const whole = { ...byOperator(pair("c", "3")), asWhole: true } as const;
    const { outcomes, xml } = race([byAgent(pair("a", "1")), whole, byAgent(pair("b", "2"))], pauseMs);
    assert.deepEqual(outcomes, ["done", "done", "done"]);
    for (const text of ['"a" value="1"', '"b" value="2"', '"c" value="3"']) assert.ok(xml.includes(text), text);
  });

  test(`beside ${state} changes, a second write of one value is stale, whatever its form`, () => {
    const later = [
      byAgent(pair("a", "1")),
      { ...byAgent(pair("a", "1")), asWhole: true } as const,
      byAgent(pair("a", "0")),
      byAgent(pair("b", "2", "another-id")),
    ];
    const { outcomes } = race([byAgent(pair("a", "1"), pair("b", "1")), ...later], pauseMs);
    assert.deepEqual(outcomes, ["done", "stale", "stale", "stale", "stale"]);
  });

  test(`an operator's ${state} change is tolerated only by a request that says so`, () => {
    const strict = { who: OPERATOR, edits: [pair("d", "4")] };
    const { outcomes } = race([byOperator(pair("b", "2")), byOperator(pair("c", "3")), strict], pauseMs);
    assert.deepEqual(outcomes, ["done", "stale", "stale"]);
  });
}

test("a resource is deleted with what its agent has written since, but is not moved without it", () => {
  const remove: CibEdit = { edit: "delete", path: DB };
  assert.deepEqual(race([byAgent(pair("a", "1")), byOperator(remove)], 50).outcomes, ["done", "done"]);

  const primitive = element("primitive", { id: "db", class: "ocf", provider: "systole", type: "dummy" });
  const group: CibEdit = { edit: "put", parent: RESOURCES, element: element("group", { id: "g" }, [primitive]) };
  assert.deepEqual(race([byAgent(pair("a", "1")), byOperator(remove, group)], 50).outcomes, ["done", "stale"]);
});
