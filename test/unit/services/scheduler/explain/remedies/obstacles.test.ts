// Tests that the advice of `systole resource why` never leads with a dangerous change, such as disabling fencing or
// deleting a constraint. `why` asks about the resource web, in a cluster with the node n1 and the given lines.

import assert from "node:assert/strict";
import { test } from "node:test";
import { reportOn } from "../../../../../../runtime/client/explain.ts";
import { reportLines } from "../../../../../../runtime/services/scheduler/explain/format-report.ts";
import { cibFromLines } from "../../../../../golden/scheduler/cib-text.ts";
import { location, service, settledCluster } from "../../../../advice/forecast/fixtures.ts";
import { withUnready } from "../../../../advice/standbys/fixtures.ts";
import { agentWith, installed } from "../../../../model/plugins/third-party.ts";

const primitive = (id: string, type = "Dummy"): string =>
  `<primitive id="${id}" class="ocf" provider="pacemaker" type="${type}"/>`;
const UNFENCED = "property stonith-enabled=false";
const PING = `<clone id="ping-clone">${primitive("ping", "ping")}</clone>`;
const RULE = `<rsc_location id="web-connected" rsc="web"><rule id="r" score="-INFINITY" boolean-op="or"><expression id="r1" attribute="pingd" operation="not_defined"/><expression id="r2" attribute="pingd" operation="lte" value="0"/></rule></rsc_location>`;

/** What `resource why web` says. */
function why(...lines: readonly string[]): string {
  const cib = cibFromLines(["nodes n1", primitive("web"), ...lines].join("\n"));
  const report = reportOn(cib, 1_000_600, { resource: "web", brief: true });
  return reportLines(report)
    .map(({ text }) => text)
    .join("\n");
}

test("without a fence device, the advice is to add one", () => {
  const text = why("property stonith-enabled=true");
  assert.match(text, /^Nothing starts without a fence device\. Add one: systole fence-device create$/m);
  assert.doesNotMatch(text, /property set/);
});

test("a ping rule is never offered for deletion", () => {
  const banned = '<rsc_location id="no-ping" rsc="ping-clone" node="n1" score="-INFINITY"/>';
  const cases = [
    [why(UNFENCED, PING, RULE), /^web is waiting for the first ping result \(pingd\)\.$/m],
    [why(UNFENCED, PING, RULE, "score pingd n1 0"), /pingd is 0\)\. Check the network of n1/],
    [why(UNFENCED, PING, RULE, banned), /ping does not run on n1/],
  ] as const;
  for (const [text, wanted] of cases) {
    assert.match(text, wanted);
    assert.doesNotMatch(text, /constraint remove/);
  }
});

test("any plugin can declare that it publishes the ping result", () => {
  const ping = PING.replace('provider="pacemaker" type="ping"', 'provider="systole" type="acme"');
  const cib = cibFromLines(["nodes n1", primitive("web"), UNFENCED, ping, RULE].join("\n"));
  const isPending = [{}, { pingParameter: "target" }].map((traits) => {
    const report = reportOn(installed(cib, agentWith(traits)), 1_000_600, { resource: "web", brief: true });
    return JSON.stringify(report).includes('"ping-pending"');
  });
  assert.deepEqual(isPending, [false, true]);
});

test("a lost carrier is named, and no ban is offered against it", () => {
  const dark = ["node n2", "resource-default follow-carrier=true", "score systole-carrier-web n1 down"];
  const text = why(UNFENCED, ...dark, "ran web start n2 0");
  assert.match(text, /Check the cable and the switch of n1/);
  assert.doesNotMatch(text, /resource move/);
});

test("another constraint is to be reviewed before it is deleted", () => {
  assert.match(
    why(UNFENCED, RULE),
    /first review web-connected \(systole constraint list\).*constraint remove web-connected/,
  );
});

test("an order that waits for the promotion of a plain clone names the missing option", () => {
  const order = '<rsc_order id="o" first="drbd-all" first-action="promote" then="web" then-action="start"/>';
  const text = why(UNFENCED, `<clone id="drbd-all">${primitive("drbd")}</clone>`, order);
  assert.match(text, /- drbd-all is not promotable\. Set promotable=true/);
});

test("an unmanaged member that holds a resource back is to be managed again, and the order is kept", () => {
  const lines = [
    ...[UNFENCED, "nodes n1 n2", "primitive db", "primitive fs", "primitive app is-managed=false", "group g of fs app"],
    ...["order db then g", "location db on n2 5", "ran db start n2 0", "ran fs start n2 0", "ran app start n2 0"],
  ];
  const report = reportOn(cibFromLines(lines.join("\n")), 1_000_600, { resource: "db" });
  const text = reportLines(report)
    .map((line) => line.text)
    .join("\n");

  assert.match(text, /resource update app --meta is-managed=/);
  assert.doesNotMatch(text, /constraint remove/);
});

test("a blocked stop names the dependent as such", () => {
  const lines = ["node n2 standby", "primitive app", "order web then app", "ran web start n2 0", "ran app stop n2 1"];

  assert.match(why(UNFENCED, ...lines), /app, which depends on it/);
});

for (const resource of ["db", "web"])
  test(`no move of ${resource} is advised to a node that cannot start db`, () => {
    const constraints = `${location("db", "n1", 100)}<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY"/>`;
    const { cib } = settledCluster({ resources: service("db") + service("web"), constraints }).node(1).machine;
    const [instance] = reportOn(withUnready(cib, ["n2"]), 1_000_600, { resource }).instances;

    const advice = instance.nodes.flatMap(({ node, changes }) =>
      changes.map(({ none }) => `${node} ${none?.code ?? "change"}`),
    );
    assert.deepEqual(advice, ["n2 preflight", "n3 change"]);
  });
