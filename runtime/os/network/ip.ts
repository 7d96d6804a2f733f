// IP addresses as text and as bytes.

export const AF_INET = 2;
export const AF_INET6 = 10;

export function familyOf(address: string): number {
  return address.includes(":") ? AF_INET6 : AF_INET;
}

/** The shortest spelling of a valid address. */
export function shortest(address: string): string {
  return address.includes(":") ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

/** The address must be valid. */
export function bytesOf(address: string): Buffer {
  if (!address.includes(":")) return Buffer.from(address.split(".").map(Number));

  const digitsOf = (part: string) => part.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, "0"));
  const [head = "", tail = ""] = shortest(address).split("::").map(digitsOf);
  return Buffer.from(head + tail.padStart(32 - head.length, "0"), "hex");
}

/** Undefined unless the bytes have the length of an address. */
export function addressOf(bytes: Buffer | undefined): string | undefined {
  if (bytes?.length === 4) return bytes.join(".");
  return bytes?.length === 16 ? shortest(bytes.toString("hex").replace(/.{4}(?!$)/g, "$&:")) : undefined;
}
