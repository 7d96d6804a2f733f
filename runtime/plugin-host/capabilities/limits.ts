// Rate and concurrency limits per plugin instance. Work for the cluster (attribute changes are replicated) or for the
// main thread is rate-limited; programs and requests are limited in concurrency. Excess is refused, and reported once.

import { setBounded } from "../bounded-map.ts";
import { PluginError } from "../plugin-error.ts";
import type { PluginEvent } from "../types.ts";

/** The most requests of each kind per window. A normal monitor needs only a few. */
const RATE_LIMITS = {
  attributes: { most: 100, what: "changes of node attributes and scores" },
  state: { most: 200, what: "changes of ctx.state" },
  record: { most: 50, what: "changes of ctx.record" },
  // Enough for a monitor that runs ten times a second and reads a few attributes of each node.
  cluster: { most: 5_000, what: "cluster queries" },
  network: { most: 2_000, what: "calls of ctx.network" },
} as const;
const WINDOW_MS = 10_000;

const CONCURRENCY_LIMITS = {
  run: { most: 16, what: "programs" },
  fetch: { most: 64, what: "requests" },
  connections: { most: 128, what: "outgoing connections" },
  // Counted apart, so that incoming connections cannot use up the outgoing ones.
  accepted: { most: 128, what: "incoming connections" },
  listeners: { most: 8, what: "listeners" },
  queries: { most: 64, what: "DNS queries" },
  network: { most: 4, what: "probes and searches through the routes" },
  processes: { most: 4, what: "searches through all processes" },
} as const;

/**
 * The most attribute names that an instance may set until the node restarts, because every node stores each attribute.
 */
const MAXIMUM_ATTRIBUTE_NAMES = 64;
/** Minimum time between two events about one limit. */
const EVENT_INTERVAL_MS = 600_000;
/**
 * The most instances whose counts are kept. Beyond this, the one that was created longest ago starts from zero again.
 */
const MAX_INSTANCES = 1_024;

export type Concurrent = keyof typeof CONCURRENCY_LIMITS;

export interface InstanceLimits {
  /** Counts one request. Throws PluginError `plugin-excess` at the rate limit. */
  count(kind: keyof typeof RATE_LIMITS): void;
  /** Counts a distinct attribute name. Throws PluginError `plugin-excess` at the limit. */
  countName(name: string): void;
  /** Counts `work` while it runs. At the concurrency limit, it rejects with PluginError `plugin-excess` instead. */
  during<Result>(kind: Concurrent, work: () => Promise<Result>): Promise<Result>;
  /** Takes one slot, and returns a function that frees it, to be called once. Throws at the limit, like `during`. */
  acquire(kind: Concurrent): () => void;
}

/** The limits of all instances. They outlive instances, because a fence device gets a new one for each call. */
export interface Limits {
  /** The limits of one instance. `plugin` is the plugin's name in messages. */
  of(plugin: string, resource: string): InstanceLimits;
}

/** `nowMs`: a monotonic clock. */
export function openLimits(onEvent: (event: PluginEvent) => void, nowMs = (): number => performance.now()): Limits {
  const known = new Map<string, InstanceLimits>();
  return {
    of(plugin, resource) {
      const key = `${plugin} ${resource}`;
      const limits = known.get(key) ?? limitsOf(plugin, resource, onEvent, nowMs);
      setBounded(known, key, limits, MAX_INSTANCES);
      return limits;
    },
  };
}

function limitsOf(
  plugin: string,
  resource: string,
  onEvent: (event: PluginEvent) => void,
  nowMs: () => number,
): InstanceLimits {
  const windows = new Map<string, { readonly startMs: number; count: number }>();
  const active = new Map<string, number>();
  const names = new Set<string>();
  const reportedMs = new Map<string, number>();

  const refuse = (kind: string, text: string): never => {
    const error = new PluginError("plugin-excess", `${plugin} (for ${resource}) ${text}`);
    if (nowMs() - (reportedMs.get(kind) ?? Number.NEGATIVE_INFINITY) >= EVENT_INTERVAL_MS) {
      reportedMs.set(kind, nowMs());
      onEvent({ kind: "plugin", code: error.code, text: error.message, severity: "warning", resource });
    }
    throw error;
  };

  const acquire = (kind: Concurrent): (() => void) => {
    const { most, what } = CONCURRENCY_LIMITS[kind];
    const count = active.get(kind) ?? 0;
    if (count >= most) refuse(kind, `has ${most} ${what} in progress, which is the limit.`);
    active.set(kind, count + 1);
    return () => void active.set(kind, (active.get(kind) ?? 1) - 1);
  };

  return {
    count(kind) {
      const { most, what } = RATE_LIMITS[kind];
      let window = windows.get(kind);
      if (window === undefined || nowMs() - window.startMs >= WINDOW_MS) window = { startMs: nowMs(), count: 0 };
      windows.set(kind, window);
      if (window.count >= most)
        refuse(kind, `has made ${most} ${what} within ${WINDOW_MS / 1_000} s, so no more are made.`);
      window.count += 1;
    },
    countName(name) {
      if (!names.has(name) && names.size >= MAXIMUM_ATTRIBUTE_NAMES)
        refuse("names", `has set ${MAXIMUM_ATTRIBUTE_NAMES} different node attributes, so ${name} is not set.`);
      names.add(name);
    },
    acquire,
    async during(kind, work) {
      const release = acquire(kind);
      try {
        return await work();
      } finally {
        release();
      }
    },
  };
}
