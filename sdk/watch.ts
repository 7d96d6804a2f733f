// What an agent can have its node watch, and the parser of that list. Shared by the node and the conformance kit.

/**
 * Something whose change triggers a monitor at once. `process`: a pid, until it exits. `unit`: a systemd unit with its
 * suffix, when it stops or starts. `link`: a network interface, when it loses or regains its carrier. `address`: an IP
 * address without a prefix length, when it is removed or its interface loses or regains its carrier. `mount`: a mount
 * point without symbolic links, when it is unmounted.
 */
export type Watch =
  | { readonly process: number }
  | { readonly unit: string }
  | { readonly link: string }
  | { readonly address: string }
  | { readonly mount: string };

export const MAX_WATCHES = 256;

/** Linux: PID_MAX_LIMIT. */
const MAX_PID = 4_194_304;

function readWatch(entry: unknown): Watch | undefined {
  const members: [string, unknown][] = typeof entry === "object" && entry !== null ? Object.entries(entry) : [];
  const [kind, value] = members.length === 1 ? (members[0] ?? []) : [];

  if (typeof value === "number")
    return kind === "process" && Number.isInteger(value) && value > 0 && value <= MAX_PID
      ? { process: value }
      : undefined;
  if (typeof value !== "string" || value.includes("\0")) return undefined;

  if (kind === "unit" && /^[^\s/]{1,240}\.[a-z]{1,14}$/.test(value)) return { unit: value };
  if (kind === "link" && /^[^\s/]{1,15}$/.test(value)) return { link: value };
  if (kind === "address" && /^[0-9A-Fa-f:.]{2,45}$/.test(value)) return { address: value };
  if (kind === "mount" && value.startsWith("/") && value.length <= 4_096) return { mount: value };
  return undefined;
}

/** Parses the result of `watch`. Throws an Error whose message is a clause for the caller's message. */
export function parseWatches(result: unknown): readonly Watch[] {
  if (!Array.isArray(result) || result.length > MAX_WATCHES)
    throw new Error(`it must return a list of at most ${MAX_WATCHES} entries`);

  return result.map((entry, index) => {
    const watch = readWatch(entry);
    if (watch === undefined) throw new Error(`entry ${index} is not one process, unit, link, address or mount`);
    return watch;
  });
}
