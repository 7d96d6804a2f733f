import assert from "node:assert/strict";
import { test } from "node:test";
import { diffWithout } from "../../../runtime/client/change/redacted-diff.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";

const resource = (name: string, value: string): string =>
  `<primitive id="db" class="ocf" provider="systole" type="db"><instance_attributes id="set"><nvpair id="pair" name="${name}" value="${value}"/></instance_attributes></primitive>`;
const cib = (resources: string) =>
  parseXml(`<cib><configuration><resources>${resources}</resources></configuration></cib>`);
const diff = (before: string, after: string) =>
  diffWithout(new Set(["pin"]), { before: cib(before), after: cib(after) });

test("an added or removed resource is shown with its parameters", () => {
  for (const [before, after, kind] of [
    ["", resource("port", "5432"), "added"],
    [resource("port", "5432"), "", "removed"],
  ] as const) {
    const [entry] = diff(before, after).entries;
    assert.equal(entry?.kind, kind);
    assert.equal(entry.contents.at(-1), '  port="5432"');
  }
});

test("a secret is never shown, and its change is never left out", () => {
  for (const [name, value] of [
    ["pin", "SECRET"],
    ["password", "SECRET"],
    ["url", "postgres://app:SECRET@db/"],
  ] as const) {
    const [one, other] = [resource(name, value), resource(name, value.replace("SECRET", "SECRET2"))];
    for (const { entries } of [diff("", one), diff(one, ""), diff(one, other), diff(one, resource("port", "1"))]) {
      assert.equal(entries.length, 1);
      assert.doesNotMatch(JSON.stringify(entries), /SECRET/);
    }
  }
});

test("a value cannot reorder the line that shows it", () => {
  assert.doesNotMatch(JSON.stringify(diff(resource("a", "1"), resource("a", "\u202E1"))), /\u202E/);
});

test("the differences beyond the limit are counted", () => {
  const many = Array.from({ length: 1_005 }, (_, at) => `<primitive id="r${at}"/>`).join("");
  const { entries, omitted } = diff("", many);
  assert.deepEqual([entries.length, omitted], [1_000, 5]);
});
