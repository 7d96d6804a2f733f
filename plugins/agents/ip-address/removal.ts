// Removes a resource's addresses and no others. With the first IPv4 address of a network, the kernel removes all later
// ones of that network unless `promote_secondaries` is set. They may belong to other resources or to the node.

import type { Address } from "./addresses.ts";
import { removeWithConnections } from "./connections.ts";
import { add, type Interface, isSame, type Present, readInterface, remove, sysctl, sysctlName } from "./interface.ts";
import type { Ctx } from "./manifest.ts";
import { startRelay } from "./relay.ts";

/** Removes the addresses with the prefix lengths that they have on the interface, whatever is configured. */
export async function removeAddresses(ctx: Ctx, found: Interface, addresses: readonly Address[]): Promise<void> {
  const { run, log } = ctx;
  const { device, keepConnections, relayConnections } = ctx.params;
  const isOwn = (present: Present): boolean => addresses.some((address) => isSame(present, address));
  // The kernel lists an address before those that depend on it.
  const ownAddresses = found.addresses.filter(isOwn).reverse();
  const hasPrimary = ownAddresses.some(({ local, secondary }) => !local.includes(":") && !secondary);
  // The setting stays: another resource may be stopping at the same time.
  const problem = hasPrimary ? await sysctl(run, `${sysctlName(4, device, "promote_secondaries")}=1`) : undefined;

  if (relayConnections && found.hasNeighbours && found.carrier)
    for (const present of ownAddresses) if (!present.local.includes(":")) await startRelay(ctx, present);

  for (const present of ownAddresses)
    await (keepConnections ? remove(run, present, device) : removeWithConnections(ctx, present));
  if (problem === undefined) return;

  // `promote_secondaries` could not be set, so restore what the kernel has removed with them.
  const left = (await readInterface(run, device))?.addresses ?? [];
  const lost = found.addresses.filter((one) => one.secondary && !isOwn(one) && !left.some((kept) => isSame(kept, one)));
  for (const present of lost) {
    log.warn(`The kernel removed ${present.local} from ${device} too, so it is added again: ${problem}.`);
    await add(run, present, device);
  }
}
