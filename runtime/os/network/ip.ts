// IP addresses as text and as bytes.

import { digitsOf, shortestAddress } from "../../../sdk/standard/net/addresses.ts";

export const AF_INET = 2;
export const AF_INET6 = 10;

export function familyOf(address: string): number {
  return address.includes(":") ? AF_INET6 : AF_INET;
}

/** The address must be valid. */
export function bytesOf(address: string): Buffer {
  return Buffer.from(digitsOf(address), "hex");
}

/** Undefined unless the bytes have the length of an address. */
export function addressOf(bytes: Buffer | undefined): string | undefined {
  if (bytes?.length === 4) return bytes.join(".");
  return bytes?.length === 16 ? shortestAddress(bytes.toString("hex").replace(/.{4}(?!$)/g, "$&:")) : undefined;
}
