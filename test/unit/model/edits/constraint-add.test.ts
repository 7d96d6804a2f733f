// Tests `constraint add`: the sentences that it accepts, how they are listed, and the cycles that it refuses.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import fc from "fast-check";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { FORMS } from "../../../../runtime/model/constraint-forms.ts";
import { constraintText } from "../../../../runtime/model/constraint-text.ts";
import { removeConstraint } from "../../../../runtime/model/edits/constraint.ts";
import { addConstraint } from "../../../../runtime/model/edits/constraint-add.ts";
import { newCycle } from "../../../../runtime/model/order-cycles.ts";
import { validateCib } from "../../../../runtime/model/validate.ts";
import { ROOT } from "../../../docs/pages.ts";
import { runs } from "../../../runs.ts";

const promotable = (id: string): string =>
  `<meta_attributes id="${id}-meta"><nvpair id="${id}-promotable" name="promotable" value="true"/></meta_attributes>`;
const CIB = parseXml(`<cib epoch="3" num_updates="0" admin_epoch="0"><configuration><crm_config/>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
<resources><primitive id="web" class="ocf" provider="systole" type="dummy"/>
<clone id="db">${promotable("db")}<primitive id="db-server" class="ocf" provider="systole" type="dummy"/></clone>
<clone id="plain"><primitive id="plain-server" class="ocf" provider="systole" type="dummy"/></clone>
<group id="g"><primitive id="g1" class="ocf" provider="systole" type="dummy"/><primitive id="g2" class="ocf" provider="systole" type="dummy"/></group>
<clone id="kv-clone">${promotable("kv")}<group id="kv-group"><primitive id="kv" class="ocf" provider="systole" type="dummy"/></group></clone></resources>
<constraints/></configuration><status/></cib>`);

const constraints = (cib: Element): readonly Element[] =>
  childNamed(childNamed(cib, "configuration"), "constraints")?.children ?? [];

function withConstraint(cib: Element, sentence: string): Element {
  const result = addConstraint(cib, sentence.split(" "));
  assert.ok("edits" in result, "refused" in result ? result.refused : "");
  const edited = applyEdits(cib, result.edits);
  assert.ok(edited.ok, edited.ok ? "" : edited.reason);
  const errors = validateCib(edited.cib).filter((problem) => problem.severity === "error");
  assert.deepEqual(errors, []);
  return edited.cib;
}

describe("constraints in sentence syntax", () => {
  for (const [form] of FORMS.filter(([one]) => !/ (rule|unpromoted) /.test(one))) {
    test(`"${form}" is listed as it was said`, () => {
      assert.deepEqual(constraints(withConstraint(CIB, form)).map(constraintText), [form]);
    });
  }

  test("a new sentence about the same subject replaces the old constraint, and keeps its id", () => {
    const sentences = ["web prefers n1 5", "web avoids n1 6", "web only-on n1", "web only-on n2 n3", "web with db"];
    const cib = [...sentences, "web apart-from db"].reduce(withConstraint, CIB);
    const found = constraints(cib).map((one) => `${one.attributes["id"]}: ${constraintText(one)}`);
    const wanted = ["web-avoids-n1: web avoids n1 6", "web-only-on-n2-n3: web only-on n2 n3"];
    assert.deepEqual(found, [...wanted, "web-apart-from-db: web apart-from db"]);
  });

  test("constraints from other tools are shown as sentences too", () => {
    const words = (xml: string): string => constraintText(parseXml(xml));
    const sets =
      '<resource_set id="a"><resource_ref id="x"/><resource_ref id="y"/></resource_set><resource_set id="b"><resource_ref id="z"/></resource_set>';
    assert.equal(words(`<rsc_order id="o" kind="Optional">${sets}</rsc_order>`), "x, y before z (if both start)");
    const rule =
      '<rule id="r" score="-INFINITY" boolean-op="or"><expression id="e" attribute="pingd" operation="lt" value="1"/><expression id="f" attribute="pingd" operation="not_defined"/></rule>';
    const location = `<rsc_location id="l" rsc="x">${rule}</rsc_location>`;
    assert.equal(words(location), "x never-on nodes where pingd lt 1 or not_defined pingd");
    const colocation = '<rsc_colocation id="c" rsc="x" with-rsc="y" with-rsc-role="Master" score="INFINITY"/>';
    assert.equal(words(colocation), "x with promoted y");
  });
});

/** Adds the sentences in order, and returns the constraints as they are listed. */
const listed = (...sentences: string[]): string[] =>
  constraints(sentences.reduce(withConstraint, CIB)).map(constraintText);

