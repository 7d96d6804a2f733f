// Whether an address leads to this machine. The routing table decides, because the list of interfaces omits those
// without carrier, whose addresses still work.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv4 } from "node:net";
import { normalizeHost } from "../../../../sdk/grants/normalize.ts";
import { systemCode } from "../../../os/errors.ts";

/** Any port will do: connecting a UDP socket sends nothing. */
const PORT = 9;
/** The errors that prove an address is not local. After any other error, nothing is known. */
const NOT_LOCAL: ReadonlySet<string> = new Set([
  "EADDRNOTAVAIL",
  "ENETUNREACH",
  "EHOSTUNREACH",
  "EINVAL",
  "EAFNOSUPPORT",
]);

/** Whether a normalized address belongs to this machine. In doubt, it does. */
export async function isOwnAddress(address: string): Promise<boolean> {
  const isVersion4 = isIPv4(address);
  const socket = createSocket(isVersion4 ? "udp4" : "udp6");
  try {
    // A successful bind proves nothing, because ip_nonlocal_bind allows any address. But only a local address has a
    // route from itself. With IPv6, the kernel chooses a local address as its own source.
    socket.bind(0, isVersion4 ? address : "::");
    await once(socket, "listening");
    socket.connect(PORT, address);
    await once(socket, "connect");
    return normalizeHost(socket.address().address) === address;
  } catch (error) {
    return !NOT_LOCAL.has(systemCode(error));
  } finally {
    socket.close();
  }
}
