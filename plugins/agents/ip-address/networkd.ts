// Recognises addresses that systemd-networkd has removed. Whenever it configures an interface, as when an upgrade of
// systemd restarts it, it removes the addresses that are not in its own files. That is no failure of the node.

import type { NetworkInterface } from "systole/sdk";
import type { Configured } from "./manifest.ts";

/** systemd-networkd removes an address once per restart. More frequent removals than this have another cause. */
const RESTORATION_LIMIT = { count: 10, periodMs: 60_000 };
/**
 * Matches the state file of an interface that systemd-networkd manages, or has not classified yet. networkctl shows the
 * same, but needs D-Bus.
 */
const MANAGED = /^ADMIN_STATE=(pending|initialized|configuring|configured|failed)$/m;
/** By resource: when its addresses were added again. */
const restorationsMs = new Map<string, readonly number[]>();

function recentRestorationsMs(resource: string): readonly number[] {
  return (restorationsMs.get(resource) ?? []).filter((atMs) => performance.now() - atMs < RESTORATION_LIMIT.periodMs);
}

/** Whether systemd-networkd is the likely reason why an address is missing on this interface. */
export async function isRemovedByNetworkd({ fs, resource }: Configured, { index }: NetworkInterface): Promise<boolean> {
  if (recentRestorationsMs(resource).length >= RESTORATION_LIMIT.count) return false;

  return MANAGED.test((await fs.readText(`/run/systemd/netif/links/${index}`)) ?? "");
}

export function noteRestoration({ log, params, resource }: Configured, device: string): void {
  restorationsMs.set(resource, [...recentRestorationsMs(resource), performance.now()]);
  log.warn(
    `${params.address} was removed from ${device}, and has been added again. systemd-networkd manages that interface, and removes virtual IPs when it restarts. To prevent that, set KeepConfiguration=static in the section [Network] of the interface's .network file.`,
  );
}
