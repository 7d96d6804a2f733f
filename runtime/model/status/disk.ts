// Low space on the state disk. Each node publishes it as a transient attribute, so it is visible from every node of
// every release.

/** An upper bound on the free space, in MiB. Unset while there is enough space. */
export const DISK_LOW_ATTRIBUTE = "#state-disk-low";

export function diskFreeBelowMiB(attributes: ReadonlyMap<string, string>): number | undefined {
  const text = attributes.get(DISK_LOW_ATTRIBUTE) ?? "";
  return /^[1-9]\d{0,8}$/.test(text) ? Number(text) : undefined;
}
