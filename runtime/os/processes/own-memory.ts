// Keeps a node's process small, unless that would slow it down. docs/internals/optimisations.md has the figures.
//
// Half of the process is pages of the Node.js executable. Unmapping them would free nothing, since they are page cache.

import { setFlagsFromString } from "node:v8";
import { releaseFreeMemory } from "../native.ts";

/** Collects garbage earlier, and shrinks the young generation, which otherwise grows to 128 MiB. */
const SMALL_HEAP_FLAG = "optimize-for-size";
/** The release that the package ships. The effect of the flag on others is unknown. */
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

/** Whether the heap should be small. The bursts of a node that has never been busy do not count. */
export function smallHeapGauge(): Gauge {
  const busy = loadGauge(BUSY);
  const saturated = loadGauge(SATURATED);
  let wasBusy = false;

  return (cpuMs, nowMs) => {
    wasBusy ||= busy(cpuMs, nowMs);
    const isSaturated = saturated(cpuMs, nowMs);
    return !(wasBusy && isSaturated);
  };
}

function followLoad(): void {
  const gauge = smallHeapGauge();
  let isSmall = true;
  setFlagsFromString(`--${SMALL_HEAP_FLAG}`);

  setInterval(() => {
    const { user, system } = process.cpuUsage();
    const wasSmall = isSmall;
    isSmall = gauge((user + system) / 1_000, performance.now());
    if (isSmall !== wasSmall) setFlagsFromString(`--${isSmall ? "" : "no-"}${SMALL_HEAP_FLAG}`);
  }, LOAD_INTERVAL_MS).unref();
}

/** Call before the node's modules are loaded: that alone would grow the heap. */
export function saveMemory(): void {
  if (process.env["SYSTOLE_FAVOUR_SPEED"] !== "1" && process.versions.node.startsWith(TUNED_NODE)) followLoad();

  Buffer.poolSize = BUFFER_POOL_BYTES;
  setInterval(releaseFreeMemory, RELEASE_INTERVAL_MS).unref();
}
