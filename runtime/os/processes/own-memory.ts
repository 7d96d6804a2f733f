// Keeps a node's process small, above all while it has little to do. docs/internals/optimisations.md has the figures.
//
// Half of the process is pages of the Node.js executable. Unmapping them would free nothing, since they are page cache.

import { setFlagsFromString } from "node:v8";
import { releaseFreeMemory } from "../native.ts";

/** V8's flags in a quiet node. Each is the opposite of its default. */
const QUIET_FLAGS = {
  // The baseline and top-tier compilers, with their output, take 8 MiB. Maglev, the tier between them, stays on.
  sparkplug: false,
  turbofan: false,
  // Otherwise what Maglev compiles meanwhile would never reach TurboFan.
  "force-emit-interrupt-budget-checks": true,
  "optimize-for-size": true,
};
/** The release that the package ships. Earlier ones have no Maglev, and the flags of later ones are unknown. */
const TUNED_NODE = "24.";

/** The heap may double between two full collections. On a machine with much memory, V8 would let it quadruple. */
const HEAP_GROWTH_FLAG = "--heap-growing-percent=100";
/** V8 rejects the code cache once a flag has changed, so the node loads its code first. */
const HEAP_GROWTH_DELAY_MS = 30_000;

const LOAD_INTERVAL_MS = 1_000;
/** The share of a core that any node may use for ever. */
const QUIET_SHARE = 0.1;
/** More CPU time beyond that share than a small cluster needs to form or to fail over. */
const BUSY_MS = 3_000;

const RELEASE_INTERVAL_MS = 15_000;
/** A message to another thread carries the whole pool in which it lies. Newer releases have eight times this. */
const BUFFER_POOL_BYTES = 8_192;

/** A leaky bucket of CPU time. Returns a function that takes the totals, and says whether the process is busy. */
export function loadGauge(): (cpuMs: number, nowMs: number) => boolean {
  let last: { readonly cpuMs: number; readonly nowMs: number } | undefined;
  let excessMs = 0;

  return (cpuMs, nowMs) => {
    if (last !== undefined) excessMs = Math.max(0, excessMs + cpuMs - last.cpuMs - QUIET_SHARE * (nowMs - last.nowMs));
    last = { cpuMs, nowMs };
    return excessMs >= BUSY_MS;
  };
}

function setQuiet(isQuiet: boolean): void {
  for (const [name, value] of Object.entries(QUIET_FLAGS))
    setFlagsFromString(value === isQuiet ? `--${name}` : `--no-${name}`);
}

function favourSizeUntilBusy(): void {
  setQuiet(true);

  const isBusy = loadGauge();
  const timer = setInterval(() => {
    const { user, system } = process.cpuUsage();
    if (!isBusy((user + system) / 1_000, performance.now())) return;
    clearInterval(timer);
    setQuiet(false);
  }, LOAD_INTERVAL_MS).unref();
}

/** Call before the node's modules are loaded: that alone would bring in the compilers. */
export function saveMemory(): void {
  if (process.env["SYSTOLE_FAVOUR_SPEED"] !== "1") {
    setTimeout(() => setFlagsFromString(HEAP_GROWTH_FLAG), HEAP_GROWTH_DELAY_MS).unref();
    if (process.versions.node.startsWith(TUNED_NODE)) favourSizeUntilBusy();
  }

  Buffer.poolSize = BUFFER_POOL_BYTES;
  setInterval(releaseFreeMemory, RELEASE_INTERVAL_MS).unref();
}
