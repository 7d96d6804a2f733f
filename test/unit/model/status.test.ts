// Tests the states of nodes and resources that the status derives from a CIB.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { checkOf } from "../../../runtime/client/diagnostics/check.ts";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import type { Departure } from "../../../runtime/kernel/membership/view.ts";
import type { QuorumState } from "../../../runtime/kernel/messages.ts";
import { nodeLabel } from "../../../runtime/model/status/format.ts";
import { degradations } from "../../../runtime/model/status/reports.ts";
import { resourceLabel } from "../../../runtime/model/status/resource-label.ts";
import type { ResourceStatus } from "../../../runtime/model/status/schema.ts";
import { REFERENCE_CASES, skipReferenceCases } from "../../reference-cases.ts";
import { statusWithProblems } from "../advice/examined.ts";

const ONLINE = 'in_ccm="true" crmd="online" join="member" expected="member"';
const GONE = 'in_ccm="false" crmd="offline" join="down"';

/**
 * A finished operation with the call id 5. The exit code 0 is success, 1 an error, 7 "not running", 190 "degraded" and
 * 193 "pending".
 */
function operation(name: string, rc: number, more = ""): string {
  return `<lrm_rsc_op id="x_${name}" operation="${name}" interval="0" call-id="5" rc-code="${rc}" op-status="0" ${more}/>`;
}

function history(resource: string, operations: string): string {
  return `<lrm_resource id="${resource}" class="ocf" provider="systole" type="dummy">${operations}</lrm_resource>`;
}

function node(id: number, state: string, histories = ""): string {
  return `<node_state id="${id}" uname="n${id}" ${state}><lrm id="${id}"><lrm_resources>${histories}</lrm_resources></lrm></node_state>`;
}

/**
 * A CIB of two nodes, with web in the group shop. `meta` goes into the group, and `options` into the cluster
 * properties.
 */
function cib(states: string, meta = "", options = ""): Element {
  return parseXml(`<cib have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="o">${options}</cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources><primitive id="power" class="stonith" type="systole:dummy"/>
<group id="shop"><meta_attributes id="gm">${meta}</meta_attributes><primitive id="web" class="ocf" provider="systole" type="dummy"/></group></resources>
<constraints/></configuration><status>${states}</status></cib>`);
}

function quorumState(members: readonly number[], departures: readonly Departure[] = []): QuorumState {
  return {
    view: {
      id: { number: 2, proposer: 1 },
      members: members.map((id) => ({ id, incarnation: 1, featureLevel: 1, primaryNumber: 1, seniority: 1 })),
      departures,
    },
    coordinator: 1,
    quorate: true,
    primary: true,
    established: true,
    primaryNumber: 2,
    votes: members.length,
    expectedVotes: 2,
    reason: "Quorum.",
    missing: [],
  };
}

const states = (document: Element, now?: QuorumState): string[] =>
  statusWithProblems(document, now).nodes.map((one) => one.state);
const find = (tree: readonly ResourceStatus[], id: string): ResourceStatus | undefined =>
  tree.flatMap((one) => [one, find(one.members, id)]).find((one) => one?.id === id);
const web = (document: Element) => find(statusWithProblems(document).resources, "web");

