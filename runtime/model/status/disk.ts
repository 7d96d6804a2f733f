// A state disk that is nearly full. Each node publishes it as a transient attribute, so it is visible from every node of every release.

/** Its value is a number of MiB: less than that is free. Not set while there is enough space. */
export const DISK_LOW_ATTRIBUTE = "#state-disk-low";

export function diskFreeBelowMiB(attributes: ReadonlyMap<string, string>): number | undefined {
  const text = attributes.get(DISK_LOW_ATTRIBUTE) ?? "";
  return /^[1-9]\d{0,8}$/.test(text) ? Number(text) : undefined;
}
