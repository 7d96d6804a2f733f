// Decides from samples whether a node's use of memory, descriptors and disk has levelled off.

const KIB_PER_MIB = 1024;
const QUARTERS = [0, 1, 2, 3] as const;
/** Fewer samples in a quarter have no meaningful median. */
const MIN_SAMPLES = 3;

/** What the campaign has done by the time of a sample. */
export interface Progress {
  readonly resources: number;
}

/** Growth that follows that of another measure, which has a bound. */
interface Explanation {
  readonly measure: string;
  readonly factor: number;
}

type Rule =
  /** The last quarter may exceed the two before it by this much. */
  | { readonly noise: number; readonly explained?: Explanation }
  /** It grows by design, and no sample may exceed this. */
  | { readonly bound: (progress: Progress) => number };

/** The bounds are those of docs/node-process.md. */
const RULES = {
  // A member also holds the availability record in memory, as objects. Two hours do not fill it.
  "memory MiB": { noise: 8, explained: { measure: "availability KiB", factor: 6 / KIB_PER_MIB } },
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
}

export interface Series {
  readonly node: string;
  readonly measure: string;
  /** The median of each quarter. */
  readonly quarters: readonly number[];
  readonly verdict: "level" | "within its bound" | "GROWS" | "EXCEEDS ITS BOUND" | "TOO FEW SAMPLES";
}

/** Judges each measure that a node has. The samples are in order, at equal intervals. */
export function judge(samples: readonly Sample[]): Series[] {
  const nodes = [...new Set(samples.map(({ node }) => node))];
  return Object.entries<Rule>(RULES).flatMap(([measure, rule]) =>
    nodes.flatMap((node) => {
      const measured = samples.filter((sample) => sample.node === node && measure in sample.usage);
      return measured.length === 0 ? [] : [{ node, measure, ...judgeSeries(measured, measure, rule) }];
    }),
  );
}

export function passes({ verdict }: Series): boolean {
  return verdict === "level" || verdict === "within its bound";
}

function judgeSeries(samples: readonly Sample[], measure: string, rule: Rule): Pick<Series, "quarters" | "verdict"> {
  const quarters = quartersOf(samples, measure);
  if (samples.length < MIN_SAMPLES * QUARTERS.length) return { quarters, verdict: "TOO FEW SAMPLES" };

  if ("bound" in rule) {
    const exceeds = samples.some((sample) => (sample.usage[measure] ?? 0) > rule.bound(sample));
    return { quarters, verdict: exceeds ? "EXCEEDS ITS BOUND" : "within its bound" };
  }

  const { noise, explained } = rule;
  const [, , before = 0, after = 0] = explained === undefined ? [] : quartersOf(samples, explained.measure);
  const allowed = noise + (explained?.factor ?? 0) * Math.max(0, after - before);

  // An earlier quarter that was as high shows a fluctuation.
  const [, second = 0, third = 0, last = 0] = quarters;
  return { quarters, verdict: last > Math.max(second, third) + allowed ? "GROWS" : "level" };
}

function quartersOf(samples: readonly Sample[], measure: string): number[] {
  const values = samples.map(({ usage }) => usage[measure] ?? 0);
  const length = values.length / QUARTERS.length;
  return QUARTERS.map((quarter) => median(values.slice(quarter * length, (quarter + 1) * length)));
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
}

export function formatTable(series: readonly Series[]): string {
  const row = (label: string, cells: readonly string[], verdict: string): string =>
    `${label.padEnd(22)}${cells.map((cell) => cell.padStart(8)).join("")}  ${verdict}`.trimEnd();

  const rows = series.map(({ node, measure, quarters, verdict }) => {
    const cells = quarters.map((value) => value.toFixed(0));
    return row(`${node} ${measure}`, cells, verdict);
  });
  return [row("quarter", ["1", "2", "3", "4"], ""), ...rows].join("\n");
}
