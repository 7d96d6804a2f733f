// An export has no passwords, and each `secret:kept` gets back the value that it stood for, or none.
//
// `secret:kept` is the placeholder that an export has in place of a password. Every password here begins with "hidden",
// and `lost` lists the placeholders for which no value was found.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { diffElements } from "../../../../runtime/kernel/cib/diff.ts";
import { childNamed, type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { type Agents, configurationOf } from "../../../../runtime/model/as-code/build.ts";
import { describeConfiguration } from "../../../../runtime/model/as-code/describe.ts";
import { withPasswordTypes } from "../../../../runtime/model/as-code/kept-secrets.ts";
import { fileText } from "../../../../runtime/model/as-code/text.ts";
import { evaluate } from "./evaluate.ts";

const parameters = withPasswordTypes(["options", "db_passwd"].map((name) => ({ name, type: "string" })));
const agents: Agents = () => ({ timeouts: {}, parameters });
const cibOf = (sections: string): Element => parseXml(`<cib><configuration>${sections}</configuration></cib>`);
const exported = (cib: Element): string => fileText(describeConfiguration(cib, agents), []);
const applied = (file: string, cib: Element) => configurationOf(evaluate(file), cib, agents);
const withoutIds = (file: string): string => file.replace(/\bid: "[sp]\d",?/g, "");

function changesOf(configuration: Element, cib: Element): unknown[] {
  return diffElements(childNamed(cib, "configuration") ?? element("configuration"), configuration);
}

const rule = (n: number): string =>
  `<rule id="r${n}" score="INFINITY"><expression id="e${n}" attribute="#uname" operation="eq" value="n${n}"/></rule>`;
const set = (n: number, more = "", name = "password", value = `hidden${n}`): string =>
  `<instance_attributes id="s${n}" score="${n}">${more}<nvpair id="p${n}" name="${name}" value="${value}"/></instance_attributes>`;
const plain = (text: string): string => text.replace(/ score="\d"/, "");
const resource = (inner: string, agent = 'class="ocf" provider="lab" type="db"'): string =>
  `<resources><primitive id="db" ${agent}>${inner}</primitive></resources>`;
const alert = (inner: string): string => `<alerts><alert id="a" path="/bin/tell">${inner}</alert></alerts>`;
const recipient = (n: number): string => `<recipient id="to${n}" value="http://user:hidden${n}@host"/>`;
const monitor = (n: number): string => `<op id="o${n}" name="monitor" interval="${n}s">${plain(set(n))}</op>`;

/** Each row: the title, the XML around the siblings, and two siblings with a password each. */
const SIBLINGS: readonly (readonly [string, (inner: string) => string, string, string])[] = [
  ["sets with a rule and a fallback", resource, set(1, rule(1)), set(2)],
  ["sets without rules", resource, set(1), set(2)],
  [
    "sets of a fence device",
    (inner) => resource(inner, 'class="stonith" type="fence_x"'),
    set(1, rule(1)),
    set(2, rule(2)),
  ],
  ["operations", (inner) => resource(`<operations id="all">${inner}</operations>`), monitor(1), monitor(2)],
  ["recipients", alert, recipient(1), recipient(2)],
];

for (const [what, around, first, second] of SIBLINGS) {
  test(`${what} keep their own passwords when they are deleted or swapped`, () => {
    const cib = cibOf(around(first + second));
    assert.doesNotMatch(exported(cib), /hidden/);
    for (const inner of [first + second, second + first, first, second]) {
      const wanted = cibOf(around(inner));
      // A single recipient is exported without an id, so that file does not come from this cluster.
      const isAmbiguous = what === "recipients" && inner.length === first.length;
      const { configuration, lost } = applied(exported(wanted), cib);
      assert.deepEqual(
        lost.map((one) => one.isAmbiguous),
        isAmbiguous ? [true] : [],
      );
      if (isAmbiguous) continue;
      const pairs = (top: Element) =>
        formatXml(top)
          .match(/id="\w+"[^>]*hidden\d/g)
          ?.sort();
      assert.deepEqual(pairs(configuration), pairs(wanted));
    }
  });
}

test("without ids, a password follows the rule of its set, and is refused where that does not identify it", () => {
  const file = withoutIds(exported(cibOf(resource(set(2)))));
  const { configuration, lost } = applied(file, cibOf(resource(set(1, rule(1)) + set(2))));
  assert.deepEqual([lost, formatXml(configuration).match(/hidden\d/g)], [[], ["hidden2"]]);
  const refusal = (isAmbiguous: boolean) => [{ resource: "db", parameter: "password", isAmbiguous }];
  assert.deepEqual(applied(file, cibOf(resource(set(1) + set(2)))).lost, refusal(true));
  assert.deepEqual(applied(file, cibOf(resource(set(1, rule(1))))).lost, refusal(false));
});

test("a recipient can be added beside a kept one, and the file still applies afterwards", () => {
  const file = exported(cibOf(alert(recipient(1)))).replace('"secret:kept"', '$&, "http://user:hidden2@host"');
  const cib = cibOf(alert(recipient(1) + recipient(2)));
  const { configuration, lost } = applied(file, cib);
  assert.deepEqual([lost, changesOf(configuration, cib)], [[], []]);
});

test("no value with a password is exported, and the file changes nothing", () => {
  const inside = (name: string, value: string): string => plain(set(1, "", name, value));
  for (const sections of [
    alert(`${recipient(1)}<recipient id="open" value="ops"/>`),
    alert('<recipient id="to" value="https://hooks/hidden1"/>'),
    alert(inside("url", "https://hooks/hidden1")),
    resource(inside("options", "--password hidden1 --port 1")),
    resource(inside("options", "mysql://app:hidden1@db")),
    resource(inside("db_passwd", "hidden1")),
    resource(inside("note", "token=hidden1").replaceAll("instance_", "meta_")),
    resource(plain(set(1)) + plain(set(2))),
    `<nodes><node id="1" uname="n1">${plain(set(1))}${plain(set(2))}</node></nodes>`,
  ]) {
    const cib = cibOf(sections);
    assert.doesNotMatch(exported(cib), /hidden/);
    const { configuration, lost } = applied(exported(cib), cib);
    assert.deepEqual([lost, changesOf(configuration, cib)], [[], []], sections);
  }
});

test("a secret is kept when the file has another of its names", () => {
  const secretOf = (name: string) => resource(plain(set(1, "", name)), 'class="ocf" provider="systole" type="db"');
  const [pin, code] = [
    { name: "pin", type: "secret" },
    { name: "code", type: "secret" },
  ];
  const renaming: Agents = () => ({
    timeouts: {},
    parameters: withPasswordTypes([code, { ...pin, renamedTo: "code" }]),
  });
  const earlier: Agents = () => ({ timeouts: {}, parameters: [pin] });
  // The earlier version of the agent knows the later name only from this record.
  const record = `<crm_config><cluster_property_set id="set"><nvpair id="record" name="systole-parameters-db" value='{"renames":{"code":"pin"}}'/></cluster_property_set></crm_config>`;

  // Each row: the name in the cluster, the name in the file, the version of the agent, and the cluster properties.
  for (const [running, wanted, version, properties] of [
    ["pin", "code", renaming, ""],
    ["code", "pin", renaming, ""],
    ["code", "pin", earlier, record],
  ] as const) {
    const file = fileText(describeConfiguration(cibOf(secretOf(wanted)), version), []);
    assert.doesNotMatch(file, /hidden1/);

    const { configuration, lost } = configurationOf(evaluate(file), cibOf(properties + secretOf(running)), version);
    assert.deepEqual(lost, []);
    assert.ok(formatXml(configuration).includes(`name="${wanted}" value="hidden1"`));
  }
});
