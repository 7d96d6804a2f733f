// The comparisons with peers as ratios: a Markdown table, and a chart in SVG.

import type { Comparison } from "../comparison.ts";

export interface Row extends Comparison {
  readonly handicap: string;
}

/** A single run can be off by a factor of two, and two runs do not show which one is. */
const MIN_RUNS = 3;

const hasRatio = ({ runs = 1 }: Comparison): boolean => runs >= MIN_RUNS;

/** Above 1, Systole is better. */
const ratioOf = ({ ours, theirs }: Comparison): number => theirs / ours;

/** Three significant digits, but all of a whole number. */
const figure = (value: number): string =>
  (value >= 100 ? Math.round(value) : Number(value.toPrecision(3))).toLocaleString("en-US");

/** "12× better", "1.4× worse" */
function verdict(comparison: Comparison): string {
  if (!hasRatio(comparison)) return "too few runs";

  const ratio = ratioOf(comparison);
  const factor = Math.max(ratio, 1 / ratio);
  const text = factor >= 9.95 ? factor.toFixed(0) : factor.toFixed(1);
  if (comparison.isPeerUnfinished) return ratio > 1 ? `over ${text}× better` : "unknown";
  return text === "1.0" ? "equal" : `${text}× ${ratio > 1 ? "better" : "worse"}`;
}

export function ratioTable(comparisons: readonly Row[]): string {
  const rows = comparisons.map((comparison) => {
    const { name, peer, ours, theirs, unit, runs = 1, handicap, isPeerUnfinished } = comparison;
    const their = `${isPeerUnfinished ? "over " : ""}${figure(theirs)} ${unit}`;
    return `| ${name} | ${figure(ours)} ${unit} | ${peer} | ${their} | ${runs} | ${verdict(comparison)} | ${handicap} |\n`;
  });
  return `| less is better | Systole | peer | the peer's figure | runs | Systole is | the peer's handicap |\n|---|--:|---|--:|--:|--:|---|\n${rows.join("")}`;
}

/** In pixels. */
const LAYOUT = {
  width: 890,
  top: 56,
  line: 20,
  row: 38,
  bar: 12,
  margin: 14,
  peer: 315,
  plotLeft: 495,
  plotRight: 755,
};

/**
 * The chart brings its own background, so it is legible on a page whose theme is not that of the system. Blue and
 * orange differ for the colour-blind too.
 */
const STYLE = `text{font:13px system-ui,sans-serif;fill:#1f2328}.title{font-weight:600}.muted{fill:#59636e}.note{font-size:11px}.back{fill:#fff}
.grid{stroke:#d1d9e0}.axis{stroke:#59636e}.better{fill:#0969da}.worse{fill:#bc4c00}
@media(prefers-color-scheme:dark){text{fill:#f0f6fc}.muted{fill:#9198a1}.back{fill:#0d1117}
.grid{stroke:#3d444d}.axis{stroke:#9198a1}.better{fill:#4493f8}.worse{fill:#f0883e}}`;

const TITLE = "Systole compared with its peers, on a logarithmic scale";

const escaped = (text: string): string => text.replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);

/**
 * One bar for each ratio, from the line of equality: to the right where Systole is better, and on the same scale
 * to the left where it is worse.
 */
export function ratioChart(measured: readonly Row[]): string {
  const comparisons = measured.filter(hasRatio);
  const { width, top, line, row, bar, margin, peer: peerX, plotLeft, plotRight } = LAYOUT;
  const exponents = comparisons.map((comparison) => Math.log10(ratioOf(comparison)));
  const [least, most] = [Math.floor(Math.min(-1, ...exponents)), Math.ceil(Math.max(1, ...exponents))];
  const xOf = (exponent: number): number =>
    Math.round(plotLeft + ((exponent - least) / (most - least)) * (plotRight - plotLeft));
  const bottom = top + comparisons.length * row;
  const height = bottom + line + margin;
  const ticks = Array.from({ length: most - least + 1 }, (_, at) => least + at).map(
    (exponent) =>
      `<path class="${exponent === 0 ? "axis" : "grid"}" d="M${xOf(exponent)} ${top}V${bottom}"/>` +
      `<text class="muted" x="${xOf(exponent)}" y="${bottom + line - 3}" text-anchor="middle">${10 ** Math.abs(exponent)}×</text>`,
  );
  const rows = comparisons.map((comparison, at) => {
    const [end, y] = [xOf(exponents[at] ?? 0), top + at * row];
    const baseline = y + line - 6;
    return (
      `<text x="${margin}" y="${baseline}">${escaped(comparison.name)}</text>` +
      `<text class="muted" x="${peerX}" y="${baseline}">${escaped(comparison.peer)}</text>` +
      `<text class="muted note" x="${margin}" y="${baseline + 14}">${escaped(comparison.handicap)}</text>` +
      `<rect class="${end < xOf(0) ? "worse" : "better"}" x="${Math.min(end, xOf(0))}" y="${y + (line - bar) / 2}" width="${Math.abs(end - xOf(0))}" height="${bar}"/>` +
      `<text x="${width - margin}" y="${baseline}" text-anchor="end">${verdict(comparison)}</text>`
    );
  });
  const description = comparisons.map((one) => `${one.name}, compared with ${one.peer}: ${verdict(one)}.`).join(" ");
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img" aria-labelledby="title" aria-describedby="description">
<title id="title">${TITLE}</title>
<desc id="description">${escaped(description)}</desc>
<style>${STYLE}</style>
<rect class="back" width="${width}" height="${height}" rx="6"/>
<text class="title" x="${margin}" y="24">${TITLE}</text>
<text class="muted note" x="${margin}" y="${top - 8}">Below each measurement: the peer's handicap</text>
<text class="worse" x="${xOf(0) - 8}" y="${top - 8}" text-anchor="end">← worse</text>
<text class="better" x="${xOf(0) + 8}" y="${top - 8}">better →</text>
${[...ticks, ...rows].join("\n")}
</svg>
`;
}
