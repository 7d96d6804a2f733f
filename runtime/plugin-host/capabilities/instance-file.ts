// The name under which the files of an instance are stored.

/** The longest name. A file name has at most 255 bytes, and the longest suffix is ".json.new". */
const MAX_NAME_BYTES = 246;

/**
 * Encodes an instance's id as a file name without a suffix. `decodeURIComponent` reverses it. If the full encoding is
 * too long, only `%` and `/` are encoded.
 */
export function instanceFileName(instance: string): string {
  const encoded = encodeURIComponent(instance);
  return encoded.length <= MAX_NAME_BYTES ? encoded : instance.replace(/[%/]/g, encodeURIComponent);
}
