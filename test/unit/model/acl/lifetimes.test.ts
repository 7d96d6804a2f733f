// A lifetime needs the right to make the change that it schedules.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { childNamed } from "../../../../runtime/kernel/cib/element.ts";
import { Privileges } from "../../../../runtime/model/acl/privileges.ts";
import { rulesOf } from "../../../../runtime/model/acl/rules.ts";
import { role } from "./sample.ts";

const [SOON, LATER] = ["2030-01-01T00:00:00Z", "2031-01-01T00:00:00Z"];

/** The flag of each mode, and the name of its lifetime. */
const MODES = {
  standby: "systole-standby-until",
  maintenance: "systole-maintenance-until",
  "maintenance-mode": "systole-maintenance-until",
};

/** Whether ann, who may write all but the flag that is `guarded`, may replace what stands beside `flag`. */
function allows(flag: string, guarded: string, from: string, to: string): boolean {
  const permissions = ['write xpath="/cib"', `read xpath="//nvpair[@name='${guarded}']"`];
  const cibWith = (beside: string) => {
    const pairs = `${beside}<nvpair id="flag" name="${flag}" value="true"/>`;
    const [ofCluster, ofNode] = flag === "maintenance-mode" ? [pairs, ""] : ["", pairs];
    return parseXml(`<cib><configuration>
      <crm_config><cluster_property_set id="options">${ofCluster}</cluster_property_set></crm_config>
      <nodes><node id="1" uname="n1"><instance_attributes id="n1-i">${ofNode}</instance_attributes></node></nodes>
      <acls>${role("r", permissions)}<acl_target id="ann"><role id="r"/></acl_target></acls>
    </configuration><status/></cib>`);
  };
  const cib = cibWith(from);
  const element = childNamed(cibWith(to), "configuration") ?? assert.fail();
  const ann = new Privileges(cib, rulesOf(cib, { name: "ann", groups: [] }));
  return "edits" in ann.judge([{ edit: "replace-configuration", element }]);
}

for (const [flag, name] of Object.entries(MODES)) {
  const until = (value: string) => `<nvpair id="until" name="${name}" value="${value}"/>`;
  const rule = (end: string) => `<rule id="rule"><date_expression id="date" operation="lt" end="${end}"/></rule>`;
  const changes: Record<string, [from: string, to: string]> = {
    "add a lifetime": ["", until(SOON)],
    "shorten a lifetime": [until(LATER), until(SOON)],
    "extend a lifetime": [until(SOON), until(LATER)],
    "delete a lifetime": [until(SOON), ""],
    "drop an objection": [until(`${SOON} web was stopped.`), until(SOON)],
    "add a rule with a date": ["", rule(SOON)],
    "refer to a rule": ["", '<rule id-ref="elsewhere"/>'],
    "change the date of a rule": [rule(LATER), rule(SOON)],
    "delete a rule with a date": [rule(SOON), ""],
  };

  for (const [what, [from, to]] of Object.entries(changes))
    test(`only a user who may clear ${flag} may ${what}`, () => {
      assert.deepEqual([allows(flag, flag, from, to), allows(flag, "other", from, to)], [false, true]);
    });

  test(`a lifetime of ${flag} does not protect the attributes beside it`, () => {
    assert.ok(allows(flag, flag, until(SOON), `${until(SOON)}<nvpair id="site" name="site" value="a"/>`));
  });
}
