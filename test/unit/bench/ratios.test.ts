// The table and the chart of `npm run bench -- all`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SaxesParser } from "saxes";
import { ratioChart, ratioTable } from "../../bench/all/ratios.ts";
import { type Comparison, mergeRuns } from "../../bench/comparison.ts";

const compared = (ours: number, theirs: number, more: Partial<Comparison> = {}) => ({
  name: "Start",
  peer: "Other",
  unit: "ms",
  runs: 3,
  handicap: "It polls.",
  ours,
  theirs,
  ...more,
});

/** Parses the SVG chart into its bars and texts. Throws if the chart is not well-formed. */
function read(chart: string) {
  const bars: { kind: string; left: number; right: number }[] = [];
  const texts: string[] = [];
  const parser = new SaxesParser();
  parser.on("opentag", ({ name, attributes: { class: kind = "", x, width } }) => {
    if (name === "rect" && kind !== "back") bars.push({ kind, left: Number(x), right: Number(x) + Number(width) });
  });
  parser.on("text", (text) => void texts.push(text));
  parser.write(chart).close();
  return { bars, texts };
}

test("the table has both figures, and says which is better by how much", () => {
  const unfinished = compared(12, 60, { isPeerUnfinished: true });
  const table = ratioTable([compared(1326.4, 13_859), compared(0.1734, 0.1), compared(100, 103), unfinished]);
  assert.deepEqual(table.trimEnd().split("\n").slice(2), [
    "| Start | 1,326 ms | Other | 13,859 ms | 3 | 10× better | It polls. |",
    "| Start | 0.173 ms | Other | 0.1 ms | 3 | 1.7× worse | It polls. |",
    "| Start | 100 ms | Other | 103 ms | 3 | equal | It polls. |",
    "| Start | 12 ms | Other | over 60 ms | 3 | over 5.0× better | It polls. |",
  ]);
});

test("the runs of one measurement make one row, with the medians", () => {
  const unfinished = compared(2, 60, { isPeerUnfinished: true });
  const runs = [compared(9, 20), compared(1, 1, { peer: "Third" }), compared(1, 10), unfinished];
  const merged = mergeRuns(runs).map((comparison) => ({ ...comparison, handicap: "It polls." }));
  assert.deepEqual(ratioTable(merged).trimEnd().split("\n").slice(2), [
    "| Start | 2 ms | Other | over 20 ms | 9 | over 10× better | It polls. |",
    "| Start | 1 ms | Third | 1 ms | 3 | equal | It polls. |",
  ]);
});

test("fewer than three runs give no ratio and no bar", () => {
  const rows = [compared(1, 10, { runs: 2 })];
  assert.doesNotMatch(ratioTable(rows), /×/);
  assert.deepEqual(read(ratioChart(rows)).bars, []);
});

test("a peer that did not finish is never called better", () => {
  assert.match(ratioTable([compared(90, 60, { isPeerUnfinished: true })]), /\| unknown \|/);
});

test("bars are logarithmic, and a loss is as long as a win of the same factor", () => {
  const [win, loss, great] = read(ratioChart([compared(1, 10), compared(10, 1), compared(1, 1_000)])).bars;
  assert.ok(win && loss && great);
  assert.deepEqual([win.kind, loss.kind, great.kind], ["better", "worse", "better"]);
  assert.deepEqual([loss.right, great.left], [win.left, win.left]);
  const length = win.right - win.left;
  assert.ok(length > 20, `${length} pixels`);
  assert.deepEqual([loss.right - loss.left, great.right - great.left], [length, 3 * length]);
});

test("the chart says in words what its bars show, and names stay text", () => {
  const { texts } = read(ratioChart([compared(3, 2, { name: "<b> & co" })]));
  assert.ok(texts.includes("<b> & co, compared with Other: 1.5× worse."));
  assert.ok(texts.includes("<b> & co") && texts.includes("1.5× worse") && texts.includes("It polls."));
  assert.deepEqual(read(ratioChart([])).bars, []);
});
