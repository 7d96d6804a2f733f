// The resource limits that a daemon can be started with. Source: getrlimit(2), prlimit(1).

/**
 * The names of prlimit(1). Missing are `rtprio` and `nice`, which would let a service preempt the node, and `locks`, by
 * which the node marks its processes.
 */
export const LIMIT_NAMES = [
  "as",
  "core",
  "cpu",
  "data",
  "fsize",
  "memlock",
  "msgqueue",
  "nofile",
  "nproc",
  "sigpending",
  "stack",
] as const;

/**
 * Resource limits, such as `{ nofile: 65536 }`. Sizes are in bytes, `cpu` in seconds. Each value is both the soft and
 * the hard limit.
 */
export type ProcessLimits = { readonly [Name in (typeof LIMIT_NAMES)[number]]?: number | "unlimited" };
