// Benchmarks throughput over real Corosync daemons: our client against a C program, alternating, so that machine load
// affects both equally.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing } from "../lab/testbed.ts";
import { reportComparison } from "./comparison.ts";
import { benchCorosyncFailover } from "./corosync-failover.ts";
import { median, percentile } from "./figures.ts";
import { numberOption } from "./options.ts";

const OURS = fileURLToPath(new URL("./corosync-ours.ts", import.meta.url));
const BESIDE = fileURLToPath(new URL("./corosync-beside.c", import.meta.url));

const MESSAGE_BYTES = 1_024;
const SECONDS = 3;
/** Messages in flight. */
const WINDOW = 1_000;
const ROUND_TRIPS = 1_000;
const DEFAULT_ROUNDS = 5;
const DEFAULT_RUNS = 5;
const WORKLOAD = [SECONDS, MESSAGE_BYTES, WINDOW, ROUND_TRIPS].map(String);

/** Both run at real-time priority, like a node's threads. */
const REALTIME = ["chrt", "--rr", "10"];

interface Figures {
  readonly perSecond: number;
  readonly medianUs: number;
  readonly slowUs: number;
}

function measure(enter: readonly string[], program: readonly string[]): Figures {
  const [command = "", ...args] = [...enter, ...REALTIME, ...program, ...WORKLOAD];
  const { status, stdout, stderr } = spawnSync(command, args, { encoding: "utf8" });
  if (status !== 0) throw new Error(`${program.join(" ")} ended with ${status}: ${stderr}`);
  const [perSecond = Number.NaN, ...trips] = stdout.trim().split("\n").map(Number);
  return { perSecond, medianUs: median(trips), slowUs: percentile(trips, 95) };
}

function formatFigures(who: string, rounds: readonly Figures[]): string {
  const middle = (figure: keyof Figures): string => median(rounds.map((one) => one[figure])).toFixed(0);
  return `${who}: ${middle("perSecond")} messages/s, round trip ${middle("medianUs")} us, slowest 5 % ${middle("slowUs")} us\n`;
}

/** Compares throughput with C, then failover with Pacemaker. */
export async function benchCorosync(options: readonly string[]): Promise<void> {
  const missing = requires(...COROSYNC);
  if (missing !== false) {
    process.stdout.write(`Corosync cannot be measured here: ${missing}\n`);
    return;
  }
  const rounds = numberOption(options, "rounds", DEFAULT_ROUNDS);
  if (rounds > 0) benchMessages(rounds);
  const runs = numberOption(options, "runs", DEFAULT_RUNS);
  if (runs > 0) await benchCorosyncFailover(runs);
}

/** Prints both medians and their ratio. */
function benchMessages(rounds: number): void {
  const lab = new CorosyncRing(3, "--no-pacemaker", "--transport", "udpu");
  try {
    const compiled = join(lab.directory, "corosync-beside");
    const compiler = spawnSync("cc", ["-O2", "-o", compiled, BESIDE, "-l:libcpg.so.4", "-lpthread"]);
    if (compiler.status !== 0) process.stdout.write("C beside it: skipped, there is no C compiler (Debian: gcc)\n");
    const ours: Figures[] = [];
    const beside: Figures[] = [];
    for (let round = 0; round < rounds; round += 1) {
      ours.push(measure(lab.enter("n1"), [process.execPath, "--import", import.meta.resolve("tsx"), OURS]));
      if (compiler.status === 0) beside.push(measure(lab.enter("n1"), [compiled]));
    }
    process.stdout.write(formatFigures("Systole", ours));
    if (beside.length === 0) return;
    process.stdout.write(formatFigures("C      ", beside));
    const shares = ours.map(({ perSecond }, round) => perSecond / (beside[round]?.perSecond ?? Number.NaN));
    process.stdout.write(`Systole sends ${median(shares).toFixed(2)} times as many messages as C\n`);
    const report = (name: string, pick: (figures: Figures) => number): void =>
      reportComparison({
        name,
        peer: "a C program",
        ours: median(ours.map(pick)),
        theirs: median(beside.map(pick)),
        unit: "µs",
        runs: beside.length,
      });
    report("Corosync: time per message in a stream", ({ perSecond }) => 1e6 / perSecond);
    report("Corosync: round trip of a message", ({ medianUs }) => medianUs);
  } finally {
    lab.remove();
  }
}
