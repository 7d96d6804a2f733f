// Resets the TCP connections of an address that leaves the node. Afterwards the node could no longer tell their peers,
// and one that only waits, such as a subscriber, would never reconnect.

import { type Present, remove, startProblem, tryRun } from "./interface.ts";
import type { Ctx } from "./manifest.ts";

/** The address is unreachable meanwhile, so a longer wait would harm more clients than it helps. */
const SS_TIMEOUT_MS = 2_000;
/** For a call without a deadline. */
const MAX_LIFETIME_MS = 3_600_000;

/**
 * Lists the address's TCP connections, and with `K` resets them. Resolves with the number that `ss` shows. A failure is
 * only logged: a failed stop fences the node.
 */
async function runSs(ctx: Ctx, options: "-Htn" | "-HKtn", { local }: Present): Promise<number> {
  const timeoutMs = Math.ceil(Math.min(SS_TIMEOUT_MS, ctx.remainingMs() / 10));
  const source = local.includes(":") ? `[${local}]` : local;
  // Other interfaces may have the same link-local address.
  const scope = /^fe[89ab].:/.test(local) ? ["dev", ctx.params.device] : [];

  try {
    const { stdout } = await ctx.run("ss", [options, "src", source, ...scope], { timeoutMs });
    return stdout.match(/^ESTAB/gm)?.length ?? 0;
  } catch (error) {
    ctx.log.warn(`Connections of ${local} may stay open: ${startProblem("ss", error)}`);
    return 0;
  }
}

/** Without its local route, an IPv4 address still sends, but receives nothing. So no client can reconnect to it. */
async function stopReceiving(ctx: Ctx, { local, prefix }: Present): Promise<void> {
  const device = ["dev", ctx.params.device];
  // If this stop is interrupted, the kernel removes the address, which would otherwise look healthy.
  const seconds = `${Math.ceil(Math.min(ctx.remainingMs(), MAX_LIFETIME_MS) / 1_000) + 1}`;
  const lifetime = ["valid_lft", seconds, "preferred_lft", seconds];
  const expiry = await tryRun(ctx.run, "ip", ["address", "replace", `${local}/${prefix}`, ...device, ...lifetime]);

  if ("stdout" in expiry) await tryRun(ctx.run, "ip", ["-4", "route", "del", "local", local, ...device]);
}

export async function removeWithConnections(ctx: Ctx, address: Present): Promise<void> {
  const isVersion6 = address.local.includes(":");
  if (!isVersion6) await stopReceiving(ctx, address);
  await runSs(ctx, "-HKtn", address);

  const removal = remove(ctx.run, address, ctx.params.device);
  // IPv6 needs its local route to find neighbours. But it sends from a removed address, if a route to the peer is left.
  if (isVersion6) await removal.then(() => runSs(ctx, "-HKtn", address));

  const [left] = await Promise.all([runSs(ctx, "-Htn", address), removal]);
  if (left === 0) return;
  const advice = "Their clients may hang. Check that the kernel has CONFIG_INET_DIAG_DESTROY.";
  ctx.log.warn(`${left} of the connections of ${address.local} could not be reset. ${advice}`);
}