/** Adds the sentences in order. Returns the code with which the last is refused, or "circle" if it closes a cycle. */
function refusal(...sentences: string[]): string | undefined {
  const before = sentences.slice(0, -1).reduce(withConstraint, CIB);
  const result = addConstraint(before, sentences.slice(-1));
  if ("refused" in result) return result.code;
  return newCycle(before, sentences.slice(-1).reduce(withConstraint, before)) && "circle";
}

describe("the member of a clone", () => {
  test("stands for its clone in every form", () => {
    const sentences = ["web with promoted kv", "promoted kv before web", "kv-group prefers n1 5", "kv:0 only-on n1"];
    assert.deepEqual(listed(...sentences, "kv with-ticket a", "kv rule score=5 defined x"), [
      ...["web with promoted kv-clone", "promoted kv-clone before web", "kv-clone prefers n1 5", "kv-clone only-on n1"],
      ...["kv-clone with-ticket a", "kv-clone prefers nodes where defined x 5"],
    ]);
    assert.equal(refusal("kv-clone before kv"), "same");
  });

  test("in an existing constraint is flagged, and repeating the command corrects it", () => {
    const old = element("rsc_colocation", { id: "c", rsc: "web", "with-rsc": "kv", score: "INFINITY" });
    const edited = applyEdits(CIB, [
      { edit: "put", parent: [{ name: "configuration" }, { name: "constraints" }], element: old },
    ]);
    assert.ok(edited.ok);
    const flagged = (cib: Element) => validateCib(cib).filter(({ code }) => code === "clone-member");
    assert.match(flagged(edited.cib)[0]?.text ?? "", /^kv is inside kv-clone\. Use kv-clone\./);
    assert.deepEqual(flagged(withConstraint(edited.cib, "web with kv")), []);
  });
});

describe("two orders between the same resources", () => {
  for (const pair of [
    ["db before web", "stop of web before stop of db"],
    ["stop of web before stop of db", "db before web"],
    ["db before web symmetrical=false", "stop of db before stop of web symmetrical=false"],
    ["db before web", "web before promoted db"],
  ]) {
    test(`stand together: ${pair.join(", ")}`, () => assert.deepEqual(listed(...pair), pair));
  }

  for (const pair of [
    ["db before web", "web before db"],
    ["promoted db before web", "web before db"],
    ["db before web", "stop of db before stop of web"],
    ["db before web", "stop of db before stop of web symmetrical=false"],
  ]) {
    test(`are a cycle: ${pair.join(", ")}`, () => assert.equal(refusal(...pair), "circle"));
  }
});

describe("a new order", () => {
  test("is refused if it closes a cycle, which is named", () => {
    assert.match(
      newCycle(CIB, withConstraint(CIB, "g2 before g1"))?.text ?? "",
      /g1 -> g2 -> g1 \(group g, g2-before-g1\)/,
    );
    assert.equal(refusal("web before db", "db before g", "g before web"), "circle");
    assert.equal(refusal("g2 before web", "web before g1"), "circle");
    assert.equal(refusal("stop of g1 before stop of g2 symmetrical=false"), "circle");
    assert.equal(refusal("g1 before web", "web before g2"), undefined);
  });

  test("is accepted beside an existing cycle", () => {
    const old = parseXml('<rsc_order id="old" first="g2" then="g1"/>');
    const edited = applyEdits(CIB, [
      { edit: "put", parent: [{ name: "configuration" }, { name: "constraints" }], element: old },
    ]);
    assert.ok(edited.ok);
    assert.equal(newCycle(edited.cib, withConstraint(edited.cib, "web before g")), undefined);
    assert.ok("edits" in removeConstraint(edited.cib, "g2 before g1"));
  });

  test("cannot promote or demote a resource that is not promotable", () => {
    for (const order of ["promoted plain before web", "db after promoted web", "stop of web before demote of g1"])
      assert.equal(refusal(order), "not-promotable", order);
  });
});

