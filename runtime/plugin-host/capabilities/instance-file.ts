// The name under which the files of an instance are stored.

/** A file name has 255 bytes, and the longest suffix is ".json.new". */
const MAX_NAME_BYTES = 246;

/**
 * Without a suffix; `decodeURIComponent` reverses it. Letters outside ASCII stay as they are where their encoding,
 * three times as long, would not fit.
 */
export function instanceFileName(instance: string): string {
  const encoded = encodeURIComponent(instance);
  return encoded.length <= MAX_NAME_BYTES ? encoded : instance.replace(/[%/]/g, encodeURIComponent);
}
