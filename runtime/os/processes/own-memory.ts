// Keeps a node's process small, unless that would slow it down. docs/internals/optimisations.md has the figures.
//
// Half of the process is pages of the Node.js executable. Unmapping them would free nothing, since they are page cache.

import { setFlagsFromString } from "node:v8";
import { releaseFreeMemory } from "../native.ts";
import { alignedDelayMs } from "../timers.ts";
import { createFlagPolicy, type V8Flags, type Workload } from "./v8-flags.ts";

/**
 * The only release of Node.js whose flags are tuned: the package ships it. Earlier releases lack the Maglev compiler,
 * and the flags of later releases are unknown.
 */
const TUNED_NODE = "24.";
const SAMPLE_INTERVAL_MS = 1_000;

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

function followLoad(): void {
  const policy = createFlagPolicy();

  const adjust = (before: V8Flags): void => {
    const { user, system } = process.cpuUsage();
    const flags = policy({ uptimeMs: performance.now(), cpuMs: (user + system) / 1_000, ...readWorkload() });

    for (const [name, isOn] of Object.entries(flags))
      if (isOn !== before[name]) setFlagsFromString(isOn ? `--${name}` : `--no-${name}`);
    setTimeout(adjust, alignedDelayMs(SAMPLE_INTERVAL_MS), flags).unref();
  };

  adjust({});
}

/** Call before the node's modules are loaded: that alone would bring in the compilers. */
export function saveMemory(): void {
  if (process.env["SYSTOLE_FAVOUR_SPEED"] !== "1" && process.versions.node.startsWith(TUNED_NODE)) followLoad();

  Buffer.poolSize = BUFFER_POOL_BYTES;
  setInterval(releaseFreeMemory, RELEASE_INTERVAL_MS).unref();
}
