import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { cycleWarnings } from "../../../runtime/model/order-cycles.ts";
import { runToCompletion } from "../../../runtime/model/steps.ts";
import { validateCib } from "../../../runtime/model/validate.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { REFERENCE_CASES, skipReferenceCases } from "../../reference-cases.ts";
import { runs } from "../../runs.ts";
import { statusWithProblems } from "../advice/examined.ts";

const primitives = (...ids: string[]): string =>
  ids.map((id) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`).join("");
const meta = (id: string, name: string, value: boolean): string =>
  `<meta_attributes id="${id}-meta"><nvpair id="${id}-${name}" name="${name}" value="${value}"/></meta_attributes>`;
const order = (first: string, next: string, more = ""): string =>
  `<rsc_order id="${first}-${next}" first="${first}" then="${next}" ${more}/>`;

const RESOURCES = `${primitives("a", "b")}<group id="g">${primitives("g1", "g2")}</group>
<group id="u">${meta("u", "ordered", false)}${primitives("u1", "u2")}</group>
<clone id="c">${primitives("c1")}</clone><clone id="p">${meta("p", "promotable", true)}${primitives("p1")}</clone>
<clone id="h"><group id="hg">${primitives("h1", "h2")}</group></clone>
<clone id="q">${meta("q", "globally-unique", true)}${primitives("q1")}</clone>`;

/** One node, on which everything has to start, or everything has to stop. */
function cibWith(orders: string, resources = RESOURCES, phase: "start" | "stop" = "start"): Element {
  const history = ["a", "b", "g1", "g2", "u1", "u2", "c1", "p1", "h1", "h2", "q1:0"].map((id) => {
    const code = phase === "start" ? 7 : id === "p1" ? 8 : 0;
    const key = `1:1:${code}:00000000-0000-0000-0000-000000000000`;
    return `<lrm_resource id="${id}" class="ocf" provider="systole" type="dummy"><lrm_rsc_op id="${id}_last_0" operation="monitor" interval="0" call-id="1" op-status="0" rc-code="${code}" transition-key="${key}" transition-magic="0:${code};${key}"/></lrm_resource>`;
  });
  return parseXml(`<cib epoch="1" num_updates="0" admin_epoch="0" have-quorum="1"><configuration><crm_config><cluster_property_set id="options">
<nvpair id="fencing" name="stonith-enabled" value="false"/><nvpair id="stop" name="stop-all-resources" value="${phase === "stop"}"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"><instance_attributes id="n1"><nvpair id="score" name="master-p1" value="5"/></instance_attributes></node></nodes>
<resources>${resources}</resources><constraints>${orders}</constraints><tags><tag id="t"><obj_ref id="a"/><obj_ref id="u1"/></tag></tags></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>${history.join("")}</lrm_resources></lrm></node_state></status></cib>`);
}

const cyclesOf = (cib: Element): readonly string[] =>
  runToCompletion(cycleWarnings(childNamed(cib, "configuration") ?? cib));

function blocksScheduler(orders: string): boolean {
  return (["start", "stop"] as const).some((phase) =>
    schedule(cibWith(orders, RESOURCES, phase), {
      nowEpochSeconds: 1_000,
      md5Hex,
      timeZoneOffsetMinutes: () => 0,
    }).problems.some(({ code }) => code === "order-circle"),
  );
}

test("a cycle is one warning of the validation, and a problem in the status", () => {
  const cib = cibWith(order("a", "b") + order("b", "g") + order("g", "a"));
  const [problem, ...others] = validateCib(cib);
  assert.deepEqual([problem?.severity, problem?.code, problem?.id, others], ["warning", "order-cycle", "g-a", []]);
  assert.match(problem?.text ?? "", /a -> b -> g -> g1 -> a \(a-b, b-g, group g, g-a\)/);
  assert.ok(statusWithProblems(cib).problems.includes(problem?.text ?? ""));
});

const STOPS = 'first-action="stop" symmetrical="false"';
for (const [isCycle, ...orders] of [
  [true, order("g2", "g1")],
  [false, order("g2", "g1", 'kind="Optional"')],
  [false, order("g2", "g1", 'kind="Serialize"')],
  [true, order("g1", "g2", STOPS)],
  [true, order("t", "c"), order("c", "u")],
  [true, order("p", "a", 'first-action="promote" then-action="start"'), order("a", "p")],
  [false, order("p", "a"), order("a", "p", 'then-action="promote"')],
  [false, order("a", "b", 'symmetrical="false"'), order("a", "b", STOPS).replace("a-b", "stops")],
  [
    false,
    order("a", "b", 'first-action="stop" then-action="start"'),
    order("b", "a", 'first-action="stop" then-action="start"'),
  ],
  [false, order("u2", "u1")],
  [true, order("g1", "g")],
  [false, order("a", "a")],
  [false, order("g", "g1", 'symmetrical="false"')],
  [false, order("g1", "a"), order("a", "g2")],
  [true, order("h1", "a"), order("a", "h2")],
  [true, order("h", "a"), order("a", "h2")],
  [true, order("h1", "h2")],
  [false, order("hg", "a"), order("a", "h")],
  [false, order("q1", "a"), order("a", "q")],
] as const) {
  test(`${isCycle ? "a cycle" : "no cycle"}, as for the scheduler: ${orders.join("")}`, () => {
    assert.equal(blocksScheduler(orders.join("")), isCycle);
    assert.equal(cyclesOf(cibWith(orders.join(""))).length, Number(isCycle));
  });
}

test("random orders: a cycle is reported only if it blocks the scheduler", () => {
  const id = fc.constantFrom("a", "b", "g", "g1", "g2", "u", "u1", "u2", "c", "p", "t", "c1", "p1", "h", "h1", "h2");
  const options = fc.constantFrom("", "", 'kind="Optional"', 'kind="Serialize"', 'symmetrical="false"');
  const actions = fc.constantFrom("", "", 'first-action="stop"', 'then-action="promote"');
  const plain = fc
    .tuple(id, id, options, actions)
    .map(([first, next, ...more]) => `first="${first}" then="${next}" ${more.join(" ")}>`);
  const set = fc
    .tuple(
      fc.uniqueArray(id, { minLength: 1, maxLength: 2 }),
      fc.constantFrom("", 'sequential="false"', 'sequential="false" require-all="false"'),
    )
    .map(
      ([ids, more]) =>
        `<resource_set id="ID" ${more}>${ids.map((one) => `<resource_ref id="${one}"/>`).join("")}</resource_set>`,
    );
  const withSets = fc
    .tuple(options, fc.array(set, { minLength: 1, maxLength: 2 }))
    .map(([more, sets]) => `${more}>${sets.join("")}`);
  let cycleCount = 0;
  const property = fc.property(fc.array(fc.oneof(plain, withSets), { minLength: 2, maxLength: 4 }), (bodies) => {
    const orders = bodies
      .map((body) => `<rsc_order id="ID" ${body}</rsc_order>`)
      .join("")
      .replace(/ID/g, (_, at) => `id${at}`);
    if (cyclesOf(cibWith(orders)).length === 0) return;
    cycleCount += 1;
    assert.ok(blocksScheduler(orders), orders);
  });
  fc.assert(property, { seed: 31, numRuns: runs(200) });
  assert.ok(cycleCount > 0);
});

test("a cycle of 10,000 resources is found, and named briefly", () => {
  const ids = Array.from({ length: 10_000 }, (_, at) => `r${at}`);
  const orders = ids.map((id, at) => order(id, `r${(at + 1) % ids.length}`));
  const [text = "", ...others] = cyclesOf(cibWith(orders.join(""), primitives(...ids)));
  assert.match(text, /r10 -> 9989 more -> r0 /);
  assert.deepEqual(others, []);
});

test("Pacemaker's reference cases have no cycle", { skip: skipReferenceCases }, () => {
  const path = join(REFERENCE_CASES, "cts");
  const found = readdirSync(path).filter(
    (name) => name.endsWith(".xml") && cyclesOf(parseXml(readFileSync(join(path, name), "utf8"))).length > 0,
  );
  assert.deepEqual(found, []);
});
