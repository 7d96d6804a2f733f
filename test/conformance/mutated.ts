// Corrupts responses as a broken device or network would.

import type { Random } from "../../runtime/sim/random.ts";
import { runs } from "../runs.ts";

/** The number of corrupted responses per test; override with SYSTOLE_MUTATIONS. */
export const MUTATIONS = Number(process.env["SYSTOLE_MUTATIONS"] ?? runs(3_000));

/** Modifies, truncates or extends the bytes. */
export function mutated(bytes: Uint8Array, random: Random): Uint8Array {
  const changed = Array.from(bytes);
  for (let left = random.integer(1, 3); left > 0; left -= 1) {
    const at = random.integer(0, changed.length);
    if (random.chance(0.7)) changed[at % changed.length] = random.integer(0, 255);
    else if (random.chance(0.5)) changed.splice(at, random.integer(1, 8));
    else changed.splice(at, 0, random.integer(0, 255));
  }
  return Uint8Array.from(changed);
}
