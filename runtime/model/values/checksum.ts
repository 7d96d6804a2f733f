// A quick 32-bit checksum of a text. It detects accidental differences only.

export function checksumOf(text: string): number {
  let sum = 0;
  for (let at = 0; at < text.length; at += 1) {
    sum = Math.imul(sum ^ text.charCodeAt(at), 0x2c1b3c6d);
    sum ^= sum >>> 15;
  }
  return sum >>> 0;
}
