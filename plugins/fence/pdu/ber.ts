// BER codec for SNMP: tag, length, content. Decoding never throws: malformed input gives undefined.
// Source: ITU-T X.690 (BER) as far as RFC 3417, 8 uses it.

/** The tags of requests are in request.ts. */
export const Tag = {
  Integer: 0x02,
  Text: 0x04,
  Null: 0x05,
  Oid: 0x06,
  Sequence: 0x30,
  Gauge: 0x42,
} as const;

/** `content` is a view into the decoded bytes. */
export interface Item {
  readonly tag: number;
  readonly content: Uint8Array;
}

const NUMBER_BYTES = 5;
const LENGTH_BYTES = 4;

export function item(tag: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const content = parts.flatMap((part) => [...part]);
  const { length } = content;
  const head = length < 0x80 ? [tag, length] : [tag, 0x82, length >> 8, length & 0xff];
  return Uint8Array.from([...head, ...content]);
}

/** Encodes a signed 32-bit integer. */
export function numberItem(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setInt32(0, value);
  let from = 0;
  // The first nine bits must not all be equal.
  while (
    from < 3 &&
    bytes[from] === (value < 0 ? 0xff : 0) &&
    ((bytes[from + 1] ?? 0) & 0x80) === (value < 0 ? 0x80 : 0)
  )
    from += 1;
  return item(Tag.Integer, bytes.subarray(from));
}

export function textItem(text: string | Uint8Array): Uint8Array {
  return item(Tag.Text, typeof text === "string" ? new TextEncoder().encode(text) : text);
}

export function oidItem(oid: string): Uint8Array {
  const [first = 0, second = 0, ...rest] = oid.split(".").map(Number);
  return item(Tag.Oid, Uint8Array.from([first * 40 + second, ...rest].flatMap(sevenBits)));
}

/** Base-128 encoding: the high bit is set in all bytes but the last. */
function sevenBits(value: number): number[] {
  const bytes = [value % 0x80];
  for (let left = Math.floor(value / 0x80); left > 0; left = Math.floor(left / 0x80))
    bytes.unshift(0x80 | (left % 0x80));
  return bytes;
}

/** Decodes a sequence of values that fills the bytes exactly. */
export function readItems(bytes: Uint8Array): Item[] | undefined {
  const items: Item[] = [];
  for (let at = 0; at < bytes.length; ) {
    const found = readItem(bytes, at);
    if (found === undefined) return undefined;
    items.push(found.item);
    at = found.end;
  }
  return items;
}

/** Ignores trailing bytes, because encrypted data is padded. */
export function readFirst(bytes: Uint8Array): Item | undefined {
  return readItem(bytes, 0)?.item;
}

function readItem(bytes: Uint8Array, at: number): { readonly item: Item; readonly end: number } | undefined {
  const tag = bytes[at];
  const short = bytes[at + 1];
  if (tag === undefined || short === undefined) return undefined;
  let begin = at + 2;
  let length = short;
  if (short >= 0x80) {
    const lengthBytes = short & 0x7f;
    if (lengthBytes === 0 || lengthBytes > LENGTH_BYTES) return undefined;
    length = unsigned(bytes.subarray(begin, begin + lengthBytes));
    begin += lengthBytes;
  }
  const end = begin + length;
  return end > bytes.length ? undefined : { item: { tag, content: bytes.subarray(begin, end) }, end };
}

function unsigned(bytes: Uint8Array): number {
  return bytes.reduce((sum, byte) => sum * 0x100 + byte, 0);
}

export function readNumber(value: Item | undefined): number | undefined {
  if (value === undefined || value.tag !== Tag.Integer) return undefined;
  const { content } = value;
  const [first] = content;
  if (first === undefined || content.length > NUMBER_BYTES) return undefined;
  return unsigned(content) - (first < 0x80 ? 0 : 0x100 ** content.length);
}

export function readOid({ tag, content }: Item): string | undefined {
  const numbers: number[] = [];
  let value = 0;
  for (const byte of content) {
    value = value * 0x80 + (byte & 0x7f);
    if (value > 0xffff_ffff) return undefined;
    if (byte >= 0x80) continue;
    numbers.push(value);
    value = 0;
  }
  const [start, ...rest] = numbers;
  if (tag !== Tag.Oid || start === undefined || (content.at(-1) ?? 0) >= 0x80) return undefined;
  const first = Math.min(2, Math.floor(start / 40));
  return [first, start - first * 40, ...rest].join(".");
}
