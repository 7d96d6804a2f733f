// IP addresses: the tests of `node:net`, and their spellings.

const OCTET = "(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)";
const IPV4 = new RegExp(`^(${OCTET}\\.){3}${OCTET}$`);

export function isIPv4(text: string): boolean {
  return IPV4.test(text);
}

export function isIPv6(text: string): boolean {
  const [, address] = /^([\da-f:.]+)(%[\da-z.:-]+)?$/i.exec(text) ?? [];
  return address !== undefined && URL.canParse(`http://[${address}]/`);
}

export function isIP(text: string): 0 | 4 | 6 {
  if (isIPv4(text)) return 4;
  return isIPv6(text) ? 6 : 0;
}

/**
 * The spelling in which the node reports an IPv6 address: `2001:db8::1` for `2001:DB8:0::1`. Any other text is returned
 * unchanged.
 */
export function shortestAddress(address: string): string {
  const url = `http://[${address}]`;
  return address.includes(":") && URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : address;
}

/** The 8 or 32 hexadecimal digits of a valid address. */
export function digitsOf(address: string): string {
  if (!address.includes(":"))
    return address.replace(/(\d+)\.?/g, (_, octet) => Number(octet).toString(16).padStart(2, "0"));

  const padded = (groups: string) => groups.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, "0"));
  const [head = "", tail = ""] = shortestAddress(address).split("::").map(padded);
  return head + tail.padStart(32 - head.length, "0");
}

/** As `socket.address()` names it. */
export function familyOf(address: string): "IPv4" | "IPv6" {
  return address.includes(":") ? "IPv6" : "IPv4";
}
