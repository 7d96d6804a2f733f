// Decides from samples whether a node's use of memory, descriptors and disk has levelled off.

const KIB_PER_MIB = 1024;
const QUARTERS = 4;
/** Fewer samples in a quarter have no meaningful median. */
const MIN_SAMPLES = 3;
/** A slope is fitted to the medians of so many periods, because neighbouring samples are not independent. */
const PERIODS = MIN_SAMPLES * QUARTERS;

/** What the campaign has done by the time of a sample. */
export interface Progress {
  readonly minute: number;
  readonly resources: number;
}

type Rule =
  /** The last quarter may exceed the two before it by this much. */
  | { readonly noise: number }
  /** Its slope, less `errors` standard errors, must be below this. */
  | { readonly perHour: number; readonly errors: number }
  /** It grows by design, and no sample may exceed this. */
  | { readonly bound: (progress: Progress) => number };

/** The bounds are those of docs/reference/node-process.md. */
const RULES = {
  "live heap MiB": { perHour: 1, errors: 0 },
  // Garbage makes it swing by tens of MiB, so only a slope that chance does not explain is a trend.
  "memory MiB": { perHour: 1, errors: 2 },
  descriptors: { noise: 3 },
  threads: { noise: 1 },
  "other processes": { noise: 4 },
  "helper memory MiB": { noise: 4 },
  "helper descriptors": { noise: 2 },
  "helper threads": { noise: 1 },
  "CIB KiB": { noise: 8 },
  "store KiB": { bound: () => 24 * KIB_PER_MIB },
  "events KiB": { bound: () => 17 * KIB_PER_MIB },
  "availability KiB": { bound: () => 16 * KIB_PER_MIB },
  // The output of a deleted resource is kept for a week. Here it has only the line that marks each start.
  "output KiB": { bound: ({ resources }) => 64 + resources },
  "output files": { bound: ({ resources }) => 16 + resources },
  "other state KiB": { noise: 32 },
  "other state files": { noise: 8 },
  // 16 files of past incarnations, and those of the running nodes.
  "run files": { bound: () => 32 },
} as const satisfies Readonly<Record<string, Rule>>;

export type Usage = Partial<Record<keyof typeof RULES, number>>;

export interface Sample extends Progress {
  readonly node: string;
  readonly usage: Readonly<Record<string, number>>;
  /** The live heap of each thread, in MiB. Only some samples have it. */
  readonly heaps?: Readonly<Record<string, number>>;
}

interface Slope {
  readonly perHour: number;
  readonly standardError: number;
}

export interface Series {
  readonly node: string;
  readonly measure: string;
  /** The median of each quarter. */
  readonly quarters: readonly number[];
  readonly slope?: Slope;
  readonly verdict: "level" | "within its bound" | "GROWS" | "EXCEEDS ITS BOUND" | "TOO FEW SAMPLES";
}

/** Judges each measure that a node has. The samples are in order, at equal intervals. */
export function judge(samples: readonly Sample[]): Series[] {
  const nodes = [...new Set(samples.map(({ node }) => node))];
  return Object.entries<Rule>(RULES).flatMap(([measure, rule]) =>
    nodes.flatMap((node) => {
      const measured = withLiveHeap(samples.filter((sample) => sample.node === node)).filter(
        ({ usage }) => measure in usage,
      );
      return measured.length === 0 ? [] : [{ node, measure, ...judgeSeries(measured, measure, rule) }];
    }),
  );
}

export function passes({ verdict }: Series): boolean {
  return verdict === "level" || verdict === "within its bound";
}

/** Adds up the threads that have lasted throughout. One that exits frees its heap. */
function withLiveHeap(samples: readonly Sample[]): Sample[] {
  const measured = samples.flatMap(({ heaps }) => (heaps === undefined ? [] : [heaps]));
  const threads = Object.keys(measured[0] ?? {}).filter((thread) => measured.every((heaps) => thread in heaps));

  return samples.map(({ heaps, ...sample }) => {
    if (heaps === undefined) return sample;
    return { ...sample, usage: { ...sample.usage, "live heap MiB": sum(threads.map((thread) => heaps[thread] ?? 0)) } };
  });
}

function judgeSeries(samples: readonly Sample[], measure: string, rule: Rule): Omit<Series, "node" | "measure"> {
  const values = samples.map(({ usage }) => usage[measure] ?? 0);
  const quarters = mediansOf(values, QUARTERS);
  if (samples.length < PERIODS) return { quarters, verdict: "TOO FEW SAMPLES" };

  if ("bound" in rule) {
    const exceeds = samples.some((sample) => (sample.usage[measure] ?? 0) > rule.bound(sample));
    return { quarters, verdict: exceeds ? "EXCEEDS ITS BOUND" : "within its bound" };
  }

  if ("perHour" in rule) {
    const hours = samples.map(({ minute }) => minute / 60);
    const slope = slopeOf(mediansOf(hours, PERIODS), mediansOf(values, PERIODS));
    const isLevel = slope.perHour - rule.errors * slope.standardError < rule.perHour;
    return { quarters, slope, verdict: isLevel ? "level" : "GROWS" };
  }

  // An earlier quarter that was as high shows a fluctuation.
  const [, second = 0, third = 0, last = 0] = quarters;
  return { quarters, verdict: last > Math.max(second, third) + rule.noise ? "GROWS" : "level" };
}

/** By least squares. */
function slopeOf(hours: readonly number[], values: readonly number[]): Slope {
  const [meanHour, meanValue] = [sum(hours) / hours.length, sum(values) / values.length];
  const points = hours.map((hour, at) => ({ x: hour - meanHour, y: (values[at] ?? 0) - meanValue }));
  const spread = sum(points.map(({ x }) => x * x));

  const perHour = sum(points.map(({ x, y }) => x * y)) / spread;
  const residual = sum(points.map(({ x, y }) => (y - perHour * x) ** 2));
  return { perHour, standardError: Math.sqrt(residual / (points.length - 2) / spread) };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function mediansOf(values: readonly number[], periods: number): number[] {
  const startOf = (period: number): number => (period * values.length) / periods;
  return Array.from({ length: periods }, (_, period) => median(values.slice(startOf(period), startOf(period + 1))));
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
}

export function formatTable(series: readonly Series[]): string {
  const row = (label: string, cells: readonly string[], verdict: string): string =>
    `${label.padEnd(22)}${cells.map((cell) => cell.padStart(8)).join("")}  ${verdict}`.trimEnd();

  const rows = series.map(({ node, measure, quarters, slope, verdict }) => {
    const cells = quarters.map((value) => value.toFixed(slope ? 1 : 0));
    const growth = slope ? ` (${slope.perHour.toFixed(2)} ± ${slope.standardError.toFixed(2)} an hour)` : "";
    return row(`${node} ${measure}`, cells, verdict + growth);
  });
  return [row("quarter", ["1", "2", "3", "4"], ""), ...rows].join("\n");
}