describe("nodes", () => {
  test("as the status section has them", () => {
    assert.deepEqual(states(cib(node(1, ONLINE) + node(2, `${GONE} expected="member"`))), ["online", "unclean"]);
    assert.deepEqual(states(cib(node(1, ONLINE) + node(2, `${GONE} expected="down"`))), ["online", "offline"]);
    assert.deepEqual(states(cib(node(1, ONLINE))), ["online", "unclean"], "not seen since the start");
    const joining = 'in_ccm="true" crmd="online" join="pending" expected="member"';
    assert.deepEqual(states(cib(node(1, ONLINE) + node(2, joining))), ["online", "pending"]);
  });

  test("the timestamps that newer Pacemaker releases write count as true", () => {
    const newer = 'in_ccm="1795348700" crmd="1795348701" join="member" expected="member"';
    assert.deepEqual(states(cib(node(1, newer) + node(2, 'in_ccm="0" crmd="0" join="down" expected="down"'))), [
      "online",
      "offline",
    ]);
  });

  test("the agreed view is newer than the status section", () => {
    const both = cib(node(1, ONLINE) + node(2, ONLINE));
    assert.deepEqual(states(both, quorumState([1, 2])), ["online", "online"]);
    assert.deepEqual(states(both, quorumState([1])), ["online", "unclean"]);
    const left = { id: 2, incarnation: 1, cause: "left" } as const;
    assert.deepEqual(states(both, quorumState([1], [left])), ["online", "offline"]);
    assert.deepEqual(states(cib(node(1, ONLINE)), quorumState([1, 2])), ["online", "pending"]);
  });

  test("without fencing, a lost node is assumed to be down", () => {
    const off = '<nvpair id="o1" name="stonith-enabled" value="false"/>';
    assert.deepEqual(states(cib(node(1, ONLINE) + node(2, `${GONE} expected="member"`), "", off)), [
      "online",
      "offline",
    ]);
  });

  test("a node that was lost with an active resource may still run it", () => {
    const running = history("web", operation("start", 0));
    const status = statusWithProblems(cib(node(1, ONLINE) + node(2, `${GONE} expected="down"`, running)));
    assert.equal(status.nodes[1]?.state, "unclean");
    assert.equal(status.nodes[1]?.reason, "web may still be active there");
  });

  test("a node that has left its services running for an upgrade is not shown as lost", () => {
    const kept = `<transient_attributes id="2"><instance_attributes id="s2"><nvpair id="m" name="maintenance" value="true"/></instance_attributes></transient_attributes><lrm `;
    const gone = node(2, `${GONE} expected="down"`, history("web", operation("start", 0)));
    const status = statusWithProblems(
      cib(node(1, ONLINE, history("power", operation("start", 0))) + gone.replace("<lrm ", kept)),
    );
    const [second, running] = [status.nodes[1], find(status.resources, "web")];
    assert.ok(second && running);
    assert.equal(nodeLabel(second).text, "offline for an upgrade; 1 resource was left running");
    assert.equal(resourceLabel(running).text, "Started n2 (left running on n2)");
    assert.equal(second.state, "unclean", "as released");
    assert.equal(checkOf(status).findings[0]?.level, 1);
    assert.equal(
      statusWithProblems(cib(node(1, ONLINE) + gone)).nodes[1]?.leftRunning,
      undefined,
      "this one is fenced",
    );
  });

  test("a resource is stopped only when each node on which it could run has probed it", () => {
    const stopped = history("web", operation("monitor", 7));
    const off = node(2, `${GONE} expected="down"`);
    assert.equal(web(cib(""))?.unprobedOn, "n1", "after a restart of all nodes");
    assert.equal(web(cib(node(1, ONLINE, stopped) + node(2, ONLINE)))?.unprobedOn, "n2");
    const pending = stopped.replace('op-status="0"', 'op-status="-1"');
    assert.equal(web(cib(node(1, ONLINE, pending) + off))?.unprobedOn, "n1");
    assert.equal(web(cib(node(1, ONLINE, stopped) + off))?.unprobedOn, undefined);
    const noProbes = '<nvpair id="o1" name="enable-startup-probes" value="false"/>';
    assert.equal(web(cib(node(1, ONLINE) + off, "", noProbes))?.unprobedOn, undefined);
  });

  test("a failed stop makes its node unclean", () => {
    const stuck = history(
      "web",
      operation("start", 0) + operation("stop", 1, 'call-id2="7"').replace('call-id="5"', 'call-id="7"'),
    );
    const status = statusWithProblems(cib(node(1, ONLINE, stuck) + node(2, ONLINE)));
    assert.equal(status.nodes[0]?.state, "unclean");
    assert.equal(status.nodes[0]?.reason, "web could not be stopped there");
  });
});

