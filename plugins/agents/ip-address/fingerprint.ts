// Fast path of the monitor: reads kernel files and starts no program. It can only confirm that nothing has changed;
// otherwise `ip` decides.

import type { FileReader } from "systole/sdk";
import { type Address, canonicalAddress } from "./addresses.ts";

export const KERNEL_FILES = [
  "/proc/net/fib_trie",
  "/proc/net/if_inet6",
  "/sys/class/net/{device}/flags",
  "/sys/class/net/{device}/carrier_changes",
] as const;

const IS_UP = 0x1;
/** Duplicate address detection is pending or has failed. */
const IS_TENTATIVE = 0x40 | 0x08;

/** `2001:db8::1` as 32 digits, as the kernel lists it. */
function asDigits(address: string): string {
  return canonicalAddress(address)
    .split(":")
    .map((group) => group.padStart(4, "0"))
    .join("");
}

/**
 * Whether the interface has the address, ready for use. In /proc/net/if_inet6, column 0 is the address, 4 its flags,
 * and 5 the interface.
 */
function hasVersion6(list: string, { local }: Address, device: string): boolean {
  const digits = asDigits(local);
  const fields = list
    .split("\n")
    .map((line) => line.trim().split(/\s+/))
    .find((columns) => columns[0] === digits && columns[5] === device);
  return fields !== undefined && (Number.parseInt(fields[4] ?? "", 16) & IS_TENTATIVE) === 0;
}

/** Counts the interfaces with this IPv4 address: each has a local /32 route. The file does not name them. */
function countVersion4(tree: string, { local }: Address): number {
  const [, ...entries] = tree.split(`|-- ${local}\n`);
  return entries.flatMap((entry) => (entry.split("-- ")[0] ?? "").match(/\/32 host LOCAL/g) ?? []).length;
}

/**
 * A fingerprint of the interface, if it is up and has all addresses. An equal fingerprint means that nothing has
 * happened to it.
 */
export async function readFingerprint(
  fs: FileReader,
  addresses: readonly Address[],
  device: string,
): Promise<string | undefined> {
  const has = (wanted: 4 | 6): boolean => addresses.some(({ version }) => version === wanted);
  const [tree, list, flags, changes] = await Promise.all([
    has(4) ? fs.readText("/proc/net/fib_trie") : "",
    has(6) ? fs.readText("/proc/net/if_inet6") : "",
    fs.readText(`/sys/class/net/${device}/flags`),
    fs.readText(`/sys/class/net/${device}/carrier_changes`),
  ]);
  if (tree === undefined || list === undefined || changes === undefined) return undefined;
  if ((Number.parseInt(flags ?? "", 16) & IS_UP) === 0) return undefined;
  const counts = addresses.map((address) =>
    address.version === 4 ? countVersion4(tree, address) : Number(hasVersion6(list, address, device)),
  );
  return counts.includes(0) ? undefined : `${changes.trim()} ${counts.join()}`;
}
