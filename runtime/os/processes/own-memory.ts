// Keeps a node's process small while it has little to do. docs/internals/optimisations.md has the figures.

import { setFlagsFromString } from "node:v8";
import { releaseFreeMemory } from "../native.ts";

/** V8's baseline and top-tier compilers. They and their output take 8 MiB. Maglev, the tier between them, stays on. */
const COMPILERS = ["sparkplug", "turbofan"];
/** Earlier releases have no Maglev, and would be left with the interpreter. */
const FIRST_NODE_WITH_MAGLEV = 24;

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

function compileFullyWhenBusy(): void {
  for (const compiler of COMPILERS) setFlagsFromString(`--no-${compiler}`);

  const isBusy = loadGauge();
  const timer = setInterval(() => {
    const { user, system } = process.cpuUsage();
    if (!isBusy((user + system) / 1_000, performance.now())) return;
    clearInterval(timer);
    for (const compiler of COMPILERS) setFlagsFromString(`--${compiler}`);
  }, LOAD_INTERVAL_MS).unref();
}

/** Call before the node's modules are loaded: that alone would bring in the compilers. */
export function saveMemory(): void {
  if (Number.parseInt(process.versions.node, 10) >= FIRST_NODE_WITH_MAGLEV) compileFullyWhenBusy();
  Buffer.poolSize = BUFFER_POOL_BYTES;
  setInterval(releaseFreeMemory, RELEASE_INTERVAL_MS).unref();
}
