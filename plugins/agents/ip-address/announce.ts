// Announces an IPv6 address to its neighbours by the kernel's unsolicited neighbour advertisement. arping.ts does the
// same for IPv4. An address works without that, so a failure is returned as a reason, never thrown.

import type { Address } from "./addresses.ts";
import { add, remove, sysctl, sysctlName, tryRun } from "./interface.ts";
import { withLock } from "./lock.ts";
import type { Ctx } from "./manifest.ts";

/** Announcements per start for IPv6, and for IPv4 with `announceFor`, because any packet may be lost. */
export const BURST = 3;

/** `isSource`: outgoing connections may use this address. */
export interface Version6 {
  readonly address: Address;
  readonly isSource: boolean;
}

/**
 * The flags of `ip address` that keep an address from becoming the source of connections. Linux prefers the newest IPv6
 * address as a source, unless it is deprecated. A deprecated address accepts connections like any other.
 */
export function flagsOf({ isSource }: Version6): readonly string[] {
  return isSource ? [] : ["preferred_lft", "0"];
}

/**
 * Waits for `ready`, then adds IPv6 addresses that are usable at once, and advertises each several times. If they
 * cannot be advertised, it adds them anyway, and resolves with the reason.
 */
export async function addVersion6(
  ctx: Ctx,
  addresses: readonly Version6[],
  ready: Promise<void>,
): Promise<string | undefined> {
  const { run, params } = ctx;
  if (addresses.length === 0) return undefined;
  const problem = await advertising(ctx, async () => {
    await ready;
    for (const entry of addresses) await add(run, entry.address, params.device, flagsOf(entry));
    for (let sent = 1; sent < BURST; sent += 1) await addAgain(ctx, addresses);
  });
  if (problem === undefined) return undefined;

  await ready;
  for (const entry of addresses) await add(run, entry.address, params.device, [...flagsOf(entry), "nodad"]);
  return problem;
}

/** Advertises existing IPv6 addresses. Resolves with the reason if that fails. */
export async function announceVersion6(ctx: Ctx, addresses: readonly Version6[]): Promise<string | undefined> {
  return addresses.length === 0 ? undefined : await advertising(ctx, () => addAgain(ctx, addresses));
}

/**
 * Removes each address for a few milliseconds and adds it again, because the kernel advertises only new addresses.
 * Connections survive by retransmission.
 */
async function addAgain({ run, params: { device } }: Ctx, addresses: readonly Version6[]): Promise<void> {
  for (const entry of addresses) {
    await remove(run, entry.address, device);
    await add(run, entry.address, device, flagsOf(entry));
  }
}

/**
 * Runs `perform` while the kernel advertises new addresses immediately, or resolves with the reason why it cannot. The
 * kernel advertises (`ndisc_notify`) after duplicate address detection, which takes a second or two: too long for a
 * failover, and needless after fencing. With the flag `nodad` it would not advertise at all, so detection is disabled
 * on this interface meanwhile (`accept_dad`).
 */
async function advertising(
  { run, params: { device } }: Ctx,
  perform: () => Promise<void>,
): Promise<string | undefined> {
  const dad = sysctlName(6, device, "accept_dad");
  const notify = sysctlName(6, device, "ndisc_notify");
  const work = async (): Promise<string | undefined> => {
    const before = await tryRun(run, "sysctl", ["-n", dad]);
    if ("problem" in before) return `${before.problem}. It needs sysctl (Debian: procps)`;
    const problem = await sysctl(run, `${notify}=1`, `${dad}=0`);
    if (problem !== undefined) return problem;
    try {
      await perform();
    } finally {
      await sysctl(run, `${dad}=${before.stdout.trim()}`);
    }
    return undefined;
  };
  // Concurrent calls would restore each other's temporary setting.
  return await withLock(dad, work);
}
