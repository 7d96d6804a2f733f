// The resource limits that a daemon can be started with. Source: getrlimit(2), prlimit(1).

/**
 * The resource limits that a daemon can be given, named as in prlimit(1). `rtprio` and `nice` are left out because they
 * would let a service preempt the node, and `locks` because the node marks its processes with that limit.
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
