// Announces to the neighbours where an address is: by gratuitous ARP requests (`arping`), or for IPv6 by the kernel's own unsolicited neighbour
// advertisement. An address works without that, so a failure is returned as a reason, never thrown.

import type { Run } from "systole/sdk";
import type { Address } from "./addresses.ts";
import { add, look, remove, sysctl, sysctlName, tryRun } from "./interface.ts";
import { inTurn } from "./turns.ts";

/** Announcements within a start. Any one packet may be lost. */
export const BURST = 3;

/** An interface, and the means to work on it. */
export interface Link {
  readonly run: Run;
  readonly sleep: (ms: number) => Promise<void>;
  readonly device: string;
}

/**
 * Sends `count` requests for each address within `withinMs`; resolves with the reason if that fails. `arping` sends at once, and then waits a second
 * even for a single request. So each request has a process of its own, and nobody waits for its end.
 */
export async function announceVersion4(
  { run, sleep, device }: Link,
  addresses: readonly Address[],
  count: number,
  withinMs: number,
): Promise<string | undefined> {
  if (addresses.length === 0) return undefined;
  let problem: string | undefined;
  for (let sent = 1; sent <= count && problem === undefined; sent += 1) {
    const requests = addresses.map(async ({ local }) => {
      const result = await tryRun(run, "arping", ["-q", "-U", "-c", "3", "-I", device, local]);
      if ("problem" in result) problem ??= `${result.problem}. It needs arping of iputils (Debian: iputils-arping)`;
    });
    // The end of the call rejects what still runs.
    const ended = Promise.allSettled(requests);
    // On a busy machine arping is slow to begin. The last pause counts only once a program that was started after it has ended.
    if (sent === count) await look(run, device);
    await Promise.race([ended, sleep(withinMs / count)]);
  }
  return problem;
}

/** An IPv6 address, and whether connections of this node may come from it. */
export interface Version6 {
  readonly address: Address;
  readonly isSource: boolean;
}

/** Linux prefers the newest IPv6 address as a source, unless it is deprecated. A deprecated address accepts connections like any other. */
function flagsOf({ isSource }: Version6): readonly string[] {
  return isSource ? [] : ["preferred_lft", "0"];
}

/** Adds IPv6 addresses that are usable at once, and advertises each several times. Resolves with the reason if they were not advertised. */
export async function addVersion6(link: Link, addresses: readonly Version6[]): Promise<string | undefined> {
  const { run, device } = link;
  if (addresses.length === 0) return undefined;
  const problem = await advertising(link, async () => {
    for (const one of addresses) await add(run, one.address, device, flagsOf(one));
    for (let sent = 1; sent < BURST; sent += 1) await addAgain(link, addresses);
  });
  if (problem !== undefined)
    for (const one of addresses) await add(run, one.address, device, [...flagsOf(one), "nodad"]);
  return problem;
}

/** Advertises IPv6 addresses that are there. Resolves with the reason if that is not possible. */
export async function announceVersion6(link: Link, addresses: readonly Version6[]): Promise<string | undefined> {
  return addresses.length === 0 ? undefined : await advertising(link, () => addAgain(link, addresses));
}

/** The kernel advertises only a new address, so each is gone for some milliseconds. Connections survive: a lost packet is sent again. */
async function addAgain({ run, device }: Link, addresses: readonly Version6[]): Promise<void> {
  for (const one of addresses) {
    await remove(run, one.address, device);
    await add(run, one.address, device, flagsOf(one));
  }
}

/**
 * Runs `perform` while the kernel advertises new addresses at once; if it cannot be made to, resolves with the reason instead. The kernel advertises
 * (`ndisc_notify`) when duplicate address detection is over, which takes a second or two: too long for a failover, and needless after fencing. With
 * the flag `nodad` it would not advertise; so detection is off on this interface meanwhile (`accept_dad`).
 */
async function advertising({ run, device }: Link, perform: () => Promise<void>): Promise<string | undefined> {
  const [dad, notify] = [sysctlName(6, device, "accept_dad"), sysctlName(6, device, "ndisc_notify")];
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
  // Two at once would restore each other's temporary setting.
  return await inTurn(dad, work);
}
