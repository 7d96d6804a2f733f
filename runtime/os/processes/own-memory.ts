// Keeps a node's process small, unless that would slow it down. docs/internals/optimisations.md has the figures.
//
// Half of the process is pages of the Node.js executable. Unmapping them would free nothing, since they are page cache.

import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { releaseFreeMemory } from "../native.ts";
import { alignedDelayMs } from "../timers.ts";
import { createFlagPolicy, type V8Flags, type Workload } from "./v8-flags.ts";

/**
 * The only release of Node.js whose flags are tuned: the package ships it. Earlier releases lack the Maglev compiler,
 * and the flags of later releases are unknown.
 */
const TUNED_NODE = "24.";
const SAMPLE_INTERVAL_MS = 1_000;
const FAST_HEAP: V8Flags = { "optimize-for-size": false };
/** How long the heap favours speed for a failover. A flapping link causes at most one collection in this time. */
const BURST_MS = 30_000;

const RELEASE_INTERVAL_MS = 15_000;
/**
 * The size of the pool for small buffers. A message to another thread carries the whole pool in which its buffer lies.
 * Newer releases of Node.js default to eight times this.
 */
const BUFFER_POOL_BYTES = 8_192;

/** Module state, because V8's flags are process-wide. */
let readWorkload = (): Workload => ({ hasLargeWork: false, changes: 0 });

/** Lets the node's workload count in the choice of V8's flags. Without this call, only the CPU time decides. */
export function followWorkload(read: () => Workload): void {
  readWorkload = read;
}

/** The flags that are set. Undefined unless they follow the load. */
let current: V8Flags | undefined;
let burstEndMs = 0;

function setFlags(flags: V8Flags): void {
  for (const [name, isOn] of Object.entries(flags))
    if (isOn !== current?.[name]) setFlagsFromString(isOn ? `--${name}` : `--no-${name}`);
  current = { ...current, ...flags };
}

function followLoad(): void {
  const policy = createFlagPolicy();

  const adjust = (): void => {
    const { user, system } = process.cpuUsage();
    const uptimeMs = performance.now();
    const flags = policy({ uptimeMs, cpuMs: (user + system) / 1_000, ...readWorkload() });

    setFlags({ ...flags, ...(uptimeMs < burstEndMs && FAST_HEAP) });
    setTimeout(adjust, alignedDelayMs(SAMPLE_INTERVAL_MS)).unref();
  };

  adjust();
}

/**
 * Collects garbage before a failover or move, and lets the heap grow for it. A small heap would be collected in its
 * middle, by threads that take the cores from the sandboxes. With a large configuration, the pause would be too long.
 */
export async function expectBurst(): Promise<void> {
  // The caller's messages leave first, and its sandboxes start, so that they work during the pause.
  await nextTurn();
  if (current?.["optimize-for-size"] !== true || readWorkload().hasLargeWork) return;

  burstEndMs = performance.now() + BURST_MS;
  setFlags({ ...FAST_HEAP, "expose-gc": true });
  runInNewContext("gc()");
  setFlags({ "expose-gc": false });
}

/** Call before the node's modules are loaded: that alone would bring in the compilers. */
export function saveMemory(): void {
  if (process.env["SYSTOLE_FAVOUR_SPEED"] !== "1" && process.versions.node.startsWith(TUNED_NODE)) followLoad();

  Buffer.poolSize = BUFFER_POOL_BYTES;
  setInterval(releaseFreeMemory, RELEASE_INTERVAL_MS).unref();
}
