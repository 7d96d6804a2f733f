// The CPU time that the host of a virtual machine has given to others. It stretches every measured time.

import { readFileSync } from "node:fs";

const TICKS_PER_SECOND = 100;
/** Of the first line of /proc/stat (proc_stat(5)). The later columns are contained in earlier ones. */
const STEAL_COLUMN = 7;

function readTicks(): { readonly stolen: number; readonly total: number } {
  const columns = readFileSync("/proc/stat", "utf8")
    .split(/\s+/)
    .slice(1, STEAL_COLUMN + 2)
    .map(Number);
  return { stolen: columns[STEAL_COLUMN] ?? 0, total: columns.reduce((sum, ticks) => sum + ticks, 0) };
}

/** Also prints after a failure, which stolen time may explain. */
export async function reportingStolenTime(benchmark: () => Promise<void>): Promise<void> {
  const before = readTicks();
  try {
    await benchmark();
  } finally {
    const after = readTicks();
    const ticks = after.stolen - before.stolen;
    const percent = (100 * ticks) / Math.max(1, after.total - before.total);
    console.log(`CPU time stolen by the host: ${(ticks / TICKS_PER_SECOND).toFixed(1)} s (${percent.toFixed(1)} %).`);
  }
}
