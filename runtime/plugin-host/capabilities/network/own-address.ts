// Whether an address leads to this machine. The routing table decides, because the list of interfaces omits those
// without carrier, whose addresses still work.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv4 } from "node:net";
import { normalizeHost } from "../../../../sdk/grants/normalize.ts";
import { systemCode } from "../../../os/errors.ts";

/** Any port will do: connecting a UDP socket sends nothing. */
const PORT = 9;
/** After any other error, nothing is known. */
const NOT_LOCAL: ReadonlySet<string> = new Set([
  "EADDRNOTAVAIL",
  "ENETUNREACH",
  "EHOSTUNREACH",
  "EINVAL",
  "EAFNOSUPPORT",
]);

/** `address` is normalized. In doubt, it counts as one of this machine. */
export async function isOwnAddress(address: string): Promise<boolean> {
  const isVersion4 = isIPv4(address);
  const socket = createSocket(isVersion4 ? "udp4" : "udp6");
  try {
    // With ip_nonlocal_bind, any address can be bound. But only a local one has a route from itself. IPv6 chooses it as
    // the source.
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