describe("resources", () => {
  test("started, starting, failed, stopped", () => {
    assert.deepEqual(web(cib(node(1, ONLINE, history("web", operation("start", 0)))))?.activities, [
      { node: "n1", role: "Started", failed: false, blocked: false },
    ]);
    const starting = operation("start", 193)
      .replace('op-status="0"', 'op-status="-1"')
      .replace('call-id="5"', 'call-id="-1"');
    assert.equal(web(cib(node(1, ONLINE, history("web", starting))))?.activities[0]?.pending, "starting");
    const failed = web(cib(node(1, ONLINE, history("web", operation("start", 1)))));
    assert.equal(failed?.failed, true);
    const stopped = operation("start", 0) + operation("stop", 0).replace('call-id="5"', 'call-id="6"');
    assert.deepEqual(web(cib(node(1, ONLINE, history("web", stopped))))?.activities, []);
    assert.deepEqual(web(cib(node(1, ONLINE, history("web", operation("monitor", 7)))))?.activities, []);
  });

  test("the settings of a group apply to its members", () => {
    const stopped =
      '<nvpair id="g1" name="target-role" value="Stopped"/><nvpair id="g2" name="is-managed" value="false"/>';
    const found = web(cib(node(1, ONLINE), stopped));
    assert.equal(found?.disabled, true);
    assert.equal(found?.managed, false);
  });

  test("a running resource that is not configured is an orphan", () => {
    const { resources } = statusWithProblems(cib(node(1, ONLINE, history("old", operation("start", 0)))));
    assert.deepEqual(
      resources.filter((one) => one.orphan).map((one) => one.id),
      ["old"],
    );
  });

  test("a failure expires after failure-timeout", () => {
    const timeout = '<nvpair id="g1" name="failure-timeout" value="60s"/>';
    const document = cib(node(1, ONLINE, history("web", operation("start", 1, 'last-rc-change="1000"'))), timeout);
    assert.equal(statusWithProblems(document, undefined, { epochMs: 1_030_000 }).failedOperations.length, 1);
    assert.equal(statusWithProblems(document, undefined, { epochMs: 1_061_000 }).failedOperations.length, 0);
  });
});

const CASES = join(REFERENCE_CASES, "cts");

test("node states match Pacemaker's in nearly all reference cases", { skip: skipReferenceCases }, () => {
  let same = 0;
  let other = 0;
  for (const file of readdirSync(CASES).filter((name) => name.endsWith(".summary"))) {
    const [text = ""] = readFileSync(join(CASES, file), "utf8").split("Transition Summary");
    const document = parseXml(readFileSync(join(CASES, file.replace(".summary", ".xml")), "utf8"));
    const judged = new Map(statusWithProblems(document).nodes.map((one) => [one.name, one.state]));
    for (const [, kind = "", names = ""] of text.matchAll(/\* (Online|OFFLINE): \[ (.*) \]/g)) {
      const wanted = kind === "Online" ? ["online", "shutting-down"] : ["offline"];
      for (const name of names.split(" ")) {
        if (wanted.includes(judged.get(name) ?? "")) same += 1;
        else other += 1;
      }
    }
    for (const [, name = ""] of text.matchAll(/\* Node (\S+): UNCLEAN/g)) {
      if (judged.get(name) === "unclean") same += 1;
      else other += 1;
    }
  }
  assert.ok(same > 1_500 && other / same < 0.02, `${same} nodes alike, ${other} not`);
});

test("an ineffective setting in a configuration from Pacemaker is reported as a problem", () => {
  const monitors = '<op id="a" name="monitor" interval="10s"/><op id="b" name="monitor" interval="10"/>';
  const text = formatXml(cib("")).replace(
    /(<primitive id="web"[^>]*)\/>/,
    `$1><operations>${monitors}</operations></primitive>`,
  );
  const { problems } = statusWithProblems(parseXml(text));
  assert.match(problems.join("\n"), /"a" and "b" are both a monitor every 10.*nothing monitors web/);
});

