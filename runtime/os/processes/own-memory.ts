// Keeps a node's process small, unless that would slow it down. docs/internals/optimisations.md has the figures.
//
// Half of the process is pages of the Node.js executable. Unmapping them would free nothing, since they are page cache.

import { setFlagsFromString } from "node:v8";
import { releaseFreeMemory } from "../native.ts";
import { alignedDelayMs } from "../timers.ts";

/** V8's flags for a node that has CPU time to spare. */
const SAVINGS = {
  // The baseline and top-tier compilers take 8 MiB, and in time compile whatever runs now and then. Maglev stays on.
  sparkplug: false,
  turbofan: false,
  // Otherwise what Maglev compiles meanwhile would never reach TurboFan.
  "force-emit-interrupt-budget-checks": true,
  // Collects garbage earlier, and shrinks the young generation, which otherwise grows to 128 MiB.
  "optimize-for-size": true,
};
/** Optimised code is never flushed, and inlining multiplies it. TurboFan still inlines what is hot under load. */
const SMALL_CODE = { "maglev-inlining": false };
/** The release that the package ships. Earlier ones have no Maglev, and the flags of later ones are unknown. */
const TUNED_NODE = "24.";

/** A process reaches a load once it has used `excessMs` of CPU time beyond `share` of a core. */
interface Load {
  readonly share: number;
  readonly excessMs: number;
}

/** More than a small cluster needs to form or to fail over. */
const BUSY: Load = { share: 0.1, excessMs: 3_000 };
/** Enough for garbage collection to delay the work. */
const SATURATED: Load = { share: 0.4, excessMs: 1_000 };
/** Older work is forgotten, so that the end of a load is noticed within a minute or so. */
const MAX_EXCESS_MS = 20_000;
const LOAD_INTERVAL_MS = 1_000;

const RELEASE_INTERVAL_MS = 15_000;
/** A message to another thread carries the whole pool in which it lies. Newer releases have eight times this. */
const BUFFER_POOL_BYTES = 8_192;

/** Takes the totals of a process. */
type Gauge = (cpuMs: number, nowMs: number) => boolean;

/** A leaky bucket of CPU time. The load lasts until the bucket is empty. */
function loadGauge(load: Load): Gauge {
  let last: { readonly cpuMs: number; readonly nowMs: number } | undefined;
  let excessMs = 0;
  let isLoaded = false;

  return (cpuMs, nowMs) => {
    if (last !== undefined) excessMs += cpuMs - last.cpuMs - load.share * (nowMs - last.nowMs);
    excessMs = Math.min(Math.max(0, excessMs), MAX_EXCESS_MS);
    last = { cpuMs, nowMs };

    isLoaded = isLoaded ? excessMs > 0 : excessMs >= load.excessMs;
    return isLoaded;
  };
}

/** Whether to save memory. The first time takes more load, because the memory of the compilers does not come back. */
export function savingsGauge(): Gauge {
  const busy = loadGauge(BUSY);
  const saturated = loadGauge(SATURATED);
  let wasBusy = false;

  return (cpuMs, nowMs) => {
    wasBusy ||= busy(cpuMs, nowMs);
    const isSaturated = saturated(cpuMs, nowMs);
    return !(wasBusy && isSaturated);
  };
}

/** Each flag is the opposite of its default. */
function setFlags(flags: Readonly<Record<string, boolean>>, isOn: boolean): void {
  for (const [name, value] of Object.entries(flags)) setFlagsFromString(value === isOn ? `--${name}` : `--no-${name}`);
}

function followLoad(): void {
  const gauge = savingsGauge();
  let isSaving = false;

  const apply = (shouldSave: boolean): void => {
    if (shouldSave !== isSaving) setFlags(SAVINGS, shouldSave);
    isSaving = shouldSave;
  };

  const measure = (): void => {
    const { user, system } = process.cpuUsage();
    apply(gauge((user + system) / 1_000, performance.now()));
    setTimeout(measure, alignedDelayMs(LOAD_INTERVAL_MS)).unref();
  };

  setFlags(SMALL_CODE, true);
  apply(true);
  setTimeout(measure, LOAD_INTERVAL_MS).unref();
}

/** Call before the node's modules are loaded: that alone would bring in the compilers. */
export function saveMemory(): void {
  if (process.env["SYSTOLE_FAVOUR_SPEED"] !== "1" && process.versions.node.startsWith(TUNED_NODE)) followLoad();

  Buffer.poolSize = BUFFER_POOL_BYTES;
  setInterval(releaseFreeMemory, RELEASE_INTERVAL_MS).unref();
}