describe("location rules", () => {
  test("an unknown node is a warning", () => {
    const notes = (node: string) => {
      const result = addConstraint(CIB, [`web rule score=1 defined a and (defined b or #uname eq ${node})`]);
      return "notes" in result ? result.notes : undefined;
    };
    assert.match(notes("n9")?.join() ?? "", /no node "n9"/);
    assert.deepEqual(notes("N1"), []);
  });

  const PING = "web never-on nodes where not_defined pingd or pingd lt 1";
  for (const [typed, shown] of [
    ["web rule score=-INFINITY not_defined pingd or pingd lt 1", PING],
    ["web rule -inf: not_defined pingd or pingd lt 1", PING],
    ["web never-on nodes where pingd not_defined or (pingd lt 1)", PING],
    ["web rule score-attribute=pingd defined pingd", "web prefers nodes where defined pingd by pingd"],
    ["web rule pingd: pingd number:gt 0", "web prefers nodes where pingd gt number 0 by pingd"],
    ["kv rule $role=Master score=-5 #uname eq n1", "promoted kv-clone avoids nodes where #uname eq n1 5"],
    ["promoted kv never-on nodes where #uname ne n1", "promoted kv-clone never-on nodes where #uname ne n1"],
    ["web rule score=1 site eq 'New  York'", 'web prefers nodes where site eq "New  York" 1'],
    ["web rule 1: date spec hours=9-16 weekdays=1-5", "web prefers nodes where date-spec hours=9-16 weekdays=1-5 1"],
    [
      "web avoids nodes where date in_range 2026-03-01 to duration days=2",
      "web avoids nodes where date in_range 2026-03-01 to duration days=2 100",
    ],
  ] as const) {
    test(typed, () => {
      assert.deepEqual(listed(typed), [shown]);
      assert.deepEqual(listed(typed, shown), [shown], "the listed form is the same constraint");
      assert.ok("edits" in removeConstraint(withConstraint(CIB, typed), typed));
    });
  }

  test("the examples of the manual are accepted, and both columns are equivalent", () => {
    const page = readFileSync(join(ROOT, "docs/operate/constraints.md"), "utf8");
    const rows = [...page.matchAll(/^\| `([^`]+ nodes where [^`]+)` \| `([^`]+)` \|$/gm)];
    assert.ok(rows.length > 0);
    for (const [, shown = "", typed = ""] of rows) assert.deepEqual(listed(typed), [shown]);
    for (const [, condition] of page.matchAll(/`(date[ -][^`]+)`/g))
      withConstraint(CIB, `web rule score=1 ${condition}`);
  });

  test("another score replaces a rule, another condition does not", () => {
    const [one, other] = ["web prefers nodes where a gt 1 5", "web prefers nodes where a gt 2 5"];
    assert.deepEqual(listed("web rule score=1 a gt 1", other, one), [one, other]);
  });

  for (const rule of [
    ...[
      "not_defined pingd",
      "score=1 score-attribute=a defined a",
      "score=high defined a",
      "role=boss score=1 defined a",
    ],
    ...[
      "score=1 a eq b and c eq d or e eq f",
      "score=1 (defined a",
      "score=1 a lt",
      "score=1 a eq New York",
      "score=1 a eq 'b",
    ],
    ...[
      "score=1 date gt 2026-02-30",
      "score=1 date-spec hours=22-6",
      "score=1 date-spec hour=1",
      "score=1 date-spec weekdays=0",
      "score=1 date-spec months=6-13",
      "score=1 gen gt integer abc",
      "score=1 gen number:gt 1x",
      `score=1 ${"(".repeat(5_000)}`,
    ],
  ]) {
    test(`refused: ${rule.slice(0, 50)}`, () => assert.equal(refusal(`web rule ${rule}`), "rule"));
  }

  test("any input is refused, or is valid and is listed as an equivalent sentence", () => {
    const junk = fc.constantFrom(..."and or ( ) date lt to duration number defined by = \" ' \\ 5 a:".split(" "));
    const text = fc.string({ unit: fc.constantFrom(..."a1 \"'\\()=:é\n", "and", "date", "param{a}"), maxLength: 3 });
    const value = fc.oneof(
      text.map((one) => JSON.stringify(one)),
      fc.constantFrom("a", "1", "#uname", "meta{a}"),
    );
    const { condition } = fc.letrec<{ condition: string; term: string }>((tie) => ({
      term: fc.oneof(
        { maxDepth: 3 },
        fc.tuple(value, fc.constantFrom("eq", "lt version", "integer:gte"), value).map((words) => words.join(" ")),
        value.map((name) => `defined ${name}`),
        fc.constantFrom("date lt 2026-03-01", "date in_range to '2026-03-01 08:00:00'", "date-spec hours=-6"),
        tie("condition").map((inner) => `(${inner})`),
      ),
      condition: fc
        .tuple(fc.array(tie("term"), { minLength: 1, maxLength: 3 }), fc.constantFrom(" and ", " or "))
        .map(([terms, operator]) => terms.join(operator)),
    }));
    let acceptedCount = 0;
    const property = fc.property(condition, fc.option(junk, { freq: 2 }), fc.nat(), (rule, damage, place) => {
      const at = place % rule.length;
      const sentence = `web rule score=7 ${damage === null ? rule : `${rule.slice(0, at)} ${damage} ${rule.slice(at)}`}`;
      if (refusal(sentence) !== undefined) return;
      acceptedCount += 1;
      const result = constraints(withConstraint(CIB, sentence));
      assert.deepEqual(
        result.map(constraintText).flatMap((shown) => constraints(withConstraint(CIB, shown))),
        result,
      );
    });
    fc.assert(property, { seed: 31, numRuns: runs(1_000) });
    assert.ok(acceptedCount > runs(1_000) / 5);
  });
});