test("a degraded service runs, and its reason is shown", () => {
  const monitor = operation("monitor", 190, 'exit-reason="half full"').replace('interval="0"', 'interval="1000"');
  const status = statusWithProblems(
    cib(node(1, ONLINE, history("web", operation("start", 0).replace("5", "4") + monitor))),
  );
  const web = status.resources.flatMap(({ members }) => members).find(({ id }) => id === "web");
  assert.ok(web);
  assert.deepEqual(status.failedOperations, []);
  assert.equal(resourceLabel(web).text, "Started n1 (degraded on n1)");
  assert.deepEqual(degradations([web]), [{ resource: "web", node: "n1", reason: "half full", isOutage: false }]);
});

test("cached resource data is invalidated when the defaults change", () => {
  const before = cib(node(1, ONLINE));
  assert.equal(web(before)?.managed, true);
  const element = parseXml(
    '<rsc_defaults><meta_attributes id="d"><nvpair id="m" name="is-managed" value="false"/></meta_attributes></rsc_defaults>',
  );
  const after = applyEdits(before, [{ edit: "put", parent: [{ name: "configuration" }], element }]);
  assert.ok(after.ok);
  assert.equal(web(after.cib)?.managed, false);
});

test("a failed stop counts as blocked as soon as fencing is disabled", () => {
  const before = cib(node(1, ONLINE, history("web", operation("stop", 1))));
  assert.equal(web(before)?.activities[0]?.blocked, false);
  const parent = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "o" }];
  const element = parseXml('<nvpair id="f" name="stonith-enabled" value="false"/>');
  const after = applyEdits(before, [{ edit: "put", parent, element }]);
  assert.ok(after.ok);
  assert.equal(web(after.cib)?.activities[0]?.blocked, true);
});

test("the on-fail of op_defaults decides whether a failed stop makes its node unclean", () => {
  const before = cib(node(1, ONLINE, history("web", operation("stop", 1))));
  assert.equal(states(before)[0], "unclean");

  for (const [name, state] of Object.entries({ stop: "online", monitor: "unclean" })) {
    const element = parseXml(`<op_defaults><meta_attributes id="d">
      <rule id="r" score="0"><op_expression id="e" name="${name}"/></rule>
      <nvpair id="f" name="on-fail" value="Block"/></meta_attributes></op_defaults>`);
    const after = applyEdits(before, [{ edit: "put", parent: [{ name: "configuration" }], element }]);
    assert.ok(after.ok);
    assert.equal(states(after.cib)[0], state);
  }
});

test("the failed stop of an orphan makes its node unclean, unless its on-fail was block", () => {
  const failed = history("gone", operation("stop", 1));
  const stateWith = (histories: string) => states(cib(node(1, ONLINE, histories)))[0];
  assert.equal(stateWith(failed), "unclean");
  assert.equal(stateWith(failed.replace(" class=", ' systole-stop-on-fail="block" class=')), "online");
});

test("after each change, the status equals one computed without caches", () => {
  const meta = (name: string, value: string) =>
    `<meta_attributes id="m-${name}"><nvpair id="m-${name}-1" name="${name}" value="${value}"/></meta_attributes>`;
  const monitor = (id: string, role: string) =>
    `<operations><op id="${id}" name="monitor" interval="5s" role="${role}"/></operations>`;
  const template = (inside: string) =>
    `<template id="t" class="ocf" provider="systole" type="dummy">${inside}</template>`;
  const clone = (inside: string) =>
    `<clone id="c">${inside}<primitive id="db" template="t">${monitor("own", "Promoted")}</primitive></clone>`;
  let now = cib(node(1, ONLINE, history("db", operation("start", 0))));
  let before = statusWithProblems(now);
  for (const changes of [
    [template(""), clone("")],
    [clone(meta("promotable", "true"))],
    [template(meta("target-role", "Stopped"))],
    [template(meta("target-role", "Stopped") + monitor("inherited", "Unpromoted"))],
    [template("")],
  ]) {
    const parent = [{ name: "configuration" }, { name: "resources" }];
    const edited = applyEdits(
      now,
      changes.map((text) => ({ edit: "put", parent, element: parseXml(text) })),
    );
    assert.ok(edited.ok);
    now = edited.cib;
    const status = statusWithProblems(now);
    assert.deepEqual(status, statusWithProblems(structuredClone(now)));
    assert.notDeepEqual(status, before, changes.join());
    before = status;
  }
});
