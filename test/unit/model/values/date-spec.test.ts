// A table of calendar patterns: whether a moment matches, and otherwise whether it is too early or too late.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import {
  type DateSpec,
  dateHolds,
  dateSpecOf,
  liesAhead,
  nextPossibleChange,
  specMatches,
} from "../../../../runtime/model/values/rule-dates.ts";
import type { Clock } from "../../../../runtime/model/values/rule-input.ts";

/** A Saturday in the last week of 2020. */
const NOW_EPOCH_SECONDS = Date.parse("2021-01-02T10:20:30Z") / 1000;

/** Of two attributes that do not match, the earlier one in this list decides. */
const NOW = Object.entries({
  years: 2021,
  months: 1,
  monthdays: 2,
  hours: 10,
  minutes: 20,
  seconds: 30,
  yeardays: 2,
  weekyears: 2020,
  weeks: 53,
  weekdays: 6,
});

function describe(spec: DateSpec, clock: Clock): string {
  if (specMatches(spec, clock)) return "matches";
  if (liesAhead(spec, clock)) return "before";
  return spec.some(({ to }) => to === -Infinity) ? "malformed" : "after";
}

function verdictOn(attributes: Record<string, string>, zoneMinutes = 0): string {
  const clock = { nowEpochSeconds: NOW_EPOCH_SECONDS, zoneMinutes };
  const pattern = element("date_spec", attributes);
  const verdict = describe(dateSpecOf(pattern), clock);

  assert.equal(
    dateHolds(element("date_expression", { operation: "date_spec" }, [pattern]), clock),
    verdict === "matches",
  );
  return verdict;
}

const PATTERNS: readonly (readonly [
  description: string,
  pattern: Record<string, string>,
  verdict: string,
  zoneMinutes?: number,
])[] = [
  ["no attributes", {}, "matches"],
  ["unknown attributes", { id: "spec", moon: "9" }, "matches"],
  ["the ends of ranges", { hours: "10-17", minutes: "0-20" }, "matches"],
  ["open ranges", { hours: "9-", minutes: "-30" }, "matches"],
  ["one of two ranges", { years: "2021", hours: "-9" }, "after"],
  ["a reversed range around now", { hours: "22-6" }, "before"],
  ["a reversed range in the past", { hours: "9-6" }, "after"],
  ["an empty range", { hours: "" }, "malformed"],
  ["an invalid year and a later hour", { years: "soon", hours: "11" }, "malformed"],
  ["a later year and an invalid hour", { years: "2022", hours: "noon" }, "before"],
  ["local time", { monthdays: "1", hours: "23" }, "matches", -660],
];

for (const [description, pattern, verdict, zoneMinutes] of PATTERNS) {
  test(`date_spec: ${description}`, () => assert.equal(verdictOn(pattern, zoneMinutes), verdict));
}

for (const [index, [name, value]] of NOW.entries()) {
  test(`date_spec: ${name}, alone and against other attributes`, () => {
    const verdicts = [value - 1, value, value + 1].map((wanted) => verdictOn({ [name]: `${wanted}` }));
    assert.deepEqual(verdicts, ["after", "matches", "before"]);

    for (const [other, current] of NOW.slice(index + 1)) {
      assert.equal(verdictOn({ [other]: `${current - 1}`, [name]: `${value + 1}` }), "before", other);
      assert.equal(verdictOn({ [other]: `${current + 1}`, [name]: `${value - 1}` }), "after", other);
    }
  });
}

test("a date_spec may change at the next full minute, or at the next second if it restricts seconds", () => {
  const waitSeconds = (attributes: Record<string, string>, now = NOW_EPOCH_SECONDS) =>
    nextPossibleChange(dateSpecOf(element("date_spec", attributes)), now) - now;

  assert.equal(waitSeconds({ hours: "9-17" }), 30);
  assert.equal(waitSeconds({ hours: "9-17" }, NOW_EPOCH_SECONDS + 30), 60);
  assert.equal(waitSeconds({ hours: "9-17", seconds: "0-9" }), 1);
});
