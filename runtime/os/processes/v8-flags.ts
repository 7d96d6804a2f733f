// Decides which of V8's compilers run in a node, and whether its heap favours size or speed. The compilers are
// Sparkplug (baseline), Maglev (mid-tier) and TurboFan (top tier). Each saves CPU time and costs memory.
// docs/internals/optimisations.md has the figures.

/** A process reaches a load once it has used `excessMs` of CPU time beyond `share` of a core. */
interface Load {
  readonly share: number;
  readonly excessMs: number;
}

/** More than a small cluster needs to form or to fail over. */
const BUSY: Load = { share: 0.1, excessMs: 3_000 };
/** Enough for garbage collection to delay the work. */
const SATURATED: Load = { share: 0.4, excessMs: 1_000 };
/** The same with a large configuration, whose collections take long. Monitors of 1,000 resources stay far below it. */
const SATURATED_WHEN_LARGE: Load = { share: 0.2, excessMs: 500 };
/** A whole core for ten seconds. No event in a small cluster takes that, only a flood of requests. */
const OVERLOADED: Load = { share: 0.7, excessMs: 3_000 };
/** Older work is forgotten, so that the end of a load is noticed within a minute or so. */
const MAX_EXCESS_MS = 20_000;

/** Maglev runs all the time for this long after the start. By then, the code that runs regularly is compiled. */
const WARM_UP_MS = 10 * 60_000;
/**
 * After the warm-up, Maglev runs for one second in each such period. It is a prime, so that no periodic work always
 * falls into that second.
 */
const MAGLEV_PERIOD_SECONDS = 61;

/** A flood is this many changes of the configuration in a second. Only a program makes so many. */
const FLOOD_CHANGES = 50;
/** A flood must last this long. A node that catches up gets all that it has missed at once, which is no flood. */
const FLOOD_SECONDS = 2;

export interface Workload {
  /** The configuration is so large that a single failover has hot loops. */
  readonly hasLargeWork: boolean;
  /** A counter of the changes of the configuration. */
  readonly changes: number;
}

export interface ProcessSample extends Workload {
  readonly uptimeMs: number;
  /** The total of all threads. */
  readonly cpuMs: number;
}

export type V8Flags = Readonly<Record<string, boolean>>;

/** A leaky bucket of CPU time. The load lasts until the bucket is empty. */
function loadGauge(load: Load): (sample: ProcessSample) => boolean {
  let last: ProcessSample | undefined;
  let excessMs = 0;
  let isLoaded = false;

  return (sample) => {
    if (last !== undefined) excessMs += sample.cpuMs - last.cpuMs - load.share * (sample.uptimeMs - last.uptimeMs);
    excessMs = Math.min(Math.max(0, excessMs), MAX_EXCESS_MS);
    last = sample;

    isLoaded = isLoaded ? excessMs > 0 : excessMs >= load.excessMs;
    return isLoaded;
  };
}

/**
 * Detects a flood of changes. CPU time does not show it: a member alternates with the coordinator and its disk, so it
 * slows the flood down without being saturated.
 */
function floodGauge(): (sample: ProcessSample) => boolean {
  let last = 0;
  let seconds = 0;

  return ({ changes }) => {
    seconds = changes - last >= FLOOD_CHANGES ? seconds + 1 : 0;
    last = changes;
    return seconds >= FLOOD_SECONDS;
  };
}

/**
 * Returns a function that takes a sample each second, and gives the flags. Memory comes first, unless the load needs
 * speed:
 * - Maglev runs during the warm-up, with a large configuration, and in an overload or a flood.
 * - The heap favours speed while the process is saturated or flooded.
 * - The other two compilers run only if both of these hold.
 */
export function createFlagPolicy(): (sample: ProcessSample) => V8Flags {
  const busy = loadGauge(BUSY);
  const saturated = loadGauge(SATURATED);
  const saturatedWhenLarge = loadGauge(SATURATED_WHEN_LARGE);
  const overloaded = loadGauge(OVERLOADED);
  const flooded = floodGauge();
  let wasBusy = false;

  return (sample) => {
    // Saturation counts only after the process has once reached `BUSY`, because the memory of the compilers is never
    // returned.
    wasBusy ||= busy(sample);
    const isFlooded = flooded(sample);
    const isLargeAndBusy = saturatedWhenLarge(sample) && sample.hasLargeWork;
    const favoursSpeed = (saturated(sample) && wasBusy) || isLargeAndBusy || isFlooded;
    // V8 counts calls without regard to time, and keeps what it compiles. Rare paths would fill the heap for days.
    const wantsCompilation = overloaded(sample) || isFlooded || sample.hasLargeWork || sample.uptimeMs < WARM_UP_MS;
    const usesAllCompilers = wantsCompilation && favoursSpeed;

    return {
      // A function that gets hot while Maglev is off starts counting again. So only a frequent function is compiled in
      // the one second, as after a deoptimisation.
      maglev: wantsCompilation || Math.floor(sample.uptimeMs / 1_000) % MAGLEV_PERIOD_SECONDS === 0,
      // Inlining multiplies the code. TurboFan still inlines.
      "maglev-inlining": false,
      // The baseline and top-tier compilers take 8 MiB.
      sparkplug: usesAllCompilers,
      turbofan: usesAllCompilers,
      // Otherwise what Maglev compiles meanwhile would never reach TurboFan.
      "force-emit-interrupt-budget-checks": !usesAllCompilers,
      // Collects garbage earlier, and shrinks the young generation, which otherwise grows to 128 MiB.
      "optimize-for-size": !favoursSpeed,
    };
  };
}
