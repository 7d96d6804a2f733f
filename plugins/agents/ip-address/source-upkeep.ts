// Applies the parameter `source`, which makes a virtual IP the source of outgoing connections. It waits until the
// addresses can be a source, and serializes the changes of one interface's routes. source.ts makes the changes.

import { pollUntil } from "systole/sdk";
import type { Address } from "./addresses.ts";
import { find, type Interface, readInterface } from "./interface.ts";
import { withLock } from "./lock.ts";
import type { Ctx } from "./manifest.ts";
import { type Claim, claimSource } from "./source.ts";

/**
 * A new IPv6 address needs a moment before it can be a source. Without a link it never can, which the route check
 * reports.
 */
export async function waitUntilUsable({ params, run, sleep }: Ctx, addresses: readonly Address[]): Promise<void> {
  if (addresses.length === 0) return;
  await pollUntil({ sleep }, { interval: 50, timeoutMs: 2_500 }, async () => {
    const found = await readInterface(run, params.device);
    return !addresses.some((address) => find(found, address)?.tentative);
  });
}

/** Runs `work` on the current interface state, while no other resource changes the source of its routes. */
export function withRoutes<Result>({ params, run }: Ctx, work: (found: Interface) => Promise<Result>) {
  return withLock(`routes ${params.device}`, async () => {
    const found = await readInterface(run, params.device);
    return found && (await work(found));
  });
}

/**
 * Does nothing without the parameter `source`. Resolves with a warning if outgoing connections do not use the
 * addresses.
 */
export async function keepSource(ctx: Ctx, addresses: readonly Address[], claim: Claim): Promise<string | undefined> {
  if (!ctx.params.source) return undefined;
  return await withRoutes(ctx, (found) => claimSource(ctx, found, addresses, claim));
}
